package backups

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/backups/location"
	"github.com/rollcall-registry/rollcall/internal/backups/start"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// place is where and how backups are written while the settings stay the same.
type place struct {
	Settings
	store      location.Store // nil if no backups are scheduled
	recipients Recipients
	// sameDisk is true if the last visit has found the folder on the file system of the data directory.
	sameDisk atomic.Bool
}

// currentPlace returns the place of the settings in force. It does no I/O.
func (s *Scheduler) currentPlace() *place {
	s.mu.Lock()
	defer s.mu.Unlock()
	settings := s.deps.Settings()
	if s.place != nil && reflect.DeepEqual(settings, s.place.Settings) {
		return s.place
	}
	before := s.place
	s.place = &place{Settings: settings}
	if before != nil && before.To == settings.To {
		s.place.sameDisk.Store(before.sameDisk.Load())
	}
	s.progress = progress{Origin: s.progress.Origin, Line: settings.Line.ID}
	s.unseen = phrase.Phrase{}
	if !settings.Enabled() {
		return s.place
	}
	store, storeErr := s.open(settings.To)
	recipients, keyErr := ParseRecipients(settings.Recipients)
	if err := errors.Join(storeErr, keyErr); err != nil { // other members have another version or environment
		store = location.Unusable(settings.To, err)
	}
	s.place.store = store
	s.place.recipients = recipients
	return s.place
}

func (p *place) suffix() string {
	if len(p.recipients) > 0 {
		return encryptedSuffix
	}
	return plainSuffix
}

// RecipientHints returns the beginning of each public key. That tells the keys apart, but does not let
// somebody who can write to the location encrypt a forged backup for them.
func RecipientHints(keys []string) []string {
	var hints []string
	for _, key := range keys {
		hints = append(hints, fmt.Sprintf("%.16s...", strings.TrimSpace(key)))
	}
	return hints
}

// usedFolderFile is the file of the data directory that has a [usedFolder].
const usedFolderFile = "backup-folder"

// usedFolder is the folder in which this server has last seen backups of its cluster.
type usedFolder struct {
	Path  string `json:"path"`
	Mount string `json:"mount"`
	// Line is the [Line.ID] of those backups, so a confirmation makes all members forget the folder.
	Line string `json:"line,omitempty"`
}

func (s *Scheduler) readUsedFolder() (used usedFolder) {
	text, err := os.ReadFile(filepath.Join(s.deps.DataDir, usedFolderFile))
	if err != nil || json.Unmarshal(text, &used) != nil {
		return usedFolder{}
	}
	return used
}

// rememberFolder notes that the place has backups of this cluster, also for later starts.
func (s *Scheduler) rememberFolder(p *place) {
	if location.IsURL(p.To) {
		return
	}
	used := usedFolder{Path: p.To, Mount: location.MountOf(p.To), Line: p.Line.ID}
	if used == s.usedFolder {
		return
	}
	s.usedFolder = used
	text, _ := json.Marshal(used) // it has only strings
	if err := location.WriteFile(filepath.Join(s.deps.DataDir, usedFolderFile), text); err != nil {
		s.log.Warn("cannot record the mount point of the backup folder; after a restart, the server cannot detect that the folder is no longer mounted", "err", err)
	}
}

// lostFolderError is the error for a folder that has had backups, and may now be the disk below a mount point.
type lostFolderError struct{ what string }

func (e *lostFolderError) Error() string {
	return fmt.Sprintf("%s; mount the share. To write backups to this path without the share, run `%s`", e.what, start.ConfirmCommand)
}

// checkShareMounted returns an error if the machine lacks a share that should contain folder. root is the root of the file system.
func checkShareMounted(root fs.FS, folder string) error {
	if mount := location.MissingMount(root, folder); mount != "" {
		return fmt.Errorf("/etc/fstab lists a file system for %s, but that file system is not mounted; mount it, or remove its line", mount)
	}
	return nil
}

// visit lists the place. It fails if the share is away, or if a folder that has had backups is gone or has lost both its
// mount point and the newest backup.
func (s *Scheduler) visit(ctx context.Context, p *place) (listing, error) {
	if err := checkShareMounted(s.root, p.To); err != nil {
		return listing{}, err
	}
	s.checkDisk(p)
	used := s.usedFolder.Path == p.To && s.usedFolder.Line == p.Line.ID
	l, err := readListing(ctx, p.store)
	missing := errors.Is(err, location.ErrNoFolder)
	newest, found := l.newest(s.lineID(p))
	hasNewest := found && newest.number >= s.readLastNumber().Number
	switch mount := s.usedFolder.Mount; {
	case used && !hasNewest && mount != "" && isBelow(mount, location.MountOf(p.To)):
		return l, &lostFolderError{fmt.Sprintf("the folder %s was on the file system at %s, which is no longer mounted", p.To, mount)}
	case used && missing:
		return l, &lostFolderError{fmt.Sprintf("the folder %s contained backups, but no longer exists", p.To)}
	case missing:
		return listing{}, nil
	}
	return l, err
}

// isBelow reports whether path is inside dir.
func isBelow(path, dir string) bool {
	rest, err := filepath.Rel(dir, path)
	return err == nil && rest != "." && filepath.IsLocal(rest)
}

// checkDisk warns once if the place would be lost together with the data.
func (s *Scheduler) checkDisk(p *place) {
	same := location.SameDisk(p.To, s.deps.DataDir)
	if was := p.sameDisk.Swap(same); same && !was {
		s.log.Warn("the backups are on the same file system as the data directory, so one disk failure would destroy both. Check that the share is mounted", "location", p.To)
	}
}

// lacksRecipient is a part of the error of [place.checkEncryption].
const lacksRecipient = "but the cluster has no backup-recipient"

// checkEncryption returns an error if a plain backup would follow an encrypted one without a
// confirmation. The settings in force prevent that too, but a restored or upgraded server has none yet.
func (p *place) checkEncryption(l listing, cluster string, origin Origin) error {
	if len(p.recipients) > 0 || p.AllowPlain {
		return nil
	}
	const advice = lacksRecipient + ". Set backup-recipient on all members, or turn encryption off with `rollcall settings apply`"
	predecessors := []string{cluster, p.Line.previous(), origin.Cluster}
	if byAge := l.clustersByAge(); len(byAge) > 0 {
		predecessors = append(predecessors, byAge[len(byAge)-1])
	}
	for _, id := range predecessors {
		newest, found := l.newest(id)
		if !found {
			continue
		}
		if newest.suffix == encryptedSuffix {
			return fmt.Errorf("the last backup in %s is encrypted, %s", p.store, advice)
		}
		break
	}
	if origin.Encrypted && len(l.clusters[cluster]) == 0 {
		return fmt.Errorf("the data was restored from an encrypted backup, %s", advice)
	}
	return nil
}
