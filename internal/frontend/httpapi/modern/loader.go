package modern

import (
	"context"
	"math"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// ConnectionJSON is a gRPC connection in the format of Nacos.
type ConnectionJSON struct {
	Traced    bool              `json:"traced"`
	Connected bool              `json:"connected"`
	Labels    registry.Metadata `json:"labels"`
	Info      connectionInfo    `json:"metaInfo"`
}

type connectionInfo struct {
	Type       string            `json:"connectType"`
	ClientIP   string            `json:"clientIp"`
	RemoteIP   string            `json:"remoteIp"`
	RemotePort uint16            `json:"remotePort"`
	LocalPort  uint16            `json:"localPort"`
	Version    string            `json:"version"`
	ID         registry.ClientID `json:"connectionId"`
	Created    string            `json:"createTime"`
	LastActive int64             `json:"lastActiveTime"`
	App        string            `json:"appName"`
	Tenant     string            `json:"tenant"`
	Labels     registry.Metadata `json:"labels"`
}

// ConnectionsByID returns all gRPC connections.
func (a *API) ConnectionsByID() map[registry.ClientID]ConnectionJSON {
	all := map[registry.ClientID]ConnectionJSON{}
	for _, c := range a.Connections.Connections() {
		labels := c.Labels
		all[c.ID] = ConnectionJSON{Connected: true, Labels: labels, Info: connectionInfo{
			Type: "GRPC", ID: c.ID, ClientIP: c.IP, RemoteIP: c.Peer.Addr().String(), RemotePort: c.Peer.Port(), LocalPort: c.LocalPort,
			Created: time.UnixMilli(c.Since).UTC().Format("2006-01-02T15:04:05.000+00:00"), LastActive: c.LastActive,
			Version: c.Version, App: c.App, Tenant: c.Tenant, Labels: labels,
		}}
	}
	return all
}

// Balancer counts and moves the gRPC connections of the members of a cluster.
type Balancer interface {
	// Loads asks all members, and returns the loads of those that answer before ctx ends.
	Loads(ctx context.Context) []ServerLoad
	// Balance evens out the connections, in the background.
	Balance()
}

// ServerLoad is the load of a server, as Nacos' load balancing of connections shows it.
type ServerLoad struct {
	Address      string
	Connections  int
	CPU, Average float64
}

// ClusterLoad sums up the connections of the servers that answer.
type ClusterLoad struct {
	Servers              []ServerLoad
	Members              int // including those that did not answer
	Total, Min, Avg, Max int
}

// ClusterLoad returns the load of all servers.
func (a *API) ClusterLoad(ctx context.Context) ClusterLoad {
	l := ClusterLoad{Members: len(a.Members.Members())}
	if a.Balancer != nil {
		l.Servers = a.Balancer.Loads(ctx)
	}
	if len(l.Servers) == 0 {
		cpu, average, _ := a.Load()
		l.Servers = []ServerLoad{{a.Members.Self().Address(), len(a.Connections.Connections()), cpu, average}}
	}
	l.Min = l.Servers[0].Connections
	for i := range l.Servers {
		s := &l.Servers[i]
		s.CPU = finite(s.CPU)
		s.Average = finite(s.Average)
		l.Total = l.Total + s.Connections
		l.Min = min(l.Min, s.Connections)
		l.Max = max(l.Max, s.Connections)
	}
	l.Avg = l.Total / len(l.Servers)
	return l
}

// Completed reports whether all members have answered.
func (l *ClusterLoad) Completed() bool { return len(l.Servers) == l.Members }

// Balance evens out the connections of the members. A standalone server has no others to send
// clients to.
func (a *API) Balance() {
	if a.Balancer != nil {
		a.Balancer.Balance()
	}
}

func finite(f float64) float64 {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return 0
	}
	return f
}

// overload: a server with this many times the average number of connections counts as
// overloaded. Source: Nacos ServerLoaderController.
const overload = 1.1

// Threshold returns the number of connections at which a server counts as overloaded.
func (l *ClusterLoad) Threshold() float64 { return float64(l.Avg) * overload }

// ShedTo asks clients to reconnect to another server until count connections are left.
func (a *API) ShedTo(count int, redirect string) {
	if count > 0 { // live 2.5.1: 0 does nothing
		a.Connections.Shed(count, redirect)
	}
}

// ResetClient asks one gRPC client to reconnect to another server. It does nothing if
// there is no such connection.
func (a *API) ResetClient(x *httpd.Exchange, id, redirect string) {
	a.Connections.Reset(x.Context(), registry.ClientID(id), redirect)
}
