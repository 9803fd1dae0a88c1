package registry

import "slices"

// A client that has reconnected may deregister an instance that its former connection still owns. That registration
// must go too, but the protocol does not link the two connections. So the metadata decides which registrations of other
// connections a deregistration applies to.

// Scope selects the registrations of a client's former connections that a deregistration removes. The zero value
// removes none.
type Scope uint8

// Each scope includes the previous one.
const (
	// SameEntries removes the registrations that have an entry with the same metadata as a deregistered one.
	SameEntries Scope = iota + 1
	// AllIfLast also removes all other registrations of the instance, except copies, if no other client of the instance
	// is still connected.
	AllIfLast
	// AllEntries removes all registrations of the instance. It is for a request that names an address, but matches none
	// of its entries.
	AllEntries
)

// Farewell is the scope of a deregistration: it selects the registrations of the client's former connections that are
// removed too. The zero value selects none.
//
// For example, a client registers at one member, reconnects to another, and deregisters there. The first connection's
// entry must go, while that of a second client at the same address, with other metadata, must stay.
type Farewell struct {
	Scope Scope `json:"scope,omitempty"`
	// Entries are the hashes of the metadata of the deregistered entries.
	Entries []uint64 `json:"entries,omitempty"`
}

// FarewellOf returns the scope of a deregistration by a connection that has registered i. That is [AllIfLast], or
// [SameEntries] if i is a copy, because the removal of a copy says nothing about its original.
func FarewellOf(i *Instance) Farewell {
	f := Farewell{Scope: AllIfLast}
	if i.IsCopy() {
		f.Scope = SameEntries
	}
	for entry := range i.Entries() {
		f.Entries = append(f.Entries, stableHash(string(entry.Metadata)))
	}
	return f
}

// Ends reports whether the deregistration removes i, the registration of a former connection. isLast is true if no
// other client of the instance is connected.
func (f Farewell) Ends(i *Instance, isLast bool) bool {
	if f.Scope == AllEntries || f.Scope == AllIfLast && isLast && !i.IsCopy() {
		return true
	}
	return i.AnyEntry(func(entry *Instance) bool { return slices.Contains(f.Entries, stableHash(string(entry.Metadata))) })
}
