package inspect

import (
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// statedLife is how long [ClientNames] uses one list of the connections.
const statedLife = time.Second

// ClientNames finds the applications of clients. An SDK has a second connection for configurations, and both state
// the address of the host, even if the application registers another one. So an application is also at the
// addresses that its connections to this member state. It is safe for concurrent use.
type ClientNames struct {
	Connected naming.Connected
	// Describe returns what the instances say about a client.
	Describe func(connection registry.ClientID, ip, named string) application.Client

	mu      sync.Mutex
	read    time.Time
	stating map[string][]string // applications by canonical IP address
}

// ApplicationOf returns the application of a client. connection may be empty; ip and named are what it states,
// and dataIDs what it is known to listen to.
func (n *ClientNames) ApplicationOf(connection registry.ClientID, ip, named string, dataIDs ...string) (string, application.Basis) {
	c := n.DescribeClient(connection, ip, named)
	c.DataIDs = dataIDs
	return application.OfClient(c)
}

// DescribeClient returns what the instances and the other connections say about a client.
func (n *ClientNames) DescribeClient(connection registry.ClientID, ip, named string) application.Client {
	c := n.Describe(connection, ip, named)
	if len(c.Registered) == 0 && !application.IsName(named) {
		c.AtAddress = append(c.AtAddress, n.applicationsStating(ip)...)
	}
	return c
}

func (n *ClientNames) applicationsStating(ip string) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.read) >= statedLife {
		n.stating = map[string][]string{}
		for _, c := range n.Connected.Connections() {
			stated := registry.CanonicalIP(c.IP)
			n.stating[stated] = append(n.stating[stated], n.Describe(c.ID, "", "").Registered...)
		}
		delete(n.stating, "")
		n.read = time.Now()
	}
	return n.stating[registry.CanonicalIP(ip)]
}
