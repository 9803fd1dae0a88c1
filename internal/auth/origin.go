package auth

import (
	"cmp"
	"crypto/rand"
	"slices"
)

// This file decides whose accounts a server has after a restore. People restore a backup to undo a mistake in their
// data, and that must not bring back anybody's access. So a running server keeps its accounts if the backup only has
// an earlier state of them.

// Restore has the facts about a restore that its section of accounts lacks. Times are in milliseconds.
type Restore struct {
	// Server is the cluster ID of this server, and Maker that of the server that made the backup at the time Made.
	Server, Maker string
	Made          int64
	// Saved is the time of the backup that has the replaced state. It is 0 if the server starts with the restore.
	Saved int64
	// FirstMaker and FirstMade describe the backup with which this server began, if any. They stand in for
	// the [origin] of accounts that a release before v1.5 has restored.
	FirstMaker string
	FirstMade  int64
	// InDoubt is true if the present data may be the wrong one, because the backups have other changes.
	InDoubt bool
	// Namespaces has the IDs of the namespaces before the restore.
	Namespaces []string
}

// origin says where accounts come from. It is zero until the first restore.
type origin struct {
	// Line is shared by all states of the same accounts, also after a server has begun with the backup of a lost one.
	// The default is the cluster ID of the server that has the accounts.
	Line string `json:"line,omitempty"`
	// Inherited is the time of the backup with which the server began. What other servers of the line saved later is not its past.
	Inherited int64 `json:"inherited,omitempty"`
	// Undos has the times of the backups that undo the last restores that have replaced the accounts, oldest first.
	// Somebody who has tried several wrong backups goes back to before the first.
	Undos []int64 `json:"undos,omitempty"`
}

// maxUndos limits [origin.Undos]. The server keeps fewer of these backups, but an operator may have copied one.
const maxUndos = 16

// ExpectRestore gives the next [StateMachine.AdaptBackup] its facts.
func (d *Directory) ExpectRestore(r Restore) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.restore = r
}

func (d *Directory) expectedRestore() Restore {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.restore
}

// isPast reports whether a backup with the accounts of an origin has an earlier state of the present accounts.
func (r Restore) isPast(backup, present origin) bool {
	switch {
	case r.Saved == 0:
		return false
	case present.Line == "" && r.Maker == r.FirstMaker:
		return r.Made <= r.FirstMade
	}
	return cmp.Or(backup.Line, r.Maker) == cmp.Or(present.Line, r.Server) && (r.Maker == r.Server || r.Made <= present.Inherited)
}

// trustsRevocations reports whether the users and rights that the present accounts have lost must stay away. They need not
// if the present accounts may be the wrong ones.
func (r Restore) trustsRevocations(present origin) bool {
	return r.Saved != 0 && !r.InDoubt && !slices.Contains(present.Undos, r.Made)
}

// keepsAccounts reports whether the present accounts stay.
func (r Restore) keepsAccounts(backup, present origin) bool {
	return r.isPast(backup, present) && r.trustsRevocations(present)
}

// originAfter returns the origin of a backup's accounts once they have replaced the present ones.
func (r Restore) originAfter(backup, present origin) origin {
	switch {
	case r.Saved == 0:
		return origin{Line: cmp.Or(backup.Line, r.Maker), Inherited: r.Made}
	case r.isPast(backup, present):
		backup = present
	case r.Maker != r.Server:
		backup = origin{Line: rand.Text()} // so the next backup of that server replaces them again
	}
	undos := slices.DeleteFunc(slices.Clone(present.Undos), func(made int64) bool { return made == r.Made })
	backup.Undos = append(undos[max(len(undos)+1-maxUndos, 0):], r.Saved)
	return backup
}
