package auth

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
)

// document is the content of a directory in a snapshot: one JSON object.
type document struct {
	Users        []User            `json:"users,omitempty"`
	Roles        []RoleMember      `json:"roles,omitempty"`
	Permissions  []Permission      `json:"permissions,omitempty"`
	AccessKeys   []AccessKey       `json:"accessKeys,omitempty"`
	Tokens       []MachineToken    `json:"tokens,omitempty"`
	Certificates map[string]string `json:"certificates,omitempty"`
	Signing      []SigningKey      `json:"signing,omitempty"`
	Revoked      []string          `json:"revoked,omitempty"`
	Logouts      logouts           `json:"logouts,omitempty"`
	IsConverted  bool              `json:"converted,omitempty"` // see [Convert]
	records
	Origin origin `json:"origin,omitzero"`
	// Site and Primary are set only in a backup. They name the site that has made it, and the one that it followed.
	Site    string `json:"site,omitempty"`
	Primary string `json:"primary,omitempty"`
}

func (doc *document) write(w io.Writer) error { return json.NewEncoder(w).Encode(doc) }

func readDocument(r io.Reader) (doc document, err error) {
	if err := json.NewDecoder(r).Decode(&doc); err != nil {
		return doc, fmt.Errorf("read users and permissions: %w", err)
	}
	return doc, nil
}

// Snapshot returns a function that writes the current content of the directory. The function may
// be called later, while the directory changes. Its output contains secrets.
func (d *Directory) Snapshot() func(io.Writer) error { return d.document().write }

// document returns a copy of the current content.
func (d *Directory) document() *document {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.lockedDocument()
}

// lockedDocument is [Directory.document] for a caller that holds mu.
func (d *Directory) lockedDocument() *document {
	doc := &document{
		Roles: d.roleMembers(), Permissions: d.allPermissions(), Tokens: d.allTokens(), Logouts: maps.Clone(d.logouts), Origin: d.origin,
		Certificates: maps.Clone(d.subjects), Signing: slices.Clone(d.signing), Revoked: slices.Clone(d.revoked),
		IsConverted: d.isConverted, records: d.records,
		AccessKeys: slices.SortedFunc(maps.Values(d.accessKeys), func(a, b AccessKey) int { return cmp.Compare(a.ID, b.ID) }),
	}
	for _, name := range slices.Sorted(maps.Keys(d.users)) {
		doc.Users = append(doc.Users, *d.users[name])
	}
	return doc
}

// Restore reads the output of [Directory.Snapshot]. It changes nothing itself: install replaces
// the content of the directory.
func (d *Directory) Restore(r io.Reader) (install func(), err error) {
	doc, err := readDocument(r)
	if err != nil {
		return nil, err
	}
	return func() { d.replace(doc, d.document()) }, nil
}

// takeReplaced returns the content before the last restore, and the notes about its backup, once.
func (d *Directory) takeReplaced() (doc *document, notes []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	doc, notes = d.replaced, d.adaptations
	d.replaced, d.adaptations = nil, nil
	return doc, notes
}

// TakeRestoreNotes returns the sentences of the last [StateMachine.AdaptBackup], once. It is for a restore at the start,
// which needs no [Accounts.KeepRevoked].
func (d *Directory) TakeRestoreNotes() []string {
	_, notes := d.takeReplaced()
	return notes
}

// replace replaces the content of the directory with doc.
func (d *Directory) replace(doc document, replaced *document) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.users = make(map[string]*User, len(doc.Users))
	d.roles = make(map[string]map[string]bool)
	d.permissions = make(map[string][]Permission)
	d.accessKeys = make(map[string]AccessKey, len(doc.AccessKeys))
	d.tokens = make(map[string]*machine, len(doc.Tokens))
	d.tokenHashes = make(map[string]*machine, len(doc.Tokens))
	d.subjects = make(map[string]string, len(doc.Certificates))
	d.signing = doc.Signing
	d.revoked = doc.Revoked
	d.records = doc.records
	d.isConverted = doc.IsConverted
	d.logouts = make(logouts, len(doc.Logouts))
	d.replaced = replaced
	d.origin = doc.Origin
	d.rights = make(map[string]*Rights, len(doc.Users))
	for _, u := range doc.Users {
		d.users[u.Name] = &u
	}
	for _, m := range doc.Roles {
		d.addRole(m.Role, m.User)
	}
	for _, p := range doc.Permissions {
		d.permissions[p.Role] = append(d.permissions[p.Role], p)
	}
	for _, k := range doc.AccessKeys {
		d.accessKeys[k.ID] = k
	}
	for _, t := range doc.Tokens {
		if m, err := newMachine(t); err == nil { // its grants were checked when it was added
			d.addToken(m)
		}
	}
	maps.Copy(d.subjects, doc.Certificates)
	maps.Copy(d.logouts, doc.Logouts)
	d.recompute(slices.Collect(maps.Keys(d.users))...)
}
