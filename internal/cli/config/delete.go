package config

import (
	"context"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

func deleteCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a configuration",
		Long: `Delete a configuration and end its gray releases. On Rollcall, "config rollback" can restore the
configuration.`,
		Example: `  rollcall config delete -m "the service is gone" orders.yaml`,
		Args:    program.Args(1, 1),
	}
	f := addChangeFlags(cmd)
	return keyCommand(p, cmd, func(ctx context.Context, s *session, key opsv1.ConfigKey, _ []string) error {
		done, err := s.change(ctx, http.MethodDelete, "/config", key, f)
		if s.isNacos(err) {
			done, err = s.nacosDelete(ctx, key, f)
		}
		if err != nil {
			return s.withNamesakes(ctx, err)
		}
		if !f.dryRun && !s.nacos && done.Before != 0 {
			defer s.note("to bring it back: %s", s.hint("rollback", key, nil))
		}
		return s.finish(ctx, f, &done)
	})
}
