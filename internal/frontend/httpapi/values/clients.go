package values

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"

	"github.com/rollcall-registry/rollcall/internal/naming"
)

// ClientCounts has the numbers of subscriptions and clients in the metrics of Nacos 2.x.
type ClientCounts struct {
	Subscriptions int64 `json:"subscribeCount"`
	Clients       int   `json:"clientCount"`
	Connections   int   `json:"connectionBasedClientCount"`
	Ephemeral     int   `json:"ephemeralIpPortClientCount"`
	Persistent    int   `json:"persistentIpPortClientCount"`
	// Responsible equals Clients: this server is responsible for all.
	Responsible int `json:"responsibleClientCount"`
}

// CountClients returns the current numbers. It visits every instance and subscriber.
func CountClients(core *naming.Core, connected naming.Connected) *ClientCounts {
	addresses := core.CountAddressClients()
	connections := len(connected.Connections())
	clients := connections + addresses.Ephemeral + addresses.Persistent
	return &ClientCounts{
		Subscriptions: core.Counts().Subscribers, Clients: clients, Connections: connections,
		Ephemeral: addresses.Ephemeral, Persistent: addresses.Persistent, Responsible: clients,
	}
}

// HostLoad is the load of the machine in the metrics of Nacos.
type HostLoad struct {
	CPU     javajson.Float `json:"cpu"`
	Average javajson.Float `json:"load"`
	Memory  javajson.Float `json:"mem"`
}

// NewHostLoad returns the load of the machine as answers show it.
func NewHostLoad(cpu, average, memory float64) HostLoad {
	return HostLoad{javajson.Float(cpu), javajson.Float(average), javajson.Float(memory)}
}
