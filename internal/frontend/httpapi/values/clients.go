package values

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/naming"
)

// AppendClientCounts appends the numbers of subscriptions and clients in the metrics of
// Nacos 2.x, as members of a JSON object, each after a comma. It visits every instance
// and subscriber.
func AppendClientCounts(b []byte, core *naming.Core, connected naming.Connected) []byte {
	addresses, connections := core.CountAddressClients(), len(connected.Connections())
	clients := connections + addresses.Ephemeral + addresses.Persistent
	for _, c := range []struct {
		name string
		n    int64
	}{
		{"subscribeCount", core.ReadServices().Counts().Subscribers},
		{"clientCount", int64(clients)},
		{"connectionBasedClientCount", int64(connections)},
		{"ephemeralIpPortClientCount", int64(addresses.Ephemeral)},
		{"persistentIpPortClientCount", int64(addresses.Persistent)},
		{"responsibleClientCount", int64(clients)}, // this server is responsible for all clients
	} {
		b = append(append(append(b, `,"`...), c.name...), `":`...)
		b = strconv.AppendInt(b, c.n, 10)
	}
	return b
}
