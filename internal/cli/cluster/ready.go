package cluster

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

// ReadyCommand checks whether a server is ready for traffic. Container images without a
// shell can use it as their health check.
func ReadyCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ready",
		Short: "Check whether the server accepts traffic (for probes and scripts)",
		Long: "Check whether the server is ready for traffic, for example as the health check of a container.\n" +
			"It needs no login. Without a server setting, it asks the address in $ROLLCALL_LISTEN, if that is set.",
		Example: "  rollcall ready --server 10.0.0.1:8848",
		Args:    cobra.NoArgs,
	}
	return remote.Command(p, remote.AsHealthCheck(cmd), func(ctx context.Context, c *remote.Client, _ []string) error {
		_, err := checkReady(ctx, c)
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

// checkReady returns the answer of the readiness check, or an error if the server is not ready.
func checkReady(ctx context.Context, c *remote.Client) ([]byte, error) {
	return c.Nacos().Readiness(ctx)
}
