package access

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// maxNamedApps limits the applications that a warning names.
const maxNamedApps = 5

// endSessions makes a change that ends the sessions of a user, and warns of the connected clients that it cuts off.
func endSessions(ctx context.Context, c *remote.Client, user, method, path string, form url.Values, done string) error {
	// The change may end the caller's own session, so the question comes first. It must not prevent the change.
	var clients opsv1.Clients
	_ = c.Get(ctx, "/clients", remote.Query("user", user, "protocol", "grpc", "limit", "1000"), &clients)
	if err := submitRevocation(ctx, c, method, path, form, done); err != nil {
		return err
	}
	listed := len(clients.Clients)
	own := slices.DeleteFunc(clients.Clients, func(client opsv1.Client) bool { return client.User != user }) // v0.4.0 ignores the filter
	connections := len(own)
	if connections == 0 {
		return nil
	}
	if connections == listed {
		connections = clients.Total
	}
	fmt.Fprintf(c.Notes, "warning: the gRPC clients of %s get no updates until they log in again. Most SDKs need a restart to log in. Affected connections: %d%s\n",
		table.Printable(user), connections, nameApplications(own))
	return nil
}

// nameApplications returns the first applications of some clients in parentheses, or "" if none is known.
func nameApplications(clients []opsv1.Client) string {
	known := map[string]bool{}
	for i := range clients {
		known[clients[i].Application] = true
	}
	delete(known, "")
	names := slices.Sorted(maps.Keys(known))
	switch {
	case len(names) == 0:
		return ""
	case len(names) > maxNamedApps:
		names = append(names[:maxNamedApps], "…")
	}
	return " (" + table.Printable(strings.Join(names, ", ")) + ")"
}
