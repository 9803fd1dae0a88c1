package configs

import (
	"context"
	"hash/maphash"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/members"
)

// Log is the replicated log. Only Propose and Sync may block; they return when ctx ends.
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

// Room tells whether the server can take more data. Its errors are sent to clients.
type Room interface {
	// CheckMemory returns an error if the memory has no room for more data. It must not block.
	CheckMemory() error
	// CheckDisk returns an error if the disk has no room for a write of size bytes after which a
	// snapshot has snapshotSize bytes.
	CheckDisk(size, snapshotSize int64) error
}

// Unlimited is a [Room] that is never full, for tests.
type Unlimited struct{}

// CheckMemory implements [Room].
func (Unlimited) CheckMemory() error { return nil }

// CheckDisk implements [Room].
func (Unlimited) CheckDisk(_, _ int64) error { return nil }

// Options connect a [Store] to the rest of the server. All fields may be nil.
type Options struct {
	// CheckSyntax returns an error if content does not parse as the type, or as the ending of
	// dataID says if the type does not tell. The error must not quote the content.
	// It may be [ErrUnchecked], or wrap [ErrDoubtful].
	CheckSyntax func(typ, dataID, content string) error
	// SyntaxCost returns what CheckSyntax needs for its arguments.
	SyntaxCost func(typ, dataID, content string) budget.Cost
	// Keys returns the keys of a content, or nil if it has none. KeysCost returns what it needs.
	Keys     func(typ, dataID, content string) catalog.Keys
	KeysCost func(typ, dataID, content string) budget.Cost
	// Fetched is told when a user at an address reads a version for the first time. It may miss or repeat
	// a few, and must not block.
	// If it returns true, the user's next such read is reported again.
	Fetched func(Fetch) (isMissing bool)
	// AnonymousUser is the author of changes without a login. That author has lower limits.
	AnonymousUser string
	// CheckCommand returns an error if a member does not know the command with that name. It must not block.
	CheckCommand func(name string) error
	// AwaitPurge waits until erased contents have left the files of this server, or returns why they have not.
	AwaitPurge func(ctx context.Context) error
	// AutomaticBackups returns the paths of the earlier states that this server has saved in its data directory.
	AutomaticBackups func() []string
	// Unsealed returns the keys that are sealed in one content and not in the next, and whether both have keys. It needs KeysCost.
	Unsealed func(typ, dataID, before, after string) (keys []string, ok bool)
	// Accounts is nil if clients do not log in.
	Accounts Accounts
	// CheckFollowers returns an error if a follower site cannot open sealed values. It must not block.
	CheckFollowers func() error
	// Members and Cluster are nil on a standalone server.
	Members members.Cluster
	Cluster Cluster
	// Now returns the time of new versions. The default is [time.Now].
	Now    func() time.Time
	Logger *slog.Logger
}

// Store serves the configurations of one server. It is safe for concurrent use.
type Store struct {
	*State
	opts Options
	log  Log
	room Room
	seed maphash.Seed

	behind atomic.Bool   // sync has failed and not worked since
	resync chan struct{} // signals that behind was set
	// confirming is true from the end of behind until the next sync has succeeded; see [Store.resumeNotices].
	confirming atomic.Bool
	staging    chan struct{} // held while a write is staged in parts

	anonymousRefusal atomic.Pointer[catalog.Usage] // the totals when a client without a login was last refused

	fetches       fetchFilter // by address and version
	userFetches   fetchFilter // by address, user and version
	refusals      refusals
	recentReads   recentReads
	mirrors       sync.Map // its keys are *Mirror
	reads, writes atomic.Int64
}

// New returns the store for a state. The log must apply its commands to that state.
func New(state *State, log Log, room Room, opts Options) *Store {
	if opts.Now == nil {
		opts.Now = time.Now
	}
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	opts.Logger = opts.Logger.With("component", "configs")
	s := &Store{
		State: state, opts: opts, log: log, room: room, seed: maphash.MakeSeed(),
		resync: make(chan struct{}, 1), staging: make(chan struct{}, 1),
	}
	if opts.Members != nil {
		opts.Members.Handle(callListeners, s.answerReport)
		opts.Members.Handle(callDependents, s.answerDependents)
		opts.Members.Handle(callPurge, s.answerPurge)
	}
	return s
}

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
	wg.Go(func() { s.recentReads.forgetReads(ctx) })
	wg.Go(func() { s.convert(ctx) })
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

// Stats are the numbers of this server.
type Stats struct {
	catalog.Usage
	// Listeners counts connections and long polls. Listens counts their keys. Looping counts the
	// listens that were told of the same difference again and again.
	Listeners, Listens, Looping int
	// ListenQuota is what counts against configs.max-listens: Listens, and more for long names.
	ListenQuota int
	// Reads, Writes, Notices and Refusals count the requests and notices of this server since its
	// start. Notices includes repeated ones.
	Reads, Writes, Notices, Refusals int64
	// Behind is set while this member cannot sync.
	Behind bool
	// LostRollbacks is the same on all members.
	LostRollbacks catalog.LostRollbacks
}

// Stats returns the current numbers.
func (s *Store) Stats() Stats {
	stats := Stats{Usage: s.catalog.Usage(), Reads: s.reads.Load(), Writes: s.writes.Load(), Refusals: s.refusals.total.Load(), Behind: s.behind.Load()}
	stats.LostRollbacks = s.catalog.LostRollbacks()
	t := &s.table
	t.mu.Lock()
	defer t.mu.Unlock()
	stats.Listeners = len(t.listeners)
	stats.Listens = t.listens
	stats.Looping = t.looping
	stats.Notices = t.notices
	stats.ListenQuota = t.quota()
	return stats
}

// IsNew reports whether the store has never had a configuration. It does not sync.
func (s *Store) IsNew() bool { return s.catalog.IsNew() }

// LastID returns the highest ID of a version; see [Store.Owner]. It does not sync.
func (s *Store) LastID() int64 { return s.catalog.LastID() }
