package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
	"github.com/rollcall-registry/rollcall/internal/migrate/mirror"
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
		Short: "Mirror configuration changes in one direction",
		Long: `Copy each configuration change from --from to --server, until interrupted. --back reverses the
direction. Only one direction may run at a time.

If somebody edits a configuration on the receiving side, the mirror does not overwrite the edit. It
reports a conflict in its log and in "rollcall mirror status". Use "rollcall mirror resolve" to
choose a side.

Dubbo's run-time metadata is merged on both sides. The mirror deletes nothing when a server is
unreachable or briefly returns an empty list.`,
		Example: `  rollcall mirror configs --from nacos://10.0.0.1:8848
  rollcall mirror configs --from nacos://10.0.0.1:8848 --back`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 || f.from == "" {
				return errors.New("mirror configs: specify the other registry with --from")
			}
			return nil
		},
	}
	flags := cmd.Flags()
	f.add(flags, "all")
	flags.BoolVar(&f.back, "back", false, "Copy from --server to --from.")
	flags.StringVar(&f.status, "status-listen", configsStatus, "The `address` of the status endpoint: /status for \"rollcall mirror status\", /metrics for Prometheus.")
	flags.DurationVar(&f.grace, "grace", 30*time.Second, "How long to delay deletions after the mirror starts, or after an outage of the source.")
	return remote.SDKCommand(p, cmd, "auto", func(ctx context.Context, c *remote.Client, _ []string) error { return runConfigs(ctx, c, f) })
}

func runConfigs(ctx context.Context, c *remote.Client, f *configsFlags) error {
	servers, namespaces, err := f.openNamespaces(ctx, c, "", nil)
	if err != nil {
		return err
	}
	defer servers.close()
	if err := servers.refuseOppositeMirror(ctx, f.back); err != nil {
		return err
	}
	address, stop, err := serveStatus(f.status, servers.startup.status)
	if err != nil {
		return err
	}
	defer stop()
	servers.awaitLogins(ctx)
	m, err := servers.configMirror(ctx, namespaces, f.back, f.grace, slog.New(slog.NewTextHandler(c.Notes, nil)))
	if err != nil {
		return err
	}
	servers.checkWrites(ctx, namespaces, configWrites(f.back))
	servers.startup.finish(func() status { return status{Configs: new(m.Status())} })
	direction := m.Status()
	fmt.Fprintf(c.Notes, "mirroring configurations from %s to %s; `rollcall mirror status` asks %s for the progress\n", direction.From, direction.To, address)
	m.Run(ctx)
	return nil
}

// configSides returns both servers. Rollcall seals nothing in the namespaces while a mirror follows it; nil means all.
func (r *registries) configSides(namespaces []string) (sides [2]mirror.ConfigSide) {
	for side, server := range r.admins {
		sides[side] = mirror.ConfigSide{Name: server.Name, Store: server, Follow: followConfigs(r.clients[side].Clone(), server, namespaces)}
	}
	return sides
}

// followConfigs returns the function for [mirror.ConfigSide.Follow].
func followConfigs(c *remote.Client, server *admin.Server, namespaces []string) func(context.Context, func(admin.Key)) error {
	query := remote.Query("namespace", allNamespaces, "mirror", cmp.Or(strings.Join(namespaces, ","), allNamespaces))
	return func(ctx context.Context, changed func(admin.Key)) error {
		isRollcall, err := server.IsRollcall(ctx)
		if !isRollcall {
			return cmp.Or(err, errors.ErrUnsupported)
		}
		return c.Events(ctx, "/configs/events", query, func(name, data string) error {
			var key admin.Key
			if name == opsv1.EventsChange && json.Unmarshal([]byte(data), &key) == nil {
				changed(key)
			}
			return nil
		})
	}
}

// configMirror returns a mirror of the configurations in the namespaces; nil means all.
func (r *registries) configMirror(ctx context.Context, namespaces []string, back bool, grace time.Duration, logger *slog.Logger) (*mirror.Configs, error) {
	source := 0
	if back {
		source = 1
	}
	sides := r.configSides(namespaces)
	from, to := sides[source], sides[1-source]
	for side := range sides {
		err := r.await(side, "the list of configurations", func() error { return r.checkConfigs(ctx, side, namespaces) })
		if err := r.unlessAway(ctx, err); err != nil {
			return nil, err
		}
	}
	sdk, err := configs.New(r.flags.sdkOptions(r.clients[source])...)
	if err != nil {
		return nil, &program.UsageError{Err: err}
	}
	r.onClose(sdk.Close)
	from.Watch = watchConfigs(sdk)
	from.CheckPublic = r.admins[source].CheckPublic
	return mirror.NewConfigs(from, to, namespaces, grace, logger), nil
}

// checkConfigs finds a wrong address or login of one side, and the context path for the SDK.
func (r *registries) checkConfigs(ctx context.Context, side int, namespaces []string) error {
	// Nacos 3 lists its namespaces only to administrators.
	if _, err := r.clients[side].Namespaces(ctx); err != nil && (namespaces == nil || !admin.Denied(err)) {
		return err
	}
	probe := remote.PublicNamespace
	if namespaces != nil {
		probe = namespaces[0]
	}
	_, err := r.admins[side].CountConfigs(ctx, probe)
	return err
}

// refuseOppositeMirror returns an error if a mirror at a default status address of this host copies
// configurations the other way. A mirror elsewhere is noticed by its first copy.
func (r *registries) refuseOppositeMirror(ctx context.Context, back bool) error {
	from, to := r.admins[0].Name, r.admins[1].Name
	if back {
		from, to = to, from
	}
	for _, address := range []string{mirrorStatus, configsStatus} {
		var s status
		if readStatus(ctx, r.clients[1], address, &s) == nil && s.Configs != nil && s.Configs.From == to && s.Configs.To == from {
			return fmt.Errorf("the mirror at %s copies configurations from %s to %s; stop it before you reverse the direction", address, to, from)
		}
	}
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
