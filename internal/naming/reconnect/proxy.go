package reconnect

import "cmp"

// Departure holds the client addresses of a connection that has ended without first deregistering all its instances. An
// unknown address is empty.
type Departure struct {
	// Own is the address that the client has reported as its own.
	Own string
	// Registered is the address of its first instance.
	Registered string
	// Source is the address in its PROXY header.
	Source string
}

// ProxyEnded reports whether connections from one TCP peer have ended together because a proxy stopped, and not because
// their clients did. remaining is the number of the peer's connections that are still open.
//
// It assumes a proxy if most of the peer's connections have ended, and they belong to at least two clients. Two clients
// are told apart by different values in the same field of [Departure]. A difference between two fields proves nothing,
// because one program may have several connections, and may register an address other than its own. For example, a
// container with a mapped port reports its own address but registers that of its host, and is still one client.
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
