package state

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// ProposeTimeout limits the wait for a commit, which usually takes milliseconds.
const ProposeTimeout = 10 * time.Second

// Config configures a [Log].
type Config struct {
	// Consensus configures the Raft log. [New] sets its BeforeRestore and its commands.
	Consensus consensus.Config
	Domains   Table
	// Dir gets a backup of the state that a restore replaces.
	Dir *datadir.Dir
	// ReadOnly reports whether durable changes must be refused.
	ReadOnly func() bool
}

// Log is the log of all domains. It is safe for concurrent use.
type Log struct {
	*consensus.Log
	cfg    Config
	logger *slog.Logger

	refusedGrowth atomic.Pointer[refusedGrowth]

	restoring sync.Mutex // held during a restore
	restored  Restored   // the result of that restore so far; guarded by restoring
	// keepReplaced says whether that restore saves the former state; guarded by restoring.
	keepReplaced bool
	// paused resumes the domains that the restore has paused; guarded by restoring.
	paused []func()
	// onRestore is nil unless [Log.OnRestore] was called.
	onRestore func(backup, saved consensus.BackupInfo)
}

// New returns a log that applies its commands to cfg.Domains. It does no I/O.
func New(cfg Config, logger *slog.Logger) (*Log, error) {
	l := &Log{cfg: cfg, logger: logger.With("component", "state")}
	cfg.Consensus.BeforeRestore = l.beforeRestore
	if cfg.Consensus.Cluster != nil {
		cluster := *cfg.Consensus.Cluster
		cluster.Commands = cfg.Domains.commands()
		cfg.Consensus.Cluster = &cluster
	}
	var err error
	l.Log, err = consensus.New(cfg.Consensus, notingTable{cfg.Domains, l}, logger)
	return l, err
}

// IsClustered reports whether the server is a member of a cluster.
func (l *Log) IsClustered() bool { return l.cfg.Consensus.Cluster != nil }

// IsLeader reports whether this server decides for all: it is standalone, or the leader of its
// cluster.
func (l *Log) IsLeader() bool { return !l.IsClustered() || l.Log.IsLeader() }

// HasLeader reports whether this server is standalone or has contact with a leader.
func (l *Log) HasLeader() bool { return !l.IsClustered() || l.Leader() != "" }

// Propose stores an encoded command, waits until it is applied, and returns Value and Err of its
// [command.Result]. If the command cannot be stored, the error has the code
// [command.Unavailable]. If ctx ends first, the command may still take effect. Propose takes
// ownership of data.
func (l *Log) Propose(ctx context.Context, data []byte) (any, error) {
	return l.propose(ctx, data, l.Log.Propose)
}

// ProposeInTerm is [Log.Propose] for a decision that this member made as the leader of a term. It is never forwarded to a successor.
func (l *Log) ProposeInTerm(ctx context.Context, term uint64, data []byte) (any, error) {
	return l.propose(ctx, data, func(ctx context.Context, data []byte) (any, error) {
		p := l.Log.ProposeAsLeader(ctx, term, data)[0]
		return p.Result, p.Err
	})
}

func (l *Log) propose(ctx context.Context, data []byte, send func(context.Context, []byte) (any, error)) (any, error) {
	if err := l.checkWritable(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, ProposeTimeout)
	defer cancel()
	answer, err := send(ctx, data)
	if err != nil {
		return nil, l.Unavailable(err)
	}
	result := answer.(command.Result) // Table.Apply returns no other type
	return result.Value, result.Err
}

// ProposeAll proposes commands of a member of a cluster, which are applied in order. It is for
// callers that propose a command again while its result is pending.
func (l *Log) ProposeAll(ctx context.Context, commands ...[]byte) []command.Result {
	return l.results(l.Log.ProposeAll(ctx, commands...))
}

// ProposeAsLeader is [Log.ProposeAll] for decisions that this member made as the leader of a
// term. They are never forwarded to a successor.
func (l *Log) ProposeAsLeader(ctx context.Context, term uint64, commands ...[]byte) []command.Result {
	return l.results(l.Log.ProposeAsLeader(ctx, term, commands...))
}

func (l *Log) results(proposed []consensus.Proposed) []command.Result {
	results := make([]command.Result, len(proposed))
	for i, p := range proposed {
		if result, ok := p.Result.(command.Result); ok && p.Err == nil {
			results[i] = result
		} else if unknown, ok := errors.AsType[*consensus.UnknownCommandError](p.Err); ok {
			results[i].Err = l.Unavailable(unknown)
		} else {
			results[i].Pending = true
		}
		if p.IsOpen() {
			results[i].Future = &future{l, p}
		}
	}
	return results
}

type future struct {
	log      *Log
	proposed consensus.Proposed
}

// Poll implements [command.Future].
func (f *future) Poll() command.Result {
	now := f.proposed.Poll()
	if now.IsOpen() {
		return command.Result{Pending: true, Future: f}
	}
	return f.log.results([]consensus.Proposed{now})[0]
}

// Unavailable converts an error of package consensus to an error for the client, and logs
// the original. It returns other errors unchanged.
func (l *Log) Unavailable(err error) error {
	var unknown *consensus.UnknownCommandError
	var why phrase.Phrase
	switch {
	case errors.Is(err, consensus.ErrUncertain):
		l.logger.Error("a change to persistent data was not confirmed, and may still take effect", "err", err)
		refusal := command.Refusal(command.Unavailable, "", "",
			phrase.New("outcome-unknown", "the outcome of the change is unknown: it was not confirmed in time, and may still take effect",
				"变更没有及时得到确认，结果未知，仍有可能生效。"))
		refusal.Uncertain = true
		return refusal
	case errors.As(err, &unknown):
		l.logger.Warn("a change was refused, because a member's version does not support it", "err", unknown)
		return command.Refusal(command.Unavailable, "", "",
			phrase.New("member-lacks-command", "member %s at %{address}s runs a version that does not know the command %q; upgrade or remove that member first",
				"节点 {address} 的版本不支持此变更，请先升级或移除该节点。", unknown.Member.ID, unknown.Member.Address, unknown.Command))
	case ownFault(err) != "":
		why = phrase.Plain(ownFault(err))
	case errors.Is(err, consensus.ErrNoLeader) && l.IsClustered():
		why = phrase.New("no-leader", "the cluster has no leader, because most of its voting members do not answer",
			"集群当前没有 Leader，请稍后重试。")
	case errors.Is(err, consensus.ErrNoLeader):
		why = phrase.New("busy", "the server is not ready to store the change, try again", "服务端繁忙或正在停止，请稍后重试。")
	case errors.Is(err, consensus.ErrClosed):
		why = phrase.New("busy", "the server is stopping", "服务端繁忙或正在停止，请稍后重试。")
	case errors.Is(err, context.DeadlineExceeded):
		why = phrase.New("busy", "the server is too busy, try again", "服务端繁忙或正在停止，请稍后重试。")
	default:
		return err
	}
	l.logger.Error("cannot store a change to persistent data", "err", err)
	return refuse(why)
}

// ownFault describes an error for clients if its cause is in this server; otherwise it returns "".
func ownFault(err error) string {
	var disk *datadir.DiskError
	switch {
	case errors.As(err, &disk):
		return "the server's disk cannot be written"
	case errors.Is(err, consensus.ErrDiskHangs):
		return "the server's disk does not answer"
	case errors.Is(err, consensus.ErrStalled):
		return "the server is not keeping up with replication"
	}
	return ""
}

// WhyBehind tells clients why this member cannot confirm that it has all changes.
func (l *Log) WhyBehind() string {
	if fault := ownFault(l.Stalled()); fault != "" {
		return fault
	}
	if !l.HasLeader() {
		return "this member has no contact with a leader"
	}
	return "this member could not confirm in time that its data is current"
}

func (l *Log) checkWritable() error {
	switch {
	case !l.cfg.ReadOnly():
		return nil
	case datadir.IsFull(l.cfg.Dir.ReadOnly()):
		return refuse(phrase.New("disk-full-at-start", "the server's disk was full at its start; restart the server once there is room",
			"服务端启动时磁盘已满，请在腾出空间后重启服务端。"))
	}
	return refuse(phrase.New("data-read-only", "the server's data directory is read-only", "服务端的数据目录是只读的。"))
}

func refuse(why phrase.Phrase) error {
	return command.Refusal(command.Unavailable, "", "", phrase.New("cannot-store", "persistent data cannot be changed now: %{cause}s",
		"现在无法修改持久化数据：{cause}", why))
}
