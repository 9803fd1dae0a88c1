package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/tools/mirror"
)

// mirrorFlags are the flags of `rollcall mirror`.
type mirrorFlags struct {
	sourceFlags
	bothWays, dryRun bool
	groups           []string
	status           string
	grace            time.Duration
}

// mirrorStatus is where a mirror shows its state unless told otherwise.
const mirrorStatus = "127.0.0.1:7850"

func MirrorCommand(p *program.Process) *cobra.Command {
	f := &mirrorFlags{}
	cmd := &cobra.Command{
		Use:   "mirror --from SERVER",
		Short: "Keep the services of two registries the same",
		Long: `Keep the services of another registry and of the one at --server the same, while
clients move from one to the other, until interrupted. Instances of --from are
registered at --server, and with --both-ways the other way round too. Both speak a
Nacos protocol. docs/moving.md describes a whole move.

A copy is removed with its original, but not when the other registry is away or
restarts. "rollcall mirror status" shows how far a running mirror is.`,
		Example: `  rollcall mirror --from nacos://10.0.0.1:8848 --dry-run
  rollcall mirror --from nacos://10.0.0.1:8848 --both-ways
  rollcall mirror status`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && f.from != "" {
				return nil
			}
			return errors.New("mirror: name the other registry with --from, or write `rollcall mirror status`")
		},
	}
	flags := cmd.Flags()
	f.add(flags, remote.PublicNamespace)
	flags.BoolVar(&f.bothWays, "both-ways", false, "Also copy instances to the other registry.")
	flags.BoolVar(&f.dryRun, "dry-run", false, "Show what would be copied, and change nothing.")
	flags.StringSliceVar(&f.groups, "groups", []string{"*"}, "The groups to mirror, with commas; * stands for any text.")
	flags.StringVar(&f.status, "status-listen", mirrorStatus, "Where the state is served: /status for `rollcall mirror status`, /metrics for Prometheus.")
	flags.DurationVar(&f.grace, "grace", 30*time.Second, "How long clients may take to register again after a registry was away. Copies stay meanwhile.")
	remote.SDKCommand(p, cmd, "auto", func(ctx context.Context, c *remote.Client, _ []string) error { return runMirror(ctx, c, f) })
	status := &cobra.Command{
		Use:     "status",
		Short:   "Show how far a running mirror is",
		Example: `  rollcall mirror status`,
		Args:    program.Args(0, 0),
	}
	status.Flags().StringVar(&f.status, "status-listen", mirrorStatus, "Where the mirror serves its state.")
	remote.Command(p, remote.WithoutLogin(status), func(ctx context.Context, c *remote.Client, _ []string) error { return showMirror(ctx, c, f.status) })
	return program.ShareFlags(program.Subcommands(cmd, status))
}

func runMirror(ctx context.Context, c *remote.Client, f *mirrorFlags) error {
	from, err := f.connect(ctx, c)
	if err != nil {
		return err
	}
	namespaces, err := f.chosenNamespaces(c.Namespace, []string{remote.PublicNamespace})
	if err != nil {
		return err
	}
	cfg := mirror.Config{BothWays: f.bothWays, Grace: f.grace}
	for _, namespace := range namespaces {
		for _, group := range f.groups {
			cfg.Patterns = append(cfg.Patterns, rollcall.Pattern{Namespace: namespace, Group: group})
		}
	}
	var sides [2]mirror.Side
	for i, side := range []*remote.Client{from, c} {
		if err := checkListing(ctx, side, cfg.Patterns); err != nil {
			if refused := (*remote.AdvisedError)(nil); f.dryRun || ctx.Err() != nil || errors.As(err, &refused) {
				return err
			}
			fmt.Fprintf(c.Notes, "waiting for a registry: %v\n", err)
		}
		sdk, err := rollcall.New(append(side.SDKOptions(side.Via, side.Servers), rollcall.WithResync(mirror.Resync))...)
		if err != nil {
			return &program.UsageError{Err: err}
		}
		defer sdk.Close()
		sides[i] = mirror.Side{Name: side.Server().Host, Client: sdk, HidesCopies: func(ctx context.Context) (bool, error) { return hidesCopies(ctx, side) }}
	}
	if f.dryRun {
		return showDifferences(ctx, c, sides, cfg)
	}
	log := slog.New(slog.NewTextHandler(c.Notes, nil))
	m := mirror.New(sides[0], sides[1], cfg, log)
	address, stop, err := serveMirror(f.status, m)
	if err != nil {
		return err
	}
	defer stop()
	fmt.Fprintf(c.Notes, "mirroring %s to %s; `rollcall mirror status` asks %s how far it is\n", sides[0].Name, sides[1].Name, address)
	return m.Run(ctx)
}

// hidesCopies reports whether the server lists a copy only while no client has registered the
// instance itself; see [mirror.Side].
func hidesCopies(ctx context.Context, c *remote.Client) (bool, error) {
	own := *c // requests change the order of servers, and the mirror asks about both sides at once
	if c.Login != nil {
		login := *c.Login
		own.Login = &login
	}
	var self opsv1.Self
	err := own.Get(ctx, "/self", nil, &self)
	if remote.NotRollcall(err) {
		return false, nil
	}
	return self.HidesCopies, err
}

// checkListing returns an error that says what to do if the registry cannot be reached, or does
// not let the command list services.
func checkListing(ctx context.Context, c *remote.Client, patterns []rollcall.Pattern) error {
	return c.WithFailoverSDK(ctx, func(sdk *rollcall.Client) error {
		for _, pattern := range patterns {
			watch, err := sdk.WatchServices(ctx, pattern)
			if err != nil {
				return err
			}
			if err := watch.Close(); err != nil {
				return err
			}
		}
		return nil
	})
}

func showDifferences(ctx context.Context, c *remote.Client, sides [2]mirror.Side, cfg mirror.Config) error {
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	found, err := mirror.Diff(limited, sides[0], sides[1], cfg)
	if err != nil {
		return c.WithAdvice(ctx, err)
	}
	return c.Show(found, func(w io.Writer) {
		if len(found) == 0 {
			fmt.Fprintln(w, "nothing to copy: both registries have the same instances")
			return
		}
		table.Row(w, "SERVICE", "INSTANCE", "CLUSTER", "COPY TO")
		for _, d := range found {
			table.Row(w, d.Service, d.Instance, d.Cluster, d.To)
		}
	})
}

// serveMirror serves the state of a mirror until stop is called, and returns where.
func serveMirror(address string, m *mirror.Mirror) (at net.Addr, stop func(), err error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, nil, fmt.Errorf("status-listen: %w", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /status", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(m.Status()) // the reader is gone
	})
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		writeMirrorMetrics(w, m.Status())
	})
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = server.Serve(listener) // it ends with Close
	}()
	return listener.Addr(), func() { _ = server.Close(); <-done }, nil
}

// writeMirrorMetrics writes the state in the text form of Prometheus.
func writeMirrorMetrics(w io.Writer, s mirror.Status) {
	fmt.Fprintf(w, "# TYPE rollcall_mirror_services gauge\nrollcall_mirror_services %d\n", s.Services)
	for _, metric := range []struct {
		name  string
		value func(mirror.SideStatus) int64
	}{
		{"connected", func(s mirror.SideStatus) int64 { return number(s.Connected) }},
		{"copies", func(s mirror.SideStatus) int64 { return int64(s.Copies) }},
		{"pending", func(s mirror.SideStatus) int64 { return int64(s.Pending) }},
		{"behind_milliseconds", func(s mirror.SideStatus) int64 { return s.Behind }},
	} {
		fmt.Fprintf(w, "# TYPE rollcall_mirror_%s gauge\n", metric.name)
		for _, side := range s.Sides {
			fmt.Fprintf(w, "rollcall_mirror_%s{registry=%q} %d\n", metric.name, side.Name, metric.value(side))
		}
	}
}

func number(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// showMirror shows the state of a mirror that runs on this machine.
func showMirror(ctx context.Context, c *remote.Client, address string) error {
	u := url.URL{Scheme: "http", Host: address, Path: "/status"}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return err
	}
	resp, err := c.HTTP.Do(req)
	if err != nil {
		return fmt.Errorf("no mirror answers at %s; --status-listen names another address: %w", address, errors.Unwrap(err))
	}
	defer resp.Body.Close()
	var s mirror.Status
	if err := json.NewDecoder(resp.Body).Decode(&s); err != nil {
		return fmt.Errorf("%s is not the status address of a mirror: %w", address, err)
	}
	return c.Show(s, func(w io.Writer) {
		table.Row(w, "REGISTRY", "STATE", "COPIES", "PENDING", "BEHIND")
		for _, side := range s.Sides {
			state := "connected"
			switch {
			case !side.Connected:
				state = "away: " + side.Error
			case side.Held:
				state = "connected, removals wait"
			}
			table.Row(w, side.Name, state, fmt.Sprint(side.Copies), fmt.Sprint(side.Pending), (time.Duration(side.Behind) * time.Millisecond).String())
		}
		fmt.Fprintf(w, "%d services, %d instances registered by clients on both sides\n", s.Services, s.Shared)
	})
}
