package registry

import "slices"

// The protocol does not link a client's new connection to its former one. So the metadata decides which registrations of
// other connections a deregistration is about.

// Scope says which registrations of a client's former connections a deregistration ends. The zero value ends none.
type Scope uint8

// Each scope includes the previous one.
const (
	// SameEntries ends the registrations that share an entry with the deregistered one.
	SameEntries Scope = iota + 1
	// AllIfLast ends all registrations of the instance, unless another client of the instance is still connected.
	AllIfLast
	// AllEntries ends all registrations of the instance. The request has named an address, and none of its entries.
	AllEntries
)

// Farewell is the scope of a deregistration: it says which registrations of the client's former connections end too.
// For example, a client registers at one member, reconnects to another, and deregisters there. The first connection's
// entry must go, while that of a second client at the same address, with other metadata, must stay.
type Farewell struct {
	Scope Scope `json:"scope,omitempty"`
	// Entries are the hashes of the metadata of the deregistered entries.
	Entries []uint64 `json:"entries,omitempty"`
}

// FarewellOf returns the scope of a deregistration by a connection that has registered i. The end of a copy says nothing about its original.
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

// Ends reports whether the deregistration applies to the registration i of a former connection. isLast is true if no other
// client of the instance is connected.
func (f Farewell) Ends(i *Instance, isLast bool) bool {
	if f.Scope == AllEntries || f.Scope == AllIfLast && isLast && !i.IsCopy() {
		return true
	}
	return i.AnyEntry(func(entry *Instance) bool { return slices.Contains(f.Entries, stableHash(string(entry.Metadata))) })
}
