package notify

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// cleanEvery separates two looks for the progress of targets that are no longer in the settings.
const cleanEvery = 10 * time.Minute

// Log is the replicated log.
type Log interface {
	// IsLeader reports whether this server is standalone or the leader of its cluster.
	IsLeader() bool
	// HasLeader reports whether this server is standalone or has contact with a leader.
	HasLeader() bool
	// Sync waits until this member has applied all acknowledged commands.
	Sync(context.Context) error
	// CheckCommand returns an error if a member does not know the command with that name.
	CheckCommand(name string) error
	// Propose stores a command and waits until it is applied.
	Propose(ctx context.Context, data []byte) (any, error)
}

// Versions reads the history of configurations.
type Versions interface {
	// LastID returns the highest ID of a version.
	LastID() int64
	// Owner returns the configuration that has a version with this ID or ConfigID, or nil.
	Owner(id int64) (*catalog.Config, error)
}

// Deps connect a [Notifier] to the rest of the server.
type Deps struct {
	State    *State
	Log      Log
	Versions Versions
	// Problems returns the open problems of the cluster. settled is false while problems from before
	// the start of this server may still be missing.
	Problems func() (open []problem.Problem, settled bool)
	// Self returns the address of this member for clients, and ConsoleURL that of its console.
	Self, ConsoleURL func() string
	// Transport makes the requests. If it is nil, they use the proxy of the environment.
	Transport http.RoundTripper
	Logger    *slog.Logger
}

// Notifier sends notifications to all targets.
type Notifier struct {
	deps      Deps
	transport *http.Transport // nil if deps has one
	workers   []*worker
}

// New returns a notifier for a valid configuration.
func New(cfg Config, deps Deps) *Notifier {
	n := &Notifier{}
	if deps.Transport == nil {
		n.transport = &http.Transport{Proxy: http.ProxyFromEnvironment, IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: 64 << 10}
		deps.Transport = n.transport
	}
	if cfg.ConsoleURL != "" {
		address, _, _ := strings.Cut(cfg.ConsoleURL, "#")
		deps.ConsoleURL = func() string { return strings.TrimSuffix(address, "/") + "/" }
	}
	n.deps = deps
	for _, t := range cfg.named() {
		n.workers = append(n.workers, &worker{
			deps: &n.deps, sender: newSender(t, deps.Transport), log: deps.Logger.With("component", "notify", "target", t.Name),
		})
	}
	return n
}

// Run sends until ctx ends, and then returns nil.
func (n *Notifier) Run(ctx context.Context) error {
	if n.transport != nil {
		defer n.transport.CloseIdleConnections()
	}
	var workers sync.WaitGroup
	defer workers.Wait()
	for _, w := range n.workers {
		workers.Go(func() { w.run(ctx) })
	}
	cleaning := time.NewTicker(cleanEvery)
	defer cleaning.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-cleaning.C:
			n.forgetRemovedTargets(ctx)
		}
	}
}

func (n *Notifier) forgetRemovedTargets(ctx context.Context) {
	for _, name := range n.deps.State.targetNames() {
		if n.deps.Log.IsLeader() && !slices.Contains(n.names(), name) {
			_, _ = n.deps.Log.Propose(ctx, (&update{Target: name, Remove: true}).encode()) // the next round tries again
		}
	}
}

func (n *Notifier) names() (names []string) {
	for _, w := range n.workers {
		names = append(names, w.target.Name)
	}
	return names
}

// Test sends a message from this member to the named target, or to all if the name is empty. user
// is who asks. The error says that there is no such target.
func (n *Notifier) Test(ctx context.Context, name, user string) ([]opsv1.NotifyResult, error) {
	workers := slices.DeleteFunc(slices.Clone(n.workers), func(w *worker) bool { return name != "" && w.target.Name != name })
	if len(workers) == 0 && len(n.workers) > 0 {
		return nil, fmt.Errorf("there is no target %.64q; the targets are %s", name, strings.Join(n.names(), ", "))
	}
	results := make([]opsv1.NotifyResult, len(workers))
	var sending sync.WaitGroup
	for i, w := range workers {
		sending.Go(func() {
			result := w.send(ctx, w.message([]event{w.composer().test(user, time.Now())}, 0))
			results[i] = opsv1.NotifyResult{Target: w.target.Name, Format: w.target.Format, Status: result.status, Answer: result.answer}
			if result.err != nil {
				results[i].Error = result.err.Error()
			}
		})
	}
	sending.Wait()
	return results, nil
}

// Problems returns the targets that keep failing. It is a [problem.Source].
func (n *Notifier) Problems() (list []problem.Problem) {
	for _, w := range n.workers {
		if p := w.problem.Load(); p != nil {
			list = append(list, *p)
		}
	}
	return list
}

// Stats counts what this member has done for one target.
type Stats struct {
	Target string
	// Sent and Failed count requests, and Dropped the events that were given up.
	Sent, Failed, Dropped int64
}

// Stats returns the counts of all targets.
func (n *Notifier) Stats() (list []Stats) {
	for _, w := range n.workers {
		list = append(list, Stats{Target: w.target.Name, Sent: w.sent.Load(), Failed: w.failed.Load(), Dropped: w.dropped.Load()})
	}
	return list
}
