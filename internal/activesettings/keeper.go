package activesettings

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/backoff"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/members"
)

const (
	// callSettings is the path of the call that asks a member for its own values.
	callSettings = "settings"
	// askEvery is the time between two rounds of the leader.
	askEvery = 2 * time.Second
	// askEveryAtStart replaces that time while the tasks of the leader wait for the first record.
	askEveryAtStart = 200 * time.Millisecond
	// firstRecordWait is how long the first record waits for members that have not answered.
	firstRecordWait = 10 * time.Second
)

// Leadership says who leads the cluster.
type Leadership interface {
	// IsLeader reports whether this server is standalone or the leader of its cluster. It must not block.
	IsLeader() bool
	// Voters returns the IDs of the members that can become the leader. It does no I/O.
	Voters() []string
	// HandOverTo makes a voter the leader, and waits for the result. It fails if this member does not lead.
	HandOverTo(id string) error
}

// Log is the replicated log. CheckCommand must not block.
type Log interface {
	// CheckCommand returns an error if a member does not know the command with that name.
	CheckCommand(name string) error
	// Sync waits until this member has applied all acknowledged commands. It returns an error if it
	// cannot confirm that before ctx ends.
	Sync(context.Context) error
	// Propose stores a command and waits until it is applied. It returns Value and Err of its
	// [command.Result], or why it cannot be stored. If ctx ends first, the command may still take
	// effect.
	Propose(ctx context.Context, data []byte) (any, error)
}

// Deps connect a [Keeper] to the rest of the server.
type Deps struct {
	State      *State
	Log        Log
	Leadership Leadership
	Generation Generation
	// ID identifies this member.
	ID string
	// Others is nil on a standalone server.
	Others members.Cluster
	// Expected is the number of members with which the cluster starts; 0 if it is not known.
	Expected int
	// Now returns the time of the cluster in milliseconds.
	Now    func() int64
	Logger *slog.Logger
}

// Keeper changes the record while its server is the leader, and reports how the server differs from it.
type Keeper struct {
	deps    Deps
	log     *slog.Logger
	running atomic.Bool
	doubts  Doubts // see [Keeper.ConfirmAlso]

	// Only the goroutine of Run uses these. They outlast a term, because a failed hand-over may end it.
	nextHandOver  time.Time
	handOverPause time.Duration

	mu sync.Mutex // guards the fields below
	// differsSince is when this member first had a value that is not in force; zero if it has none.
	differsSince time.Time
	// found is what this member has found in its last round as the leader.
	found findings
}

// findings are what the leader cannot mend without an operator.
type findings struct {
	// missingTargets are targets of notifications that are in force, but that the leader lacks.
	missingTargets []string
	// endsEncryption is true if backups are encrypted, but no voter has recipients any more.
	endsEncryption bool
	// forgetsSite is true if no voter names the site, while a name is in force.
	forgetsSite bool
}

// offer has the own values of a member. It is the answer to [callSettings].
type offer struct {
	Values Values `json:"values"`
	// Generation is [Generation.Own].
	Generation int `json:"generation,omitempty"`
	// Serving is true if the member could do the tasks of a leader now.
	Serving bool `json:"serving,omitempty"`

	id string
}

// NewKeeper returns a keeper. It does no I/O.
func NewKeeper(deps Deps) *Keeper {
	k := &Keeper{deps: deps, doubts: noDoubts{}, log: deps.Logger.With("component", "settings")}
	if deps.Others != nil {
		deps.Others.Handle(callSettings, func(context.Context, []byte) ([]byte, error) { return json.Marshal(k.ownOffer()) })
	}
	return k
}

func (k *Keeper) ownOffer() offer {
	return offer{Values: k.deps.State.local.Own, Generation: k.deps.Generation.Own, Serving: k.running.Load(), id: k.deps.ID}
}

// MayLead reports whether this server does the tasks of the leader. The leader of a new cluster waits
// for the first record, because its own values may lack a flag.
func (k *Keeper) MayLead() bool {
	return k.deps.Leadership.IsLeader() && (k.deps.Others == nil || k.deps.State.IsRecorded())
}

// Start puts the values of a standalone server into force. Call it when the log is ready, before the
// tasks of the leader begin.
func (k *Keeper) Start(ctx context.Context) {
	if k.deps.Others == nil {
		k.noteRound(k.lead(ctx, time.Now()))
	}
}

// Run works until ctx ends, and then returns nil.
func (k *Keeper) Run(ctx context.Context) error {
	k.running.Store(true)
	defer k.running.Store(false)
	members.RunByRole(ctx, k.deps.Leadership.IsLeader, k.runAsLeader, k.runAsFollower)
	return nil
}

func (k *Keeper) runAsLeader(term context.Context) {
	elected := time.Now()
	for term.Err() == nil {
		k.noteRound(k.lead(term, elected))
		pause := askEvery
		if k.deps.Others != nil && !k.deps.State.IsRecorded() {
			pause = askEveryAtStart
		}
		sleep.For(term, pause)
	}
}

func (k *Keeper) runAsFollower(term context.Context) {
	for term.Err() == nil {
		k.noteRound(findings{})
		sleep.For(term, askEvery)
	}
}

// noteRound keeps the findings of a round, and since when this member differs from the record.
func (k *Keeper) noteRound(found findings) {
	differs := len(k.differences()) > 0
	k.mu.Lock()
	defer k.mu.Unlock()
	if found.endsEncryption && !k.found.endsEncryption {
		k.log.Warn("backup-recipient is no longer set, but backups stay encrypted. Set backup-recipient again, or turn encryption off with `rollcall settings apply`")
	}
	if found.forgetsSite && !k.found.forgetsSite {
		k.log.Warn("--site is no longer set, but the site keeps its name. Set --site again, or switch to the default name with `rollcall settings apply`")
	}
	k.found = found
	if !differs {
		k.differsSince = time.Time{}
	} else if k.differsSince.IsZero() {
		k.differsSince = time.Now()
	}
}

// lead does one round of the leader: it puts new values into force, and lets another member lead if
// that has more of the targets. elected is when its term began.
func (k *Keeper) lead(ctx context.Context, elected time.Time) findings {
	// Read the record before the values. If it changes in between, the log refuses the proposal.
	r := k.deps.State.record.Load()
	offers := k.collectOffers(ctx)
	voters, complete := k.votersAmong(offers)
	if complete {
		k.setAgreedGeneration(ctx, voters)
	}
	changes := k.dueChanges(r, offers, voters, complete, elected)
	if len(changes) > 0 {
		cause := command.Cause{Kind: command.CauseStart, Op: "settings"}
		if err := k.propose(ctx, r.with(changes), cause); err != nil && ctx.Err() == nil && !errors.Is(err, errConflict) {
			k.log.Debug("cannot update the active settings", "err", err) // the next round tries again
		}
		r = k.deps.State.record.Load()
	}
	encrypts := len(r.Values[BackupTo]) > 0 && len(r.Values[Recipients]) > 0
	return findings{
		missingTargets: k.handOver(r, voters),
		endsEncryption: encrypts && complete && countWith(valuesOf(voters), Recipients, nil) == len(voters),
		forgetsSite:    complete && r.forgetsSite(valuesOf(voters), k.deps.State.local.Defaults),
	}
}

// dueChanges returns the values that come into force now. complete is true if all voters have answered.
func (k *Keeper) dueChanges(r *record, offers, voters []offer, complete bool, elected time.Time) Values {
	defaults := k.deps.State.local.Defaults
	first := r.firstValues(valuesOf(offers), defaults)
	allAnswered := complete && len(offers) >= k.deps.Expected
	switch {
	case len(first) == 0 && complete:
		return r.agreedValues(valuesOf(voters), defaults)
	case k.deps.Others == nil && len(k.deps.State.changes(r, r.with(first))) == 0:
		return nil // a standalone server that uses none of the settings needs no record
	case allAnswered || time.Since(elected) >= firstRecordWait:
		return first
	}
	return nil
}

// collectOffers returns the offers of the members that answer. This member's is the first.
func (k *Keeper) collectOffers(ctx context.Context) []offer {
	offers := []offer{k.ownOffer()}
	if k.deps.Others == nil {
		return offers
	}
	for _, reply := range k.deps.Others.Ask(ctx, callSettings, nil) {
		o := offer{id: reply.ID}
		if reply.Err == nil && json.Unmarshal(reply.Answer, &o) == nil {
			offers = append(offers, o)
		}
	}
	return offers
}

// votersAmong returns the offers that are from voters, and whether all voters have made one.
func (k *Keeper) votersAmong(offers []offer) (voters []offer, complete bool) {
	if k.deps.Others == nil {
		return offers, true
	}
	ids := k.deps.Leadership.Voters()
	voters = slices.DeleteFunc(slices.Clone(offers), func(o offer) bool { return !slices.Contains(ids, o.id) })
	return voters, len(voters) > 0 && len(voters) == len(ids)
}

func valuesOf(offers []offer) (list []Values) {
	for _, o := range offers {
		list = append(list, o.Values)
	}
	return list
}

// handOver passes the leadership to the voter that has most of the targets in force, if it has more
// than this member. It returns the targets that this member lacks, or nil if it has passed the
// leadership on.
func (k *Keeper) handOver(r *record, voters []offer) (missing []string) {
	missing = lacking(r.Values[Targets], k.deps.State.local.Own[Targets])
	best := ""
	fewest := len(missing)
	for _, voter := range voters {
		if n := len(lacking(r.Values[Targets], voter.Values[Targets])); voter.Serving && n < fewest {
			best = voter.id
			fewest = n
		}
	}
	if best == "" || time.Now().Before(k.nextHandOver) {
		return missing
	}
	k.log.Warn("transferring the leadership, because some notification targets are not configured on this member", "targets", missing, "member", best)
	if err := k.deps.Leadership.HandOverTo(best); err != nil { // each attempt delays the changes of clients
		k.log.Warn("the leadership transfer failed", "err", err)
		k.handOverPause = backoff.Policy{First: askEvery, Max: time.Minute}.Next(k.handOverPause)
		k.nextHandOver = time.Now().Add(k.handOverPause)
		return missing
	}
	k.handOverPause = 0
	return nil
}

// propose replaces the record, and logs what has changed.
func (k *Keeper) propose(ctx context.Context, next *record, cause command.Cause) error {
	changes := k.deps.State.changes(k.deps.State.record.Load(), next)
	data, err := json.Marshal(replacement{Name: commandRecord, Next: *next, At: k.deps.Now(), Cause: cause})
	if err != nil {
		return err
	}
	if _, err := k.deps.Log.Propose(ctx, data); err != nil {
		return err
	}
	for _, d := range changes {
		k.log.Info("a setting has taken effect", "setting", d.Name, "value", d.Own, "before", d.InForce)
	}
	return nil
}
