package auth

import (
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
)

// maxOwner limits the name of a [FormerOwner], in bytes.
const maxOwner = 56

func clipOwner(owner string) string { return textvalue.Shorten(owner, maxOwner) }

func nameFingerprint(user string) string { return fingerprintOf("name", user) }

// owners returns what the users, access keys and tokens of doc leave behind when they are deleted.
func (doc *document) owners() (entries []FormerOwner) {
	add := func(fingerprint, owner string) { entries = append(entries, FormerOwner{fingerprint, clipOwner(owner)}) }
	for _, u := range doc.Users {
		add(nameFingerprint(u.Name), u.Name)
	}
	for _, k := range doc.AccessKeys {
		add(k.fingerprint(), k.User)
	}
	for _, t := range doc.Tokens {
		add(t.fingerprint(), machineIdentity+t.Name)
	}
	return entries
}

// formerOwner returns the owner of a revoked credential. It is empty if a release up to v0.8.0 has revoked it.
func (d *Directory) formerOwner(fingerprint string) (owner string, wasRevoked bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, o := range slices.Backward(d.records.FormerOwners) {
		if o.Fingerprint == fingerprint {
			return o.Owner, true
		}
	}
	for _, entry := range slices.Backward(d.revoked) {
		rest, matches := strings.CutPrefix(entry, fingerprint)
		if matches && rest != "" { // an entry of v1.4; see [Record.entries]
			return rest[1:], true
		}
		wasRevoked = wasRevoked || matches
	}
	return "", wasRevoked
}
