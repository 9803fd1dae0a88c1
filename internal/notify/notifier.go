package notify

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// cleanEvery is the time between two searches for the progress of targets that are no longer in the
// settings.
const cleanEvery = 10 * time.Minute

// Log is the replicated log. Only Sync and Propose may block.
type Log interface {
	// IsLeader reports whether this server is standalone or the leader of its cluster.
	IsLeader() bool
	// HasLeader reports whether this server is standalone or has contact with a leader.
	HasLeader() bool
	// Sync waits until this member has applied all acknowledged commands. It returns an error if it
	// cannot confirm that before ctx ends.
	Sync(context.Context) error
	// Propose stores a command and waits until it is applied. It returns Value and Err of its
	// [command.Result], or why it cannot be stored. If ctx ends first, the command may still take
	// effect.
	Propose(ctx context.Context, data []byte) (any, error)
}

// Versions reads the history of configurations from the memory of this member. Its methods do no I/O.
type Versions interface {
	// LastID returns the highest ID of a version.
	LastID() int64
	// Owner returns the configuration that has a version with this ID or ConfigID, or nil. The result
	// must not be changed. An error means that this member is behind, and may get the version later.
	Owner(id int64) (*catalog.Config, error)
}

// Deps connect a [Notifier] to the rest of the server.
type Deps struct {
	State    *State
	Log      Log
	Versions Versions
	// Problems returns the problems of the cluster.
	Problems func() View
	// Others is nil on a standalone server.
	Others members.Cluster
	// InForce returns the names of the cluster's targets. If it is nil, those of this server are in force.
	InForce func() []string
	// Names returns the names that filters can match. It may be nil.
	Names func() Names
	// NamespaceName returns the name of a namespace for chats. It may be nil.
	NamespaceName problem.Names
	// Site returns the name of this site for messages, or "" for a cluster that has no name. It may be nil.
	Site func() string
	// Self returns the address of this member for clients. ConsoleURL returns the address of its console.
	Self, ConsoleURL func() string
	// Transport makes the requests. If it is nil, they use the proxy of the environment.
	Transport http.RoundTripper
	Logger    *slog.Logger
}

func (d *Deps) isInForce(target string) bool {
	return d.InForce == nil || slices.Contains(d.InForce(), target)
}

// Notifier sends notifications to all targets.
type Notifier struct {
	deps      Deps
	transport *http.Transport // nil if deps has one
	workers   []*worker

	mu        sync.Mutex // guards the following fields
	ofFilters []problem.Problem
	checkedAt time.Time // when ofFilters was found
}

// New returns a notifier for a valid configuration.
func New(cfg Config, deps Deps) *Notifier {
	if deps.Site == nil {
		deps.Site = func() string { return "" }
	}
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
	if deps.Others != nil {
		deps.Others.Handle(callTest, n.answerTest)
	}
	for _, t := range cfg.named() {
		log := deps.Logger.With("component", "notify", "target", t.Name)
		if t.hasShortKey() {
			log.Warn("the key of a webhook has fewer than 24 bytes, so its signatures are easier to forge")
		}
		n.workers = append(n.workers, &worker{deps: &n.deps, sender: newSender(t, deps.Transport), log: log, contradictions: t.contradictions()})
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
	members.RunAsLeader(ctx, n.deps.Log.IsLeader, func(term context.Context) {
		for sleep.For(term, cleanEvery) {
			n.forgetRemovedTargets(term)
		}
	})
	return nil
}

func (n *Notifier) forgetRemovedTargets(ctx context.Context) {
	for _, name := range n.deps.State.targetNames() {
		if !slices.Contains(n.namesInForce(), name) {
			_, _ = n.deps.Log.Propose(ctx, (&update{Target: name, Remove: true}).encode()) // the next round tries again
		}
	}
}

func (n *Notifier) namesInForce() []string {
	if n.deps.InForce != nil {
		return n.deps.InForce()
	}
	return n.names()
}

func (n *Notifier) names() (names []string) {
	for _, w := range n.workers {
		names = append(names, w.target.Name)
	}
	return names
}

// Problems returns the targets that keep failing, or whose filters match nothing. It is a [problem.Source].
func (n *Notifier) Problems() (list []problem.Problem) {
	for _, w := range n.workers {
		if p := w.problem.Load(); p != nil {
			list = append(list, *p)
		}
	}
	return append(list, n.filterProblems()...)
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
		list = append(list, Stats{Target: w.target.Name, Sent: w.sent.Load(), Failed: w.unsent.Load(), Dropped: w.dropped.Load()})
	}
	return list
}
