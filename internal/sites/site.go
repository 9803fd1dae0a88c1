package sites

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Log is the replicated log. Only Propose and Sync may block; they return when ctx ends.
type Log interface {
	// Propose stores a command, waits until it is applied, and returns Value and Err of its
	// [command.Result]. If it cannot be stored, the error has the code Unavailable.
	Propose(ctx context.Context, data []byte) (any, error)
	// Sync waits until this member has applied every command that was acknowledged before the call.
	Sync(ctx context.Context) error
	// IsLeader reports whether this server is standalone or the leader of its cluster.
	IsLeader() bool
	// CheckCommand returns an error if a member cannot apply the command with that name.
	CheckCommand(name string) error
	// ClusterID identifies the cluster, or the standalone server.
	ClusterID() string
}

// Deps connect a [Site] to the rest of the server.
type Deps struct {
	State   *State
	Log     Log
	Configs *configs.Store
	Client  *Client
	// Members is nil on a standalone server.
	Members members.Cluster
	// Fallback returns the state of the fallback sites. It may be nil.
	Fallback func() []opsv1.FallbackSite
	// Verdicts returns the verdicts on the versions that have lost clients. It does no I/O, and may be nil.
	Verdicts func() []opsv1.VersionVerdict
	// DescribeAccess says what a promotion means for clients without a login. It may be nil.
	DescribeAccess func() []string
	// InheritGeneration gets the generation of the primary before a copy is stored. It may be nil.
	InheritGeneration func(context.Context, registry.Generation) error
	// Now returns the time of the cluster.
	Now    func() time.Time
	Logger *slog.Logger
}

// Site is the part that one server has in the links between sites.
type Site struct {
	deps Deps
	log  *slog.Logger

	started   time.Time
	failing   failingCache
	newRolls  func() Rolls   // see [Site.TakeRollCalls]; it may be nil
	rollCalls sync.WaitGroup // of [puller.callRoll]
	comparing chan struct{}  // has an element while an operator's request reads all data of the primary

	mu       sync.Mutex
	link     link      // the leader's view of the primary
	heard    report    // the requests of other sites to this member
	merged   report    // the leader's last view of the requests to all members
	watching time.Time // since when the leader has watched the other sites; zero on other members

	revisions primaryRevisions
}

// New returns the site of a server. It does no I/O.
func New(deps Deps) *Site {
	s := &Site{
		deps: deps, log: deps.Logger.With("component", "sites"),
		started: deps.Now(), comparing: make(chan struct{}, 1),
	}
	if deps.Members != nil {
		deps.Members.Handle(callSites, s.answerReport)
	}
	return s
}

// Name returns the name of the site.
func (s *Site) Name() string { return s.settings().Name }

func (s *Site) settings() Settings { return s.deps.State.settings() }

func (s *Site) record() *record { return s.deps.State.record.Load() }

// syncTimeout covers an election.
const syncTimeout = 3 * time.Second

// currentRecord returns the record after this member has applied all acknowledged commands.
func (s *Site) currentRecord(ctx context.Context) (*record, error) {
	if s.deps.Members != nil {
		ctx, cancel := context.WithTimeout(ctx, syncTimeout)
		defer cancel()
		if err := s.deps.Log.Sync(ctx); err != nil {
			return nil, command.Refuse(command.Unavailable, "", "", "this member of site %s cannot confirm that its data is current; try again or ask another member", s.Name())
		}
	}
	return s.record(), nil
}

// commit replaces the record before with next, and applies data, which may be nil. The error is
// errOvertaken if the record is no longer before.
func (s *Site) commit(ctx context.Context, before *record, next record, data *bundle) error {
	next.Stamp = rand.Text()
	c := &change{IfStamp: before.Stamp, Next: &next, Limits: s.deps.Configs.CopyLimits()}
	var payload []byte
	switch {
	case data == nil || len(data.parts) == 0:
	case len(data.parts) == 1:
		payload = data.parts[0]
	default:
		c.Upload = rand.Text()
		c.Parts = len(data.parts)
		for i := range data.parts {
			if err := s.propose(ctx, &part{Upload: c.Upload, Index: i}, data.parts[i]); err != nil {
				return err
			}
			data.parts[i] = nil // the state has it now
		}
	}
	c.At = s.deps.Now().UnixMilli()
	c.SetBack = true
	c.KeepOwn = data != nil && data.keepOwn
	if data != nil && (data.converted || data.keys > 0 && s.deps.Configs.IsUpgraded()) {
		return s.propose(ctx, (*convertingChange)(c), payload)
	}
	return s.propose(ctx, c, payload)
}

func (s *Site) propose(ctx context.Context, cmd any, payload []byte) error {
	data, err := encode(cmd, payload)
	if err != nil {
		return err
	}
	_, err = s.deps.Log.Propose(ctx, data)
	return err
}

// maxAttempts limits how often [Site.update] repeats a change that another one has overtaken.
const maxAttempts = 10

// update changes the record. edit gets a copy of the current record, and
// returns false to leave it as it is. It must not modify slices and maps in place.
func (s *Site) update(ctx context.Context, edit func(next *record) (changed bool, data *bundle, err error)) error {
	for range maxAttempts {
		before, err := s.currentRecord(ctx)
		if err != nil {
			return err
		}
		next := *before
		changed, data, err := edit(&next)
		if err != nil || !changed {
			return err
		}
		if err := s.commit(ctx, before, next, data); !errors.Is(err, errOvertaken) {
			return err
		}
	}
	return command.Refuse(command.Unavailable, "", "", "site %s is being changed by another request at the same time; try again", s.Name())
}

func invalid(format string, args ...any) error {
	return command.Refuse(command.InvalidArgument, "", "", format, args...)
}
