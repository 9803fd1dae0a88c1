package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

// ReadyCommand checks whether a server is ready for traffic. Container images without a
// shell can use it as their health check.
func ReadyCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ready",
		Short: "Check whether the server is ready for traffic (for container health checks)",
		Args:  cobra.NoArgs,
	}
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, _ []string) error {
		_, err := c.CallNacos(ctx, "health checks",
			remote.Call{Method: http.MethodGet, Path: "/readyz", Query: nil},
			remote.Call{Method: http.MethodGet, Path: "/nacos/v1/console/health/readiness", Query: nil},
			remote.Call{Method: http.MethodGet, Path: "/nacos/v3/admin/core/state/readiness", Query: nil})
		if err != nil {
			return err
		}
		answer := struct {
			Server string `json:"server"`
			Ready  bool   `json:"ready"`
		}{c.Server().String(), true}
		return c.Show(answer, func(w io.Writer) { fmt.Fprintf(w, "%s is ready\n", c.Server()) })
	})
}
