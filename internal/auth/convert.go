package auth

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// Format 8 has creators, former owners and left-overs among the revoked fingerprints. This file has all that knows those
// entries: their conversion, and the support for members and sites of v1.4.
//
// Members are upgraded at different positions of the log, and those of v1.4 go on writing such entries. So a command
// converts them, and until then all members store the same entries as v1.4.

// Convert moves creators, former owners and left-overs from the revoked fingerprints to their own fields. Only later
// commands may have those fields.
type Convert struct{}

func (*Convert) apply(d *Directory) error {
	if d.isConverted {
		return nil
	}
	r := d.lockedDocument().decodeEntries(d.revoked)
	d.isConverted = true
	d.revoked = r.Revoked
	d.addRecords(r)
	return nil
}

// convert proposes [Convert] if it is due, and no member runs v1.4. After an error, a later call tries again.
func (a *Accounts) convert(ctx context.Context) {
	if !a.hasConverted() && !a.Empty() && (a.cluster == nil || a.cluster.CheckCommand(logCommands.NameOf(&Convert{})) == nil) {
		_ = a.commit(ctx, command.Cause{Kind: command.CauseStart, Op: "convert accounts"}, &Convert{})
	}
}

func (d *Directory) hasConverted() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.isConverted
}

// recording returns the command that stores r, in a form that all members know.
func (d *Directory) recording(r *Record) Command {
	if d.hasConverted() {
		return r
	}
	return &Revoke{Fingerprints: r.entries()}
}

func creatorFingerprint(credential string) string { return fingerprintOf("creator", credential) }

func (l LeftOver) entry() string { return fingerprintOf("left over", l.Namespace, l.Fingerprint) }

// entries returns r as v1.4 stores it. The other records get only the room that the revocations leave.
func (r *Record) entries() []string {
	var others []string // the least important first
	for _, o := range r.FormerOwners {
		others = append(others, o.Fingerprint+" "+o.Owner)
	}
	for _, credential := range slices.Sorted(maps.Keys(r.Creators)) {
		others = append(others, creatorFingerprint(credential)+" "+clipOwner(r.Creators[credential]))
	}
	for _, l := range r.LeftOvers {
		others = append(others, l.entry())
	}
	room := max(0, maxRevoked-len(r.Revoked))
	return slices.Concat(r.Revoked, others[max(0, len(others)-room):])
}

// decodeEntries is the inverse of [Record.entries]. Only the accounts in doc tell what an entry means.
func (doc *document) decodeEntries(entries []string) *Record {
	credentials := map[string]string{} // by the fingerprint of their creator's entry; empty if they are revoked
	position := map[string]int{}
	for i, entry := range entries {
		credentials[creatorFingerprint(entry)] = ""
		position[entry] = i + 1
	}
	for credential := range doc.credentials() {
		credentials[creatorFingerprint(credential)] = credential
	}
	unclipped := map[string]string{}
	for _, u := range doc.Users {
		unclipped[clipOwner(u.Name)] = u.Name
	}

	r := &Record{Creators: map[string]string{}}
	isLeftOver := map[string]bool{}
	for _, h := range doc.holdings() {
		entry := h.entry()
		isLeftOver[entry] = true
		if position[entry] > position[h.Fingerprint] { // otherwise it was taken, and given again for the new namespace
			r.LeftOvers = append(r.LeftOvers, h.LeftOver)
		}
	}
	for _, entry := range entries {
		fingerprint, name, hasName := strings.Cut(entry, " ")
		credential, isCreator := credentials[fingerprint]
		switch {
		case isLeftOver[entry]:
		case !hasName:
			r.Revoked = append(r.Revoked, entry)
		case !isCreator:
			r.FormerOwners = append(r.FormerOwners, FormerOwner{fingerprint, name})
		case credential != "":
			r.Creators[credential] = cmp.Or(unclipped[name], name)
		}
	}
	return r
}

// converted returns doc as it is after [Convert].
func (doc *document) converted() *document {
	if doc.IsConverted {
		return doc
	}
	r := doc.decodeEntries(doc.Revoked)
	next := doc.withCreators(func(fingerprint, creator string) string { return cmp.Or(creator, r.Creators[fingerprint]) })
	next.IsConverted = true
	next.Revoked = r.Revoked
	next.records = doc.with(r.records)
	return next
}

// withCreators returns a copy of doc in which choose has replaced the creator of each token and access key.
func (doc *document) withCreators(choose func(fingerprint, creator string) string) *document {
	next := *doc
	next.Tokens = slices.Clone(doc.Tokens)
	for i, t := range next.Tokens {
		next.Tokens[i].Creator = choose(t.fingerprint(), t.Creator)
	}
	next.AccessKeys = slices.Clone(doc.AccessKeys)
	for i, k := range next.AccessKeys {
		next.AccessKeys[i].Creator = choose(k.fingerprint(), k.Creator)
	}
	return &next
}

// entriesOfV14 returns the revoked fingerprints of doc for a reader that runs v1.4.
func (doc *document) entriesOfV14() []string {
	return (&Record{Revoked: doc.Revoked, Creators: doc.creators(), records: doc.records}).entries()
}

// withoutNewFields returns what a member of v1.4 decodes of doc.
func (doc *document) withoutNewFields() *document {
	next := doc.withCreators(func(string, string) string { return "" })
	next.IsConverted = false
	next.records = records{}
	return next
}

// encodedLike returns the accounts doc of a backup in the form of the current ones, whose members may still run v1.4.
func (doc *document) encodedLike(current *document) *document {
	switch {
	case current.IsConverted:
		return doc.converted()
	case !doc.IsConverted || len(current.Users)+len(current.Tokens)+len(current.Signing) == 0:
		return doc
	}
	next := doc.withoutNewFields()
	next.Revoked = doc.entriesOfV14()
	return next
}

// encodedLike returns the accounts s of a primary in the form of those of its follower. Both may run v1.4.
func (s *Shared) encodedLike(follower *document) *Shared {
	doc := &document{Users: s.Users, Permissions: s.Permissions, AccessKeys: s.AccessKeys, Tokens: s.Tokens, Revoked: s.Revoked, records: s.records}
	if follower.IsConverted {
		doc = doc.converted()
	} else {
		doc = doc.withoutNewFields()
	}
	next := *s
	next.AccessKeys = doc.AccessKeys
	next.Tokens = doc.Tokens
	next.Revoked = doc.Revoked
	next.records = doc.records
	return &next
}
