package serve

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/textvalue"
)

// authEnabled reports whether clients must log in. Without --auth they must if an address
// can be reached from other machines.
func authEnabled(auth string, addresses []string) bool {
	if auth != "" {
		return auth != "off"
	}
	return !allLoopback(addresses)
}

// allLoopback reports whether all addresses are reachable only from this machine.
func allLoopback(addresses []string) bool {
	return !slices.ContainsFunc(addresses, func(address string) bool { return !textvalue.IsLoopback(address) })
}
