package services

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

// ResetCommand returns `rollcall reset`.
func ResetCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reset SERVICE IP:PORT",
		Short: "Undo operators' changes to an instance",
		Long: `Undo the changes that operators made to an instance. The instance gets back the weight, metadata and
enabled state that its client registered. This also works while the instance is not registered. To
see the changes first, run "rollcall why SERVICE IP:PORT".`,
		Example: `  rollcall reset orders 10.0.0.7:8080`,
		Args:    program.Args(2, 2),
	}
	r := registration{}
	r.addTargetFlags(p, cmd)
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		if err := r.locate(ctx, c, args); err != nil {
			return err
		}
		return resetInstance(ctx, c, &r)
	})
}

func resetInstance(ctx context.Context, c *remote.Client, r *registration) error {
	body, err := c.Do(ctx, http.MethodDelete, remote.OperatorAPI+"/override", remote.Query(
		"namespace", c.Namespace, "group", r.service.group, "service", r.service.name,
		"ip", r.instance.host, "port", r.instance.port, "cluster", r.cluster))
	if err != nil {
		return withNamesakes(ctx, c, r.service, err)
	}
	defer body.Close()
	var ended opsv1.OverrideEnded
	if err := json.NewDecoder(body).Decode(&ended); err != nil {
		return c.ReadError(ctx, err)
	}
	return printDone(c, "reset", r)
}
