package reconnect

import "cmp"

// Departure is a connection that has ended, and has not deregistered all its instances before. An address that is
// not known is empty.
type Departure struct {
	// Own is the address that the client has named as its own.
	Own string
	// Registered is the address of its first instance.
	Registered string
	// Source is the address in its PROXY header.
	Source string
}

// ProxyEnded reports whether connections that have left one TCP peer together show the end of a proxy, and not that of
// their clients. remaining is the number of the peer's connections that stay.
//
// They do if they are most of the peer's connections, and have two addresses of the same kind. Addresses of different kinds
// prove nothing: one program may have several connections, and register another address than its own.
func ProxyEnded(gone []Departure, remaining int) bool {
	if len(gone) <= remaining {
		return false
	}
	var seen Departure
	for _, d := range gone {
		if differ(seen.Own, d.Own) || differ(seen.Registered, d.Registered) || differ(seen.Source, d.Source) {
			return true
		}
		seen = Departure{Own: cmp.Or(seen.Own, d.Own), Registered: cmp.Or(seen.Registered, d.Registered), Source: cmp.Or(seen.Source, d.Source)}
	}
	return false
}

// differ reports whether two addresses are known and different.
func differ(a, b string) bool { return a != "" && b != "" && a != b }
