package sites

import (
	"crypto/rand"
	"io"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// This file decides what a site is after a restore. A role belongs to a site, not to its data.

// AdaptBackup returns a function that writes the state that a restore installs. section is the output
// of [State.Backup] at any site, or nil if that site never followed or was followed. It runs on one
// server and all members load its result, so it may depend on the settings.
func (s *State) AdaptBackup(section io.Reader) func(io.Writer) error {
	current := s.record.Load()
	switch {
	case section != nil:
	case s.follows(current):
		return s.restoredFollower(current, &record{}).writer(nil)
	default:
		return s.Backup()
	}
	return func(w io.Writer) error {
		backup, _, err := readSnapshot(section)
		if err != nil {
			return err
		}
		return s.restored(current, backup).writer(nil)(w)
	}
}

// follows reports whether a site with the record r is a follower, or is set to be one.
func (s *State) follows(r *record) bool { return r.Role == follower || len(s.settings().Follow) > 0 }

// restored returns the state of a site with the record current after the restore of a backup.
func (s *State) restored(current *record, backup snapshotHead) snapshotHead {
	saved := backup.Record
	own := backup.Site == s.settings().Name
	follows := s.follows(current)
	switch {
	case own && saved.Role == promoted && current.Role != follower:
		// A promoted site ignores the setting follow.
	case own && (saved.Role == follower || !follows):
		// The role has not changed since the backup.
	case follows:
		return s.restoredFollower(current, saved)
	case saved.Role == follower:
		// A copy becomes the data of a primary only by a promotion.
	default:
		saved = &record{Inherited: true}
	}
	next := *saved
	next.Stamp = rand.Text()
	return snapshotHead{Record: &next}
}

// restoredFollower returns the state of a follower that waits for a confirmation. saved is the record
// of the site that has made the backup.
func (s *State) restoredFollower(current, saved *record) snapshotHead {
	next := &record{Stamp: rand.Text(), Role: follower, Position: Position{Epoch: noEpoch}, Admin: s.settings().selection().Admin, Incomplete: true}
	if current.Role == follower {
		next.Primary = current.Primary
		next.URL = current.URL
	} else if urls := s.settings().Follow; len(urls) > 0 {
		next.URL = urls[0]
	}
	if saved.Role != follower {
		return snapshotHead{Record: next, Handover: &handover{Except: s.settings().selection().local()}}
	}
	next.Namespaces = saved.Namespaces
	return snapshotHead{Record: next}
}

// RestoreNote returns what an operator must know after a restore, or "" if the site is no follower. A backup
// cannot tell whether its site was promoted later.
func (s *State) RestoreNote() string {
	r := s.record.Load()
	if r.Role != follower {
		return ""
	}
	return "after the restore, this site follows the primary site " + r.primaryText() + ", and its listeners get the configurations of that site. " +
		"If this site was promoted after the backup was made, the restore has undone the promotion. " +
		"In that case, run `rollcall sites promote` before the other site returns"
}

// handover gives the configurations and namespaces of a restored backup to the primary. The backup of
// a primary needs that, because nothing in it is marked as a copy.
type handover struct {
	// Except has the patterns of the configurations that stay local.
	Except []string `json:"except,omitempty"`
}

// FinishRestore carries out the handover of a snapshot, if it has one. It must be called after all
// domains were installed, and before the next command.
func (s *State) FinishRestore() {
	h := s.handover
	if h == nil {
		s.restrict() // it depends on the configurations
		return
	}
	s.handover = nil
	keys := sharedKeys(s.domains.Configs, validPatterns(h.Except))
	_ = s.domains.Configs.ApplyCopy(&catalog.Copy{Keys: followedMarks(keys)}) // marks add nothing, so nothing refuses them
	next := *s.record.Load()
	next.Stamp += "+" // refuses a change that rests on the record without the namespaces
	next.Namespaces = namespaceIDs(s.domains.Registry.Namespaces())
	s.install(&next)
}
