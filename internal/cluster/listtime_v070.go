package cluster

import "github.com/rollcall-registry/rollcall/internal/naming/registry"

// This file is for members of v0.7.0, which date a list by its revision. Remove in v0.9.0.

// HasOldMember implements [naming.ListDates]. It is updated every second.
func (s *TimeSync) HasOldMember() bool { return s.hasOldMember.Load() }

func (s *TimeSync) noteOldMembers() {
	s.hasOldMember.Store(s.CheckCommand != nil && s.CheckCommand(registry.DatedName) != nil)
}
