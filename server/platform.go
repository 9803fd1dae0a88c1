package server

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// platform has the steps of a start that depend on the operating system. The simulation replaces
// them, because a goroutine that waits for a socket would stop its virtual time.
type platform interface {
	// prepare is called before any task starts. It returns further receivers of the registry's events.
	prepare(ctx context.Context, c *components) ([]registry.Sink, error)
	// startJoinStatus serves probes and metrics while a member joins its cluster.
	startJoinStatus(ctx context.Context, c *components) (stop func())
	// openSockets opens the ports for clients, and returns the tasks that accept their requests.
	openSockets(ctx context.Context, group *taskGroup, c *components) (Addrs, []task, error)
	// selectTasks returns the tasks that can run on the platform.
	selectTasks(all []task) []task
}

// machine is the platform of a real server. The methods startJoinStatus and openSockets are those
// of the server.
type machine struct{ *Server }

func (m machine) prepare(ctx context.Context, c *components) ([]registry.Sink, error) {
	if c.node == nil {
		return nil, nil
	}
	return nil, m.checkPorts(context.WithoutCancel(ctx))
}

func (machine) selectTasks(all []task) []task { return all }
