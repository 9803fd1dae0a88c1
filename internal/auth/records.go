package auth

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// Beside the accounts, the directory records what has been revoked, whose it was, and which permissions have outlived their
// namespace. Each record has its own list, so that none pushes another out.

// FormerOwner names the owner of a deleted user name, access key or token, for the audit trail of somebody who tries it.
type FormerOwner struct {
	Fingerprint string `json:"fingerprint"`
	Owner       string `json:"owner"`
}

// LeftOver says that a permission or a token named a namespace when that was deleted, or replaced by a restore. It lasts as long as they do.
type LeftOver struct {
	Namespace   string `json:"namespace"`
	Fingerprint string `json:"fingerprint"`
}

// records are the lists that [Convert] has separated from the revoked fingerprints. Their elements are never overwritten.
type records struct {
	// FormerOwners has the newest last, and at most maxRevoked.
	FormerOwners []FormerOwner `json:"formerOwners,omitempty"`
	LeftOvers    []LeftOver    `json:"leftOvers,omitempty"`
}

// with returns r with the entries of more that it lacks.
func (r records) with(more records) records {
	owners := appendMissing(r.FormerOwners, more.FormerOwners)
	return records{FormerOwners: owners[max(0, len(owners)-maxRevoked):], LeftOvers: appendMissing(r.LeftOvers, more.LeftOvers)}
}

// appendMissing returns list with the elements of more that it lacks. It does not change list.
func appendMissing[T comparable](list, more []T) []T {
	missing := setOf(more)
	for _, e := range list {
		delete(missing, e)
	}
	list = slices.Clip(list)
	for _, e := range more {
		if missing[e] {
			list = append(list, e)
			delete(missing, e)
		}
	}
	return list
}

// presentLeftOvers returns the left-overs whose permission or token still exists.
func (doc *document) presentLeftOvers() []LeftOver {
	present := map[LeftOver]bool{}
	for _, h := range doc.holdings() {
		present[h.LeftOver] = true
	}
	return slices.DeleteFunc(slices.Clone(doc.LeftOvers), func(l LeftOver) bool { return !present[l] })
}

// perRecord is the number of former owners or left-overs that fit into one command, whatever their names.
const perRecord = 500

// Record is like [Revoke] without users and keys, and adds to the other records. It needs [Convert] first.
type Record struct {
	Revoked []string `json:"revoked,omitempty"`
	// Creators has new creators for the fingerprints of tokens and access keys.
	Creators map[string]string `json:"creators,omitempty"`
	records
}

func (c *Record) apply(d *Directory) error {
	d.revoke(c.Revoked)
	d.addRecords(c)
	return nil
}

// addRecords adds all that c has except its revocations. The caller holds mu.
func (d *Directory) addRecords(c *Record) {
	d.records = d.records.with(c.records)
	if len(d.records.LeftOvers) > 0 {
		d.records.LeftOvers = d.lockedDocument().presentLeftOvers()
	}
	if len(c.Creators) == 0 {
		return
	}
	for _, m := range d.tokens {
		if creator, ok := c.Creators[m.fingerprint()]; ok {
			next := *m
			next.Creator = creator
			d.addToken(&next)
		}
	}
	for id, k := range d.accessKeys {
		k.Creator = cmp.Or(c.Creators[k.fingerprint()], k.Creator)
		d.accessKeys[id] = k
	}
}

// keepRecords is the part of [Accounts.carryOver] for creators, former owners and left-overs.
func (a *Accounts) keepRecords(ctx context.Context, cause command.Cause, before *document) error {
	before = before.converted()
	restored := a.document().converted()
	had := restored.creators()
	creators := before.creators()
	maps.DeleteFunc(creators, func(fingerprint, creator string) bool { return had[fingerprint] == "" || had[fingerprint] == creator })
	var list []*Record
	if len(creators) > 0 {
		list = append(list, &Record{Creators: creators})
	}
	for part := range slices.Chunk(appendMissing(restored.FormerOwners, before.FormerOwners)[len(restored.FormerOwners):], perRecord) {
		list = append(list, &Record{records: records{FormerOwners: part}})
	}
	for part := range slices.Chunk(before.LeftOvers, perRecord) {
		list = append(list, &Record{records: records{LeftOvers: part}})
	}
	for _, r := range list {
		if err := a.commit(ctx, cause, a.recording(r)); err != nil {
			return err
		}
	}
	return nil
}
