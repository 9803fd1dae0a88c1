package auth

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// A backup has the credentials of its time, and some of them may have been revoked since because
// they leaked. So the directory remembers fingerprints of revoked credentials, and a restore
// revokes them again; see [StateMachine.AdaptBackup].

// maxRevoked is the number of fingerprints that are kept. They must fit into one command.
const maxRevoked = 10_000

// Revoke records credentials as revoked, and removes the machine tokens, access keys and
// certificates among them.
type Revoke struct {
	Fingerprints []string `json:"fingerprints"`
	// Users replace existing users of the same name.
	Users []User `json:"users,omitempty"`
	// Signing, if not empty, replaces the signing keys.
	Signing []SigningKey `json:"signing,omitempty"`
}

func (c *Revoke) apply(d *Directory) error {
	if d.isConverted { // the entries may be those of v1.4
		_ = d.lockedDocument().decodeEntries(c.Fingerprints).apply(d) // it cannot fail
	} else {
		d.revoke(c.Fingerprints)
	}
	for _, u := range c.Users {
		if d.users[u.Name] != nil {
			d.users[u.Name] = &u
		}
	}
	if len(c.Signing) > 0 {
		d.signing = c.Signing
	}
	return nil
}

// revoke records fingerprints, and removes the credentials that have them. The caller holds mu.
func (d *Directory) revoke(fingerprints []string) {
	added := setOf(fingerprints)
	all := slices.DeleteFunc(slices.Clone(d.revoked), func(f string) bool { return added[f] })
	all = append(all, fingerprints...)
	d.revoked = all[max(0, len(all)-maxRevoked):]
	for name, t := range d.tokens {
		if added[t.fingerprint()] {
			delete(d.tokens, name)
			delete(d.tokenHashes, string(t.Hash))
		}
	}
	maps.DeleteFunc(d.accessKeys, func(_ string, k AccessKey) bool { return added[k.fingerprint()] })
	maps.DeleteFunc(d.subjects, func(subject, user string) bool { return added[certificateFingerprint(subject, user)] })
}

func setOf[T comparable](list []T) map[T]bool {
	set := make(map[T]bool, len(list))
	for _, e := range list {
		set[e] = true
	}
	return set
}

func fingerprintOf(kind string, parts ...any) string {
	sum := sha256.Sum256(fmt.Appendln([]byte(kind), parts...))
	return hex.EncodeToString(sum[:8])
}

func (u User) fingerprint() string         { return fingerprintOf("user", u.Name, u.Generation) }
func (k AccessKey) fingerprint() string    { return fingerprintOf("access key", k.ID) }
func (t MachineToken) fingerprint() string { return fingerprintOf("token", t.Hash) }
func (k SigningKey) fingerprint() string   { return fingerprintOf("signing key", k.ID) }

func certificateFingerprint(subject, user string) string {
	return fingerprintOf("certificate", user, subject)
}

// credentials returns the descriptions of the credentials in doc, by fingerprint.
func (doc *document) credentials() map[string]string {
	all := map[string]string{}
	for _, u := range doc.Users {
		all[u.fingerprint()] = fmt.Sprintf("the password and sessions of user %q", u.Name)
	}
	for _, k := range doc.AccessKeys {
		all[k.fingerprint()] = fmt.Sprintf("access key %q", k.ID)
	}
	for _, t := range doc.Tokens {
		all[t.fingerprint()] = fmt.Sprintf("token %q", t.Name)
	}
	for _, k := range doc.Signing {
		all[k.fingerprint()] = fmt.Sprintf("signing key %q", k.ID)
	}
	for subject, user := range doc.Certificates {
		all[certificateFingerprint(subject, user)] = fmt.Sprintf("certificate %q", subject)
	}
	return all
}

// revoking makes a change that may revoke credentials or rights, and records what it has revoked.
func (a *Accounts) revoking(ctx context.Context, cause command.Cause, c Command) error {
	a.changing.RLock() // a restore between the change and its record would undo the change
	defer a.changing.RUnlock()
	if err := a.CatchUp(ctx); err != nil { // otherwise the record could lack what another member has just added
		return err
	}
	here := a.onlyHere(c)
	if here != nil {
		c = here
	}
	before := a.document()
	if err := a.lockedCommit(ctx, cause, c); err != nil {
		return err
	}
	record := a.document().lostSince(before)
	if here != nil {
		record.Revoked = nil // the command records its fingerprints itself
	}
	if len(record.Revoked)+len(record.FormerOwners) > 0 {
		// The change itself has succeeded, and the log reports its failures. A caller who hangs up must not prevent the record.
		_ = a.lockedCommit(context.WithoutCancel(ctx), cause, a.recording(record))
	}
	a.log.SyncOthers(ctx)
	return nil
}

// lostSince returns the record of what before has and doc lacks.
func (doc *document) lostSince(before *document) *Record {
	gone := before.revocable()
	for fingerprint := range doc.revocable() {
		delete(gone, fingerprint)
	}
	stays := setOf(doc.owners())
	owners := slices.DeleteFunc(before.owners(), func(o FormerOwner) bool { return stays[o] })
	return &Record{Revoked: slices.Sorted(maps.Keys(gone)), records: records{FormerOwners: owners}}
}

// KeepRevoked must be called after a backup was restored. It repeats the revocations that a follower has copied from its
// primary during the restore, because copies are not paused. It returns a sentence about each revoked credential of the
// backup, and about the rights that the restore has changed.
func (a *Accounts) KeepRevoked(ctx context.Context, cause command.Cause) (notes []string, err error) {
	before, notes := a.takeReplaced()
	if before == nil {
		return nil, nil
	}
	credentials, rights, err := a.carryOver(ctx, cause, before)
	return slices.Concat(notes, credentials, rights), err
}

// carryOver repeats the revocations of before in accounts that come from a backup. Users who were deleted since come
// back with their passwords, unless [document.dropEnded] has removed them. It returns notes about credentials, which a second call
// does not repeat, and notes about rights, which it does.
func (a *Accounts) carryOver(ctx context.Context, cause command.Cause, before *document) (credentials, rights []string, err error) {
	restored := a.document()
	credentials, err = a.revokeAgain(ctx, cause, before, restored)
	if err != nil {
		return credentials, nil, err
	}
	if err := a.keepRecords(ctx, cause, before); err != nil {
		return credentials, nil, err
	}
	rights = restored.regained(before)
	if err := a.keepLogouts(ctx, cause, before.Logouts, restored.Logouts); err != nil {
		return credentials, rights, err
	}
	open, err := a.keepAnonymous(ctx, cause, before, restored)
	return credentials, append(rights, open...), err
}

// regained names the roles and permissions that were taken after the backup doc was made.
func (doc *document) regained(before *document) (notes []string) {
	revoked, had := setOf(before.Revoked), before.revocable()
	credentials := doc.credentials()
	for fingerprint, what := range doc.revocable() {
		if revoked[fingerprint] && had[fingerprint] == "" && credentials[fingerprint] == "" {
			notes = append(notes, "the "+what+" was taken after the backup, and applies again")
		}
	}
	slices.Sort(notes)
	more := len(notes) - maxListed
	if more > 0 {
		notes = append(notes[:maxListed], fmt.Sprintf("%d more roles and permissions apply again; see `rollcall users` and `rollcall permissions`", more))
	}
	return notes
}

// revokeAgain is the part of [Accounts.carryOver] for the credentials that have fingerprints.
func (a *Accounts) revokeAgain(ctx context.Context, cause command.Cause, before, restored *document) (notes []string, err error) {
	valid := before.credentials() // a certificate may have been assigned again
	c := &Revoke{Fingerprints: slices.DeleteFunc(slices.Clone(before.Revoked), func(f string) bool { return valid[f] != "" })}
	if len(c.Fingerprints) == 0 {
		return nil, nil
	}
	revoked := setOf(c.Fingerprints)
	stale := restored.credentials()
	maps.DeleteFunc(stale, func(f, _ string) bool { return !revoked[f] })
	for _, u := range restored.Users {
		if !revoked[u.fingerprint()] {
			continue
		}
		if at := slices.IndexFunc(before.Users, func(b User) bool { return b.Name == u.Name && b.sameAccount(u) }); at >= 0 {
			c.Users = append(c.Users, before.Users[at])
			continue
		}
		delete(stale, u.fingerprint())
		notes = append(notes, fmt.Sprintf("user %q was deleted after the backup, and can log in again", u.Name))
		u.Generation = max(u.Generation+1, a.firstGeneration()) // the old sessions stay ended
		c.Users = append(c.Users, u)
	}
	if slices.ContainsFunc(restored.Signing, func(k SigningKey) bool { return revoked[k.fingerprint()] }) {
		c.Signing = before.Signing
	}
	for _, what := range slices.Sorted(maps.Values(stale)) {
		notes = append(notes, "these credentials were revoked after the backup, so they were not restored: "+what)
	}
	return notes, a.commit(ctx, cause, c)
}
