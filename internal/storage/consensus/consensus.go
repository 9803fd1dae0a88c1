package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

var (
	// ErrNoLeader is returned when there is no leader: the log is not ready yet, or no
	// majority of the members is reachable. Nothing was stored.
	ErrNoLeader = errors.New("there is no leader to store persistent changes")
	// ErrUncertain is returned when a proposal was sent and its outcome is not known.
	// It may take effect now, after a restart, or never.
	ErrUncertain = errors.New("it is not known whether the change was stored")
	// ErrClosed is returned when Run has ended or is ending.
	ErrClosed = errors.New("the log of persistent data is closed")

	errStandalone = errors.New("this server is not a member of a cluster")
	// ErrTooLarge is returned for a command larger than [MaxCommand].
	ErrTooLarge = fmt.Errorf("a log command is limited to %d bytes", MaxCommand)
)

// MaxCommand is the maximum size of a command, in bytes. The library recommends less
// than 512 KiB, since an entry is sent to other members in one message.
const MaxCommand = 512 << 10

// maxInFlight limits the proposals that wait for their commit, and so the memory that
// they use while a disk hangs. Further proposals block.
const maxInFlight = 1024

// FSM is the state machine that the log drives. All methods are called by one
// goroutine at a time. They must not call back into the Log.
type FSM interface {
	// Apply executes one committed command and returns the result for the caller of
	// Propose. It must be deterministic: the same command on the same state must give
	// the same state on every member and at every replay. So it must not use clocks,
	// randomness or I/O. If a command is invalid, Apply returns that as a result and
	// does not panic. It must not keep or change cmd.
	//
	// If the result has a method MustStop() error and that returns an error, the
	// member stops with it before it applies another command. This is for commands
	// that this version cannot decode. If it has a method MustPurge() bool and that returns
	// true, the member removes all earlier states and commands from its files; see [Log.AwaitPurge].
	//
	// index never decreases; commands that were stored in one batch have the same
	// index. at is the time at which the command was proposed, in milliseconds on the
	// log's own clock. This clock continues from leader to leader, independent of
	// their wall clocks, and stops while no member is running. at is 0 on a standalone
	// server.
	Apply(cmd []byte, index uint64, at int64) any
	// Snapshot captures the current state. It must return quickly, because Apply waits
	// for it. The returned function writes the captured state. It runs on another
	// goroutine, concurrently with Apply, and is called at most once.
	Snapshot() (write func(io.Writer) error, err error)
	// Restore decodes a state that Snapshot wrote, without changing the current one.
	// The returned function installs it. For a backup, commands may be applied between
	// the two calls, and install may never be called.
	Restore(r io.Reader) (install func(), err error)
}

// Config configures a [Log]. See [DefaultConfig].
type Config struct {
	// Dir is the directory of the log. It is created if it does not exist; its parent
	// must exist and be locked by the caller (see package datadir).
	Dir string
	// ID identifies this member permanently, even if its address changes.
	ID string
	// Cluster connects this member to others; nil for a standalone server.
	Cluster *ClusterConfig
	// SnapshotEvery is the minimum number of entries between two snapshots. Fewer entries suffice if they total 16
	// MiB. In either case, the log since the last snapshot must also be at least as large as that snapshot, so that
	// snapshots never cause more than half of all writes.
	SnapshotEvery uint64
	// Simulated is for tests that run many members in one process and in virtual time.
	// The log is not synced, so it survives a crash of the process but not of the
	// machine, and the journal is small.
	Simulated bool
	// DiskFault, if not nil, is called before each write to the log, for tests. If it returns an
	// error, the write fails with it, and while it blocks, the disk hangs.
	DiskFault func() error
	// OnWrite, if not nil, is called after each write to the disk with the number of
	// entries and the duration, including the sync. It must not block.
	OnWrite func(entries int, took time.Duration)
	// BeforeRestore, if not nil, is called when [Log.Restore] has verified a backup,
	// before the current state is replaced. If it returns an error, the restore is
	// aborted.
	BeforeRestore func(BackupInfo) error
}

// DefaultConfig returns the settings for dir and id. Replaying 8,192 entries
// takes about 30 ms.
func DefaultConfig(dir, id string) Config {
	return Config{Dir: dir, ID: id, SnapshotEvery: 8192}
}

// Validate returns an error that lists everything wrong with the configuration.
func (c Config) Validate() error {
	var faults []error
	if c.Dir == "" {
		faults = append(faults, errors.New("consensus: Dir is empty"))
	}
	if c.ID == "" {
		faults = append(faults, errors.New("consensus: ID is empty"))
	}
	if c.SnapshotEvery == 0 {
		faults = append(faults, errors.New("consensus: SnapshotEvery is 0"))
	}
	if c.Cluster != nil && c.Cluster.Security == nil && c.Cluster.Network == nil {
		faults = append(faults, errors.New("consensus: a cluster needs Security"))
	}
	return errors.Join(faults...)
}

// Log is the durable log of one member. Create it with [New] and start it with
// [Log.Run].
type Log struct {
	cfg    Config
	log    *slog.Logger
	fsm    *raftFSM
	disk   *diskHealth
	ready  chan struct{} // closed when the state is complete, see Ready
	slots  chan struct{} // holds one token for each proposal in flight
	groups groupCommit   // of a standalone server

	inspected atomic.Bool // Run has checked the files

	handlers map[string]peer.Handler // set before Run
	info     atomic.Pointer[json.RawMessage]

	mu       sync.RWMutex   // guards the fields below
	phase    phase          // moves forward only
	node     *node          // set once, when phase becomes serving
	cluster  *cluster       // nil on a standalone server
	inFlight sync.WaitGroup // proposals, backups and restores that have entered
}

// phase is the state of a Log's life cycle.
type phase int

const (
	idle     phase = iota // made by New
	starting              // Run loads the state
	serving               // Ready is closed
	closed                // Run is ending, or has ended
)

// New returns a log that drives fsm. It does no I/O and starts no goroutines.
func New(cfg Config, fsm FSM, logger *slog.Logger) (*Log, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	l := &Log{
		cfg:   cfg,
		log:   logger.With("component", "consensus"),
		fsm:   &raftFSM{fsm: fsm, purge: purgeState{wake: make(chan struct{}, 1)}},
		disk:  newDiskHealth(),
		ready: make(chan struct{}),
		slots: make(chan struct{}, maxInFlight),
	}
	l.groups = groupCommit{commit: l.commitGroup, goroutine: &l.inFlight, stopped: make(chan struct{})}
	return l, nil
}

// Ready returns a channel that is closed when the state machine holds all acknowledged
// changes and the log accepts proposals. On a standalone server whose disk fails, it
// is closed as well: proposals return the disk's error until the disk has recovered.
// If Run fails earlier, the channel is never closed.
func (l *Log) Ready() <-chan struct{} { return l.ready }

// Health returns nil if the disk accepts writes. Otherwise it returns the error of the
// last write, or an error that says how long the current write has been hanging. Reads
// of the state machine are not affected.
func (l *Log) Health() error { return l.disk.get() }

// Run loads the newest snapshot and the entries after it into the state machine and
// accepts proposals until ctx ends. Then it waits for the proposals in progress and
// closes the files. It returns nil after an orderly shutdown, and an error written for
// operators if the directory cannot be used. A second call returns [ErrClosed].
func (l *Log) Run(ctx context.Context) error {
	if !l.advance(idle, starting, nil) {
		return ErrClosed
	}
	defer l.close()
	logging, stopLogging := context.WithCancel(ctx)
	var background sync.WaitGroup
	background.Go(func() { l.logSlowStart(logging) })
	defer background.Wait()
	defer stopLogging()
	if l.cfg.Cluster != nil {
		return l.runCluster(ctx)
	}
	if err := checkStandalone(l.cfg.Dir); err != nil {
		return err
	}
	found, err := inspect(l.cfg.Dir)
	if err != nil {
		return err
	}
	l.inspected.Store(true)
	n, err := openNode(l.cfg, found, l.fsm, l.disk, l.log, nil)
	if err != nil {
		return err
	}
	defer close(l.groups.stopped)
	if err = l.serve(ctx, n); ctx.Err() != nil {
		err = nil // a shutdown during the start is not an error
	}
	return errors.Join(err, n.close())
}

// serve loads the remaining entries, accepts proposals until ctx ends and waits for
// those in progress.
func (l *Log) serve(ctx context.Context, n *node) error {
	compacting, stop := context.WithCancel(ctx)
	var background sync.WaitGroup
	background.Go(func() { n.compact(compacting, l.cfg.SnapshotEvery, l.log) })
	background.Go(func() { l.keepPurging(compacting, n) })
	defer background.Wait()
	defer stop()
	if n.sole {
		if err := errors.Join(n.replay(l.fsm, n.raft.LastIndex()), n.campaign()); err != nil {
			return err
		}
	}
	refused := n.awaitLeadership(ctx, !n.sole)
	if ctx.Err() != nil || !l.advance(starting, serving, n) {
		return ctx.Err()
	}
	if refused != nil {
		l.log.Error("the disk does not accept writes; until it recovers, persistent data can be read but not changed", "err", refused)
	}
	close(l.ready)
	if refused != nil && n.awaitLeadership(ctx, true) == nil {
		l.log.Info("the disk accepts writes again; persistent data can be changed")
	}
	<-ctx.Done()
	l.close()
	l.drain()
	return nil
}

// advance changes the phase to the given one if it is from, and reports whether it
// was.
func (l *Log) advance(from, to phase, n *node) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phase != from {
		return false
	}
	l.phase = to
	l.node = n
	return true
}

// close makes all further calls return [ErrClosed].
func (l *Log) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.phase = closed
}

// drainTime is how long Run waits for the calls in progress when it ends. A commit
// takes milliseconds; only a hanging disk or a blocked reader of a backup takes
// longer.
const drainTime = 5 * time.Second

// drain waits until the calls in progress have returned, for at most drainTime.
func (l *Log) drain() {
	done := make(chan struct{})
	go func() { // ends with the last call; they end when the library shuts down
		l.inFlight.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(drainTime):
		l.log.Warn("closing with unfinished proposals", "after", drainTime)
	}
}

// enter returns the node for one call. The caller must call leave when it is done.
func (l *Log) enter() (n *node, leave func(), err error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	switch l.phase {
	case serving:
		l.inFlight.Add(1)
		return l.node, l.inFlight.Done, nil
	case closed:
		return nil, nil, ErrClosed
	default:
		return nil, nil, ErrNoLeader
	}
}
