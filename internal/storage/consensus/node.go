package consensus

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
)

const (
	// heartbeat is the library's heartbeat timeout, not the interval between heartbeats: a follower waits this long
	// for a message from the leader before it starts an election. It is also the pause before a standalone server
	// retries after its disk failed.
	heartbeat = time.Second
	// leaderLease is how long a leader remains leader without contact to a majority. It is shorter
	// than heartbeat, so that there are never two leaders for long, but not much: on a busy
	// machine, members answer late.
	leaderLease = 900 * time.Millisecond
	// maxBatch is the maximum number of entries in one write to the disk.
	maxBatch = 256
	// maxClusterBatch is the same limit for a cluster, whose entries hold many
	// commands.
	maxClusterBatch = 64
	// commitTimeout is how much later than the leader a member may learn that an entry is
	// committed if it missed the notice, see [notices].
	commitTimeout = 100 * time.Millisecond
	// snapshotCheck is how often the log checks whether a snapshot is due.
	snapshotCheck = time.Second
	// keptSnapshots is the number of snapshots to keep. If the newest is damaged, the
	// older one and the entries after it replace it.
	keptSnapshots = 2
	// lookEvery is how often the disk's state is checked during a start.
	lookEvery = 50 * time.Millisecond
	// shutdownTime is the maximum time to wait for the library to stop. It stops in
	// milliseconds unless the disk hangs.
	shutdownTime = 10 * time.Second
)

// node holds the running library and its open files.
type node struct {
	raft  *raft.Raft
	fsm   *raftFSM
	logs  *logStore
	snaps *snapshotStore
	disk  *diskHealth
	mute  func() // ends the logging of the library
	// disconnect closes the connections of other members; nil on a standalone server.
	disconnect func() error
	sole       bool // this member is the only voter
	// stagger lengthens the interval between snapshots by up to 50%; see [staggerOf].
	stagger float64
	// refused is set when [Log.CheckRoom] has refused a command. It is cleared when that triggers a snapshot.
	refused atomic.Bool
	diskUse atomic.Pointer[diskUse] // see [node.recentDiskUse]

	// commits stores which entries are committed; nil on a standalone server.
	commits *logfile.CommitFile
	// listed is set if the configuration in the log included this server at the start.
	listed bool

	committed uint64       // index up to which the log on the disk is known to be committed
	mark      func() error // records the first start, so that a later loss of the log is detected
}

// openNode opens the files, which [inspect] has checked, and starts the library.
// connect returns the transport of a cluster; it is nil on a standalone server.
func openNode(cfg Config, found findings, fsm *raftFSM, disk *diskHealth, logger *slog.Logger, connect func(hclog.Logger) raft.Transport) (_ *node, err error) {
	if err := datadir.MakeDir(cfg.Dir); err != nil {
		return nil, err
	}
	if err := found.setAside(cfg, logger); err != nil {
		return nil, err
	}
	hlog, mute := newHCLog(logger)
	n := &node{fsm: fsm, disk: disk, mute: mute}
	if n.snaps, err = openSnapshots(cfg.Dir, hlog); err != nil {
		return nil, err
	}
	if err := fsm.purge.load(cfg.Dir, found.newest.index); err != nil {
		return nil, err
	}
	n.snaps.damage = &disk.damage
	n.snaps.prepare = n.beforeSnapshot
	fsm.snaps = n.snaps
	if last := n.snaps.last.Load(); last != nil && last.size >= largeSnapshot {
		logger.Info("loading the snapshot", "bytes", last.size)
	}
	var applied *atomic.Uint64
	if connect != nil {
		applied = &fsm.applied
	}
	if n.logs, err = openLogStore(cfg, disk, applied); err != nil {
		return nil, err
	}
	fsm.logs = n.logs
	n.logs.strays = &n.snaps.strays
	n.logs.compactionLimit = n.snaps.older
	n.logs.committed = found.log.Committed
	if connect == nil {
		n.logs.compactionLimit = func() (uint64, error) { return n.standaloneCompactionLimit(2 * cfg.SnapshotEvery) }
	} else {
		n.stagger = staggerOf(cfg.ID)
	}
	n.logs.compactionLimit = n.compactionLimitWithinSpace(n.logs.compactionLimit)
	n.logs.isNew = found.newest.index == 0
	n.logs.recent.Store(&found.log.Recent)
	n.logs.bytes.Store(int64(found.log.Recent.Bytes))
	n.committed = found.log.Committed
	if connect == nil {
		err = n.startStandalone(cfg, fsm, hlog)
	} else {
		err = n.startMember(cfg, fsm, hlog, connect(hlog))
	}
	if err != nil {
		return nil, errors.Join(err, n.closeFiles())
	}
	n.mark = func() error { return found.mark(cfg, logger) }
	if n.listed {
		err = n.mark()
	}
	if err != nil {
		return nil, errors.Join(err, n.close())
	}
	return n, nil
}

// startStandalone starts the library for a standalone server, after giving a new
// directory its configuration of one voter.
func (n *node) startStandalone(cfg Config, fsm *raftFSM, hlog hclog.Logger) error {
	_, transport := raft.NewInmemTransport(raft.ServerAddress(cfg.ID))
	if err := n.bootstrap(cfg, raftConfig(cfg, hlog), transport); err != nil {
		return err
	}
	return n.start(cfg, fsm, hlog, transport)
}

// startMember starts the library for a member of a cluster.
func (n *node) startMember(cfg Config, fsm *raftFSM, hlog hclog.Logger, transport raft.Transport) (err error) {
	defer func() {
		if closer, ok := transport.(raft.WithClose); ok && err != nil { // otherwise the library closes it
			err = errors.Join(err, closer.Close())
		}
	}()
	if n.commits, err = logfile.OpenCommitFile(cfg.Dir); err != nil {
		return err
	}
	fsm.commits = n.commits
	return n.start(cfg, fsm, hlog, transport)
}

// start starts the library, which restores the state machine from the newest
// snapshot.
func (n *node) start(cfg Config, fsm *raftFSM, hlog hclog.Logger, transport raft.Transport) error {
	var err error
	if n.raft, err = raft.NewRaft(raftConfig(cfg, hlog), fsm, n.logs, n.logs, n.snaps, transport); err != nil {
		return fmt.Errorf("load %s: %w", cfg.Dir, errors.Join(fsm.restoreErr, err))
	}
	n.logs.serving.Store(true)
	if err := n.checkConfiguration(cfg); err != nil {
		return errors.Join(err, n.raft.Shutdown().Error())
	}
	return nil
}

func raftConfig(cfg Config, hlog hclog.Logger) *raft.Config {
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(cfg.ID)
	conf.Logger = hlog
	conf.HeartbeatTimeout = heartbeat
	conf.ElectionTimeout = heartbeat
	conf.LeaderLeaseTimeout = leaderLease
	conf.MaxAppendEntries = maxBatch
	// Without this buffer, the library would start a write for the first entry of a group.
	conf.BatchApplyCh = cfg.Cluster == nil
	// Turn off the library's snapshots, which consider only the number of entries. [node.compact] takes them.
	conf.SnapshotInterval = 1 << 60
	if cfg.Cluster != nil {
		conf.CommitTimeout = commitTimeout
		conf.MaxAppendEntries = maxClusterBatch
	}
	// [logStore.DeleteRange] keeps more entries, so that the older snapshot can replace a damaged newest one.
	conf.TrailingLogs = 1
	conf.NoLegacyTelemetry = true
	return conf
}

// bootstrap makes this member the one voter of a new directory.
func (n *node) bootstrap(cfg Config, conf *raft.Config, transport raft.Transport) error {
	servers := raft.Configuration{Servers: []raft.Server{{
		Suffrage: raft.Voter,
		ID:       raft.ServerID(cfg.ID),
		Address:  raft.ServerAddress(cfg.ID),
	}}}
	err := raft.BootstrapCluster(conf, n.logs, n.logs, n.snaps, transport, servers)
	if errors.Is(err, raft.ErrCantBootstrap) {
		return nil // not new
	}
	return datadir.Explain("create", cfg.Dir, err)
}

// checkConfiguration checks that this member may use the log, and sets n.sole.
func (n *node) checkConfiguration(cfg Config) error {
	future := n.raft.GetConfiguration()
	if err := future.Error(); err != nil {
		return err
	}
	var voters []raft.ServerID
	for _, s := range future.Configuration().Servers {
		n.listed = n.listed || s.ID == raft.ServerID(cfg.ID)
		if s.Suffrage == raft.Voter {
			voters = append(voters, s.ID)
		}
	}
	if !n.listed && len(voters) > 0 && !isOwnMemberLog(cfg) {
		return fmt.Errorf("%s belongs to the member %v, not to %s: the data directory's %s was lost or replaced",
			cfg.Dir, voters, cfg.ID, "format.json")
	}
	n.sole = len(voters) == 1 && voters[0] == raft.ServerID(cfg.ID)
	if !n.sole && cfg.Cluster == nil {
		return fmt.Errorf("%s belongs to a cluster of %d voters and cannot be used stand-alone", cfg.Dir, len(voters))
	}
	return nil
}

// isOwnMemberLog reports whether the log belongs to this server although its configuration does not include the
// server. That happens in two cases. A new member receives the entry that adds it last, and may be stopped before.
// A removed member may start too, and learns of its removal from the others.
func isOwnMemberLog(cfg Config) bool {
	self, _, err := readIdentity(cfg.Dir)
	if err != nil || cfg.Cluster == nil || self.Cluster == "" {
		return false
	}
	begun, _, err := readMark(cfg.Dir)
	return err == nil && (!begun || markedID(cfg.Dir) == cfg.ID)
}

// replay applies the entries after the newest snapshot up to last, which must be
// committed. The library would apply them only when there is a leader. So without
// replay, a server with a full disk or without a majority could not serve the data
// that it has.
func (n *node) replay(fsm *raftFSM, last uint64) error {
	fsm.replaying.Store(true)
	defer fsm.replaying.Store(false)
	for index := n.raft.AppliedIndex() + 1; index <= last; index++ {
		var entry raft.Log
		if err := n.logs.GetLog(index, &entry); err != nil {
			return fmt.Errorf("read entry %d of %s: %w", index, n.logs.path, err)
		}
		if entry.Type == raft.LogCommand {
			if err := fsm.replay(&entry); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitLeadership blocks until this member is the leader and the library has applied every entry
// of the log, and then returns nil. It returns the error of ctx when that ends. If
// patient is false, it also returns when a write to the disk fails, with that error.
func (n *node) awaitLeadership(ctx context.Context, patient bool) error {
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	var applied <-chan error
	for {
		select {
		case <-ctx.Done():
			awaitBarrier(applied)
			return ctx.Err()
		case leads := <-n.raft.LeaderCh():
			if leads {
				applied = n.barrier()
			}
		case err := <-applied:
			if err == nil {
				n.logs.recent.Store(nil)
				return nil
			}
			applied = nil // until it leads again
		case <-look.C:
			if err := n.disk.get(); err != nil && !patient {
				return err
			}
		}
	}
}

// barrier returns a channel that receives nil when all current entries are applied, or
// an error when this member is no longer the leader. While the disk hangs, it receives
// nothing.
func (n *node) barrier() <-chan error {
	done := make(chan error, 1)
	go func() { done <- n.raft.Barrier(0).Error() }() // ends with the library
	return done
}

// awaitBarrier waits briefly on a channel from [node.barrier], which may be nil. It lets the barrier finish before
// a shutdown, because the library then leaves its queued entries unanswered.
func awaitBarrier(result <-chan error) {
	if result == nil {
		return
	}
	select {
	case <-result: //nolint:errcheck,nolintlint // only the end of the wait matters
	case <-time.After(heartbeat):
	}
}

// campaign makes a voter without a leader start its election at once instead of after the
// heartbeat timeout. The library has no call for this, but it checks its timer
// immediately when the timeout is reduced. Raising it again has no such effect.
func (n *node) campaign() error {
	conf := n.raft.ReloadableConfig()
	conf.HeartbeatTimeout = heartbeat - time.Millisecond
	if err := n.raft.ReloadConfig(conf); err != nil {
		return err
	}
	conf.HeartbeatTimeout = heartbeat
	return n.raft.ReloadConfig(conf)
}

// close stops the library and closes the files.
func (n *node) close() error {
	defer n.mute()
	future := n.raft.Shutdown()
	if n.disconnect != nil {
		_ = n.disconnect() // the owner of the connections closes them again and reports errors
	}
	n.disk.stop() // last: see logStore.persist
	done := make(chan error, 1)
	go func() { done <- errors.Join(future.Error(), n.closeFiles()) }() // ends with the library and the disk
	select {
	case err := <-done:
		return err
	case <-time.After(shutdownTime):
		return fmt.Errorf("the disk of %s did not answer for %v; closing without waiting for it", filepath.Dir(n.logs.path), shutdownTime)
	}
}

// closeFiles closes the files of the log. The library must not run.
func (n *node) closeFiles() error {
	err := n.logs.close()
	if n.commits != nil {
		err = errors.Join(err, n.commits.Close())
	}
	return err
}

// snapshot takes a snapshot, and begins to count the bytes for the next one.
func (n *node) snapshot() error {
	bytes := n.logs.bytes.Load()
	if err := n.raft.Snapshot().Error(); err != nil {
		return err
	}
	n.logs.bytes.Add(-min(bytes, n.logs.bytes.Load()))
	return nil
}

// compact takes a snapshot each time one is due, until ctx ends.
func (n *node) compact(ctx context.Context, every uint64, logger *slog.Logger) {
	ticker := time.NewTicker(snapshotCheck)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if !n.snapshotDue(every) || n.fsm.ahead.Load() {
			continue
		}
		if err := n.snapshot(); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) && ctx.Err() == nil {
			logger.Debug("no snapshot", "err", err) // the library has logged it
		}
	}
}

// snapshotBytes is the size of the commands in the log after which a snapshot is
// due, whatever the number of entries. Replaying them takes about a second.
const snapshotBytes = 16 << 20

// standaloneCompactionLimit returns the index up to which a standalone server deletes entries after a snapshot. It
// keeps the last keep entries. If the log has grown by snapshotBytes or more, it keeps none that the older snapshot
// covers.
func (n *node) standaloneCompactionLimit(keep uint64) (uint64, error) {
	last, err := n.logs.LastIndex()
	covered := last - min(last, keep)
	if err != nil || n.logs.bytes.Load() < snapshotBytes {
		return covered, err
	}
	older, err := n.snaps.older()
	return max(covered, older), err
}

// snapshotDue reports whether the log since the last snapshot is long enough and at least as
// large as that snapshot, or whether the disk needs a snapshot.
func (n *node) snapshotDue(every uint64) bool {
	var last snapshotInfo
	if info := n.snaps.last.Load(); info != nil {
		last = *info
	}
	entries := float64(n.raft.AppliedIndex()-last.index) / (1 + n.stagger)
	bytes := float64(n.logs.bytes.Load()) / (1 + n.stagger)
	long := entries >= float64(every) || bytes >= snapshotBytes
	return long && bytes >= float64(last.size) || n.spaceNeedsSnapshot(last)
}

// staggerOf returns a number from 0 to 0.5 for a member. Members take snapshots at different
// times, so that a majority is always free to commit quickly.
func staggerOf(id string) float64 {
	return float64(crc32.ChecksumIEEE([]byte(id))) / math.MaxUint32 / 2
}
