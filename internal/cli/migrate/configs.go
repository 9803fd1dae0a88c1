package migrate

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/tools/admin"
	"github.com/rollcall-registry/rollcall/internal/tools/mirror"
)

// configsStatus is where a mirror of configurations shows its state unless told otherwise.
const configsStatus = "127.0.0.1:7851"

// configsFlags are the flags of `rollcall mirror configs`.
type configsFlags struct {
	sourceFlags
	back   bool
	status string
	grace  time.Duration
}

func configsCommand(p *program.Process) *cobra.Command {
	f := &configsFlags{}
	cmd := &cobra.Command{
		Use:   "configs --from SERVER",
		Short: "Copy the changes of configurations in one direction",
		Long: `Copy each change of a configuration from --from to --server, until interrupted. With
--back the direction is reversed. Only one direction may run at a time.

A configuration that somebody edits on the receiving side is not overwritten; the log
and "rollcall mirror status" report the conflict. Nothing is deleted because a server
is away or lists nothing for a moment.`,
		Example: `  rollcall mirror configs --from nacos://10.0.0.1:8848
  rollcall mirror configs --from nacos://10.0.0.1:8848 --back`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 || f.from == "" {
				return errors.New("mirror configs: name the other registry with --from")
			}
			return nil
		},
	}
	flags := cmd.Flags()
	f.add(flags, "all")
	flags.BoolVar(&f.back, "back", false, "Copy from --server to --from.")
	flags.StringVar(&f.status, "status-listen", configsStatus, "The `address` of the state: /status for \"rollcall mirror status\", /metrics for Prometheus.")
	flags.DurationVar(&f.grace, "grace", 30*time.Second, "How long nothing is deleted after the start, and after the source was away.")
	return remote.SDKCommand(p, cmd, "auto", func(ctx context.Context, c *remote.Client, _ []string) error { return runConfigs(ctx, c, f) })
}

func runConfigs(ctx context.Context, c *remote.Client, f *configsFlags) error {
	other, err := f.connect(ctx, c)
	if err != nil {
		return err
	}
	namespaces, err := f.chosenNamespaces("", nil)
	if err != nil {
		return err
	}
	remotes := [2]*remote.Client{other, c}
	if f.back {
		remotes = [2]*remote.Client{c, other}
	}
	var sides [2]mirror.ConfigSide
	for i, side := range remotes {
		store, done := side.Admin(0)
		defer done()
		// This finds wrong addresses and logins, and the context path for the SDK.
		if _, err := side.Namespaces(ctx); err != nil {
			return err
		}
		probe := remote.PublicNamespace
		if namespaces != nil {
			probe = namespaces[0]
		}
		if _, err := store.CountConfigs(ctx, probe); err != nil {
			return err
		}
		sides[i] = mirror.ConfigSide{Name: side.Server().Host, Store: store}
	}
	sdk, err := configs.New(f.sdkOptions(remotes[0])...)
	if err != nil {
		return &program.UsageError{Err: err}
	}
	defer sdk.Close()
	sides[0].Watch = watchConfigs(sdk)
	m := mirror.NewConfigs(sides[0], sides[1], namespaces, f.grace, slog.New(slog.NewTextHandler(c.Notes, nil)))
	address, stop, err := serveStatus(f.status, func() status { return status{Configs: new(m.Status())} })
	if err != nil {
		return fmt.Errorf("%w; another mirror of configurations may still run", err)
	}
	defer stop()
	fmt.Fprintf(c.Notes, "mirroring configurations from %s to %s; `rollcall mirror status` asks %s how far it is\n", sides[0].Name, sides[1].Name, address)
	m.Run(ctx)
	return nil
}

// watchConfigs returns the function for [mirror.ConfigSide.Watch].
func watchConfigs(sdk *configs.Client) func(context.Context, admin.Key, func()) error {
	starting := make(chan struct{}, 8) // each watch begins by reading its configuration
	return func(ctx context.Context, key admin.Key, changed func()) error {
		select {
		case starting <- struct{}{}:
		case <-ctx.Done():
			return nil
		}
		watch, err := sdk.Watch(ctx, configs.Key(key))
		<-starting
		if err != nil {
			return err
		}
		defer watch.Close()
		changed() // it may have changed before the watch began
		for {
			select {
			case _, open := <-watch.Changes():
				if !open {
					return nil
				}
				changed()
			case <-ctx.Done():
				return nil
			}
		}
	}
}
