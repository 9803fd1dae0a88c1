package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// proposeTimeout limits the wait for a commit to the disk, which usually takes
// milliseconds.
const proposeTimeout = 10 * time.Second

// clusterTimeWait is how long a persistent change waits on a member that has had no leader since its
// start. If there is a leader by then, the change waits up to about proposeTimeout for the member to
// get the cluster's time.
const clusterTimeWait = 3 * time.Second

// durableLog sends commands through the durable log. It implements naming.Log and
// ops.Durable.
type durableLog struct {
	log      *consensus.Log
	store    *registry.Store
	dir      *datadir.Dir
	slog     *slog.Logger
	timeSync *cluster.TimeSync // nil on a standalone server

	restoring sync.Mutex // held during a restore
	replaced  string     // file with the state that the restore replaces; guarded by restoring
}

// Propose implements naming.Log.
func (d *durableLog) Propose(ctx context.Context, c registry.Command) (registry.Result, error) {
	if err := d.writable(); err != nil {
		return registry.Result{}, err
	}
	if err := d.limitTime(ctx, c); err != nil {
		return registry.Result{}, err
	}
	data, err := registry.EncodeCommand(c)
	if err != nil {
		return registry.Result{}, err
	}
	return d.propose(ctx, data)
}

// limitTime sets the time of a command back to that of the cluster; see [durableLog.ProposeAll].
func (d *durableLog) limitTime(ctx context.Context, c registry.Command) error {
	if d.timeSync == nil {
		return nil
	}
	for limit := time.Now().Add(proposeTimeout); ; {
		attempt, cancel := context.WithTimeout(ctx, clusterTimeWait)
		now, err := d.timeSync.Await(attempt)
		cancel()
		switch {
		case err == nil:
			registry.LimitTime(c, now)
			return nil
		case errors.Is(ctx.Err(), context.Canceled):
			return ctx.Err()
		case ctx.Err() != nil || !d.HasLeader() || time.Now().After(limit):
			return d.unavailable(consensus.ErrNoLeader)
		}
	}
}

// propose sends an encoded command and returns the result of applying it.
func (d *durableLog) propose(ctx context.Context, data []byte) (registry.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	answer, err := d.log.Propose(ctx, data)
	if err != nil {
		return registry.Result{}, d.unavailable(err)
	}
	applied, ok := answer.(naming.Applied)
	if !ok {
		return registry.Result{}, fmt.Errorf("the durable log answered a %T", answer)
	}
	return applied.Result, applied.Err
}

// unavailable converts the error of a failed proposal to an answer for the client, and logs
// the original error.
func (d *durableLog) unavailable(err error) error {
	var disk *datadir.DiskError
	var unknown *consensus.UnknownCommandError
	var why string
	switch {
	case errors.As(err, &unknown):
		why = unknown.Error()
	case errors.As(err, &disk):
		why = "the server's disk cannot be written"
	case errors.Is(err, consensus.ErrNoLeader) && len(d.log.Members()) > 0:
		why = "the cluster has no leader, because most of its voters do not answer"
	case errors.Is(err, consensus.ErrNoLeader):
		why = "the server is not ready to store it, try again"
	case errors.Is(err, consensus.ErrClosed):
		why = "the server is stopping"
	case errors.Is(err, consensus.ErrUncertain), errors.Is(err, context.DeadlineExceeded):
		why = "storing it took too long; it may still take effect"
	default:
		return err
	}
	d.slog.Error("a durable change was not stored", "err", err)
	return command.Refuse(command.Unavailable, "", "", "persistent data cannot be changed now: %s", why)
}

// Backup writes a checked copy of the durable state.
func (d *durableLog) Backup(w io.Writer) (opsv1.BackupInfo, error) {
	info, err := d.log.Backup(w)
	return wireBackup(info), err
}

// writable refuses changes while the data directory is read-only.
func (d *durableLog) writable() error {
	if d.dir.ReadOnly() == nil {
		return nil
	}
	return command.Refuse(command.Unavailable, "", "",
		"persistent data cannot be changed now: the server's data directory is read-only")
}

func wireBackup(i consensus.BackupInfo) opsv1.BackupInfo {
	return opsv1.BackupInfo{Index: i.Index, ID: i.ID, Time: i.Time.UnixMilli()}
}

// Export writes the durable state, one JSON object a line.
func (d *durableLog) Export(w io.Writer) error { return d.store.Durable()(w) }
