package auth

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// AdaptBackup returns a function that writes the accounts of a backup without what has been revoked since. A restore
// thus stores the data and the revocations in one step, which an interruption cannot split. It returns nil if the backup
// has no accounts, so that the current ones stay. They also stay if the backup has an earlier state of them; see origin.go.
func (m StateMachine) AdaptBackup(section io.Reader) func(io.Writer) error {
	m.Directory.setAdaptations(nil)
	if section == nil {
		return nil
	}
	return func(w io.Writer) error {
		backup, err := readDocument(section)
		if err != nil {
			return err
		}
		restore := m.Directory.expectedRestore()
		next := NewDirectory()
		accounts := NewAccounts(next, directLog{next}, time.Now)
		notes, err := m.chooseAccounts(accounts, &backup, restore)
		if err != nil {
			return err
		}
		// The backup may lack any of the namespaces. The record of one that stays has no effect before its deletion.
		if err := accounts.RetireNamespace(context.Background(), command.Cause{}, restore.Namespaces...); err != nil {
			return err
		}
		m.Directory.setAdaptations(notes)
		return next.Snapshot()(w)
	}
}

// chooseAccounts fills next, which is empty, with the accounts that the server has after a restore.
func (m StateMachine) chooseAccounts(next *Accounts, backup *document, restore Restore) (notes []string, err error) {
	current := m.Directory.document()
	keep := func(why string) ([]string, error) {
		next.replace(*current, nil)
		return []string{"the server has kept its present users, permissions, tokens and keys, because " + why +
			"; to get those of the backup, restore it into an empty data directory"}, nil
	}
	if !m.Directory.Empty() && restore.keepsAccounts(backup.Origin, current.Origin) {
		return keep("the backup is its own")
	}
	if restore.trustsRevocations(current.Origin) && (restore.Maker == restore.Server || current.knowsAUserOf(backup)) {
		hadAdmin := backup.hasAdmin()
		notes = backup.dropEnded(current)
		if hadAdmin && !backup.hasAdmin() {
			return keep("it has revoked the access of all administrators of the backup")
		}
	}
	backup.Origin = restore.originAfter(backup.Origin, current.Origin)
	notes = append(notes, backup.keepKeysOfSite(m.site(), current.Signing)...)
	next.replace(*backup.encodedLike(current), nil)
	credentials, _, err := next.carryOver(context.Background(), command.Cause{}, current)
	return append(notes, credentials...), err
}

// keepKeysOfSite gives the backup of another site the signing keys own, or a new one if there are none. With shared keys,
// each site would accept the sessions of the other, without learning of their logouts.
//
// A server without a name most likely replaces the backup's site, and its operator has forgotten the name. Running clients must
// stay logged in, so the backup's newest key stays valid, but signs nothing. The primary of the backup's site is no replacement,
// nor is a server that has rotated its key, and whose clients need both of its own.
func (doc *document) keepKeysOfSite(site Site, own []SigningKey) (notes []string) {
	if doc.Site == "" || doc.Site == site.Name {
		return nil
	}
	if len(own) == 0 {
		own = []SigningKey{NewSigningKey(time.Now())}
	}
	theirs := doc.Signing
	doc.Signing = own
	if !site.IsUnnamed || doc.Primary == site.Name || len(theirs) == 0 || len(own) > 1 {
		return []string{fmt.Sprintf("the backup is from the site %q, and this site is %q, so its signing keys and sessions were not restored", doc.Site, site.Name)}
	}
	doc.Signing = slices.CompactFunc([]SigningKey{theirs[len(theirs)-1], own[0]}, func(a, b SigningKey) bool { return a.ID == b.ID })
	return []string{fmt.Sprintf("the backup is from the site %q, and this server has no --site. "+
		"It has its own signing key, and also accepts that site's sessions. "+
		"If it replaces that site, restart it with that name in --site; otherwise run `rollcall keys rotate`", doc.Site)}
}

// PauseChanges waits for the running changes of the accounts, and delays further ones until resume is called. A restore
// calls it before [StateMachine.AdaptBackup], which would miss a later revocation.
func (m StateMachine) PauseChanges() (resume func()) {
	m.Directory.changing.Lock()
	return m.Directory.changing.Unlock
}

func (d *Directory) setAdaptations(notes []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.adaptations = notes
}

// directLog applies changes to a directory without storing them.
type directLog struct{ dir *Directory }

func (l directLog) Propose(_ context.Context, data []byte) (any, error) {
	result := StateMachine{Directory: l.dir, Changed: func(Change) {}}.Apply(data, 0, 0)
	return result.Value, result.Err
}

func (directLog) Sync(context.Context) error { return nil }

func (directLog) SyncOthers(context.Context) {}
