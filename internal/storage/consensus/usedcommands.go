package consensus

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// usedCommands holds the names of the commands that have produced the cluster's data. A server that does not know
// all of them can apply neither the log nor a snapshot. If the history of the data is unknown, the set may include
// unused commands, but never one that a member lacks. It is safe for concurrent use.
type usedCommands struct {
	known Commands // of this member; set before the library starts

	mu    sync.Mutex
	names map[string]bool
}

// note adds the name of a command that is being applied.
func (u *usedCommands) note(command []byte) {
	if u.known.NameOf == nil {
		return
	}
	name := u.known.NameOf(command)
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.names[name] || !slices.Contains(u.known.Names, name) {
		return
	}
	if u.names == nil {
		u.names = map[string]bool{}
	}
	u.names[name] = true
}

// limitTo removes the names that m does not know. That member is running with the cluster's data, so those commands
// cannot have been used.
func (u *usedCommands) limitTo(m Member) {
	if m.Removed || len(m.Commands) == 0 {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.names, func(name string, _ bool) bool { return !slices.Contains(m.Commands, name) })
}

// replace sets the names to those of a snapshot. Snapshots of standalone servers and of earlier
// versions have no list, so any command that all their members know may have been used.
func (u *usedCommands) replace(head membersHead) {
	names := head.Used
	if names == nil {
		names = u.known.Names
	}
	u.mu.Lock()
	u.names = map[string]bool{}
	for _, name := range names {
		u.names[name] = true
	}
	u.mu.Unlock()
	if head.Used == nil {
		for _, m := range head.Members {
			u.limitTo(m)
		}
	}
}

// list returns the sorted names, or nil if this member cannot tell the names of commands.
func (u *usedCommands) list() []string {
	if u.known.NameOf == nil {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	names := slices.AppendSeq([]string{}, maps.Keys(u.names))
	slices.Sort(names)
	return names
}

// tooOld is the prefix of the reason with which the leader refuses a server that lacks a used command. Earlier
// versions store every refusal in the data directory as a ban; this version ignores a ban with this prefix.
// Released members and their directories have only this text and no error code, so it must not be reworded.
const tooOld = "this version of Rollcall is too old for the cluster"

// admits returns an error if a server lacks a command that the cluster has used.
func (u *usedCommands) admits(m Member) error {
	if len(m.Commands) == 0 {
		return nil
	}
	unknown := slices.DeleteFunc(u.list(), func(name string) bool { return slices.Contains(m.Commands, name) })
	if len(unknown) == 0 {
		return nil
	}
	return fmt.Errorf("%s: it does not support the log commands %s. Start the version that the other members run, with the same data directory",
		tooOld, strings.Join(unknown, ", "))
}
