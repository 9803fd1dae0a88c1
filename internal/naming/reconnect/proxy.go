package reconnect

// Departure is a connection that has ended, and has not deregistered all its instances before.
type Departure struct {
	// Self is the address that the client has named as its own.
	Self string
	// Others are further addresses that it has named, such as those of its instances.
	Others []string
	// IsNaming is true for a connection that may register and subscribe.
	IsNaming bool
}

// ProxyEnded reports whether connections that have left one TCP peer together show the end of a proxy, and not that of
// their clients. remaining is the number of the peer's connections that stay.
//
// They do if they are most of the peer's connections, and belong to several programs with different addresses. One program
// has a connection for services and one for configurations, and may register another address than its own.
func ProxyEnded(gone []Departure, remaining int) bool {
	if len(gone) <= remaining {
		return false
	}
	naming := 0
	var hasTwoClients, hasTwoAddresses bool
	first := gone[0].Self
	for _, d := range gone {
		if d.IsNaming {
			naming++
		}
		hasTwoClients = hasTwoClients || d.Self != first
		for _, address := range d.Others {
			hasTwoAddresses = hasTwoAddresses || address != first
		}
	}
	return hasTwoClients || hasTwoAddresses && naming > 1
}
