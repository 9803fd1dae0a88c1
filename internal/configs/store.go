package configs

import (
	"context"
	"hash/maphash"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Log is the replicated log.
type Log interface {
	// Propose stores a command, waits until it is applied, and returns Value and Err of its
	// [command.Result]. If it cannot be stored, the error has the code Unavailable.
	Propose(ctx context.Context, data []byte) (any, error)
	// Sync waits until this member has applied every command that was acknowledged before the
	// call.
	Sync(ctx context.Context) error
	// IsLeader reports whether this server is standalone or the leader of its cluster.
	IsLeader() bool
	// IsClustered reports whether the server is a member of a cluster.
	IsClustered() bool
}

// Options connect a [Store] to the rest of the server. All fields may be nil.
type Options struct {
	// CheckSyntax returns an error if content does not parse as the type, or as the ending of
	// dataID says if the type does not tell. The error must not quote the content.
	CheckSyntax func(typ, dataID, content string) error
	// Fetched is told when an address reads a version for the first time. It may miss or repeat
	// a few, and must not block.
	Fetched func(Fetch)
	// Now returns the time of new versions. The default is [time.Now].
	Now    func() time.Time
	Logger *slog.Logger
}

// Store holds the configurations and listeners of one server. It is safe for concurrent use.
type Store struct {
	cfg     Config
	opts    Options
	log     Log
	members Members
	catalog *catalog.Catalog
	table   table
	seed    maphash.Seed

	behind   atomic.Bool   // sync has failed and not worked since
	resync   chan struct{} // signals that behind was set
	oversize chan struct{} // signals that the history is too large
	staging  chan struct{} // held while a write is staged in parts

	subscribersMu sync.Mutex
	subscribers   map[*Subscriber]struct{}

	fetches       fetchFilter
	refusals      refusals
	reads, writes atomic.Int64
}

// New returns an empty store. The log needs the store as its state machine, so it is passed to
// [Store.SetLog] later.
func New(cfg Config, opts Options) *Store {
	if opts.Now == nil {
		opts.Now = time.Now
	}
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	opts.Logger = opts.Logger.With("component", "configs")
	return &Store{
		cfg: cfg, opts: opts, catalog: catalog.New(), table: newTable(), seed: maphash.MakeSeed(), subscribers: map[*Subscriber]struct{}{},
		resync: make(chan struct{}, 1), oversize: make(chan struct{}, 1), staging: make(chan struct{}, 1),
	}
}

// SetLog must be called once, before Run and before any request.
func (s *Store) SetLog(log Log) { s.log = log }

// Config returns the settings.
func (s *Store) Config() Config { return s.cfg }

// ReadsWait reports whether reads can block, which they do only in a cluster.
func (s *Store) ReadsWait() bool { return s.log.IsClustered() }

// Run notifies listeners, catches up after a failed sync, and prunes old versions while this
// server is the leader. It returns nil when ctx ends.
func (s *Store) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { s.catchUp(ctx) })
	wg.Go(func() { s.maintain(ctx) })
	s.deliver(ctx)
	wg.Wait()
	return nil
}

// signal wakes the receiver of a channel with room for one value.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Apply executes a committed command. With Snapshot, Backup and Restore, it makes the store a
// state machine of the log.
func (s *Store) Apply(data []byte, _ uint64, _ int64) command.Result {
	applied := s.catalog.Apply(data)
	if len(applied.Events) > 0 {
		s.table.markChanged(applied.Events)
		s.eachSubscriber(func(sub *Subscriber) {
			if sub.Changed != nil {
				sub.Changed(applied.Events)
			}
		})
		if s.catalog.Usage().OldBytes > s.cfg.HistorySize {
			signal(s.oversize)
		}
	}
	return command.Result{Value: applied.Outcomes, Err: applied.Err, Unreadable: applied.Unreadable}
}

// Snapshot captures the state; see [catalog.Catalog.Snapshot].
func (s *Store) Snapshot() func(io.Writer) error { return s.catalog.Snapshot(catalog.Whole) }

// Backup is like Snapshot, without writes that are still being staged.
func (s *Store) Backup() func(io.Writer) error { return s.catalog.Snapshot(catalog.Backup) }

// Comparable is like Backup, but short. Members compare its hash.
func (s *Store) Comparable() func(io.Writer) error { return s.catalog.Snapshot(catalog.Digest) }

// Restore reads a snapshot or backup. The returned function installs it.
func (s *Store) Restore(r io.Reader) (install func(), err error) {
	replace, err := s.catalog.Restore(r)
	if err != nil {
		return nil, err
	}
	return func() {
		replace()
		signal(s.table.compareAll)
		s.eachSubscriber(func(sub *Subscriber) {
			if sub.Reset != nil {
				sub.Reset()
			}
		})
	}, nil
}

// Subscriber receives changes. Its functions may be nil. They are called by the goroutine that
// applies commands, so they must not block, write, subscribe or cancel.
type Subscriber struct {
	// Changed gets the new versions of one write, after they have become readable. It must not
	// modify the slice.
	Changed func([]catalog.Event)
	// Reset is called when a snapshot or backup has replaced all configurations.
	Reset func()
}

// Subscribe reports changes to sub until cancel is called.
func (s *Store) Subscribe(sub Subscriber) (cancel func()) {
	s.subscribersMu.Lock()
	defer s.subscribersMu.Unlock()
	s.subscribers[&sub] = struct{}{}
	return func() {
		s.subscribersMu.Lock()
		defer s.subscribersMu.Unlock()
		delete(s.subscribers, &sub)
	}
}

func (s *Store) eachSubscriber(f func(*Subscriber)) {
	s.subscribersMu.Lock()
	defer s.subscribersMu.Unlock()
	for sub := range s.subscribers {
		f(sub)
	}
}

// Stats are the numbers of this server.
type Stats struct {
	catalog.Usage
	// Listeners counts connections and long polls, Listens their keys, and Looping those listens
	// that were told of the same difference again and again.
	Listeners, Listens, Looping int
	// Reads, Writes, Notices and Refusals count the requests and notices of this server since its
	// start. Notices includes repeated ones.
	Reads, Writes, Notices, Refusals int64
	// Behind is set while this member cannot sync.
	Behind bool
}

// Stats returns the current numbers.
func (s *Store) Stats() Stats {
	stats := Stats{Usage: s.catalog.Usage(), Reads: s.reads.Load(), Writes: s.writes.Load(), Refusals: s.refusals.total.Load(), Behind: s.behind.Load()}
	t := &s.table
	t.mu.Lock()
	defer t.mu.Unlock()
	stats.Listeners, stats.Listens, stats.Looping, stats.Notices = len(t.listeners), t.listens, t.looping, t.notices
	return stats
}
