package cluster

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// This file is for members of v0.7.0, which date a list by its revision. Remove in v0.9.0.

// HasOldMember implements [naming.ListDates]. It is updated every second.
func (s *TimeSync) HasOldMember() bool { return s.hasOldMember.Load() }

// noteOldMembers looks for a member that lacks a command of this release.
func (s *TimeSync) noteOldMembers() {
	if s.CheckCommand == nil {
		return
	}
	isUnknown := func(name string) bool { return s.CheckCommand(name) != nil }
	s.hasOldMember.Store(slices.ContainsFunc(registry.CommandNames(), isUnknown))
}
