package detect

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// suspectTime is how long a version must be suspect to be harmful. A deployment replaces the
	// clients that it stops within this time.
	suspectTime = 30 * second
	// suspicionWindow is how long after the loss of a client a version can become suspect.
	suspicionWindow = minute
	// trialMemory is how long the losses of a version are shown if it is not suspect.
	trialMemory = 15 * minute
	// harmfulMemory ends the problem of a version that nobody has replaced and no client uses.
	harmfulMemory = 24 * hour
	// tallyLife is how long a member's count of its connected clients is believed.
	tallyLife = 5 * second
	// minWideLoss is the number of lost listeners of other configurations that indicates a wider
	// outage.
	minWideLoss = 10
	maxTrials   = 1000
	maxTallies  = 32 // for each trial; a member has a new one after each restart
)

// Configs reads the configurations of this member. [configs.Store] implements it.
type Configs interface {
	Peek(catalog.Key) *catalog.Config
	TroubledTrials(configs.FailedAt) []configs.TrialID
	Tally(configs.TrialID, configs.FailedAt) (configs.Tally, bool)
}

// memberTally is the tally of one member at a time.
type memberTally struct {
	configs.Tally
	At int64 `json:"at"`
}

// trial has what all members know about the clients of one content. Members report it to each other.
type trial struct {
	ID configs.TrialID `json:"id"`
	// Tallies has one tally for each run of a member.
	Tallies map[string]memberTally `json:"tallies"`
	// Suspected is when the content became suspect, or 0 if it is not.
	Suspected int64 `json:"suspected,omitempty"`
	Harmful   bool  `json:"harmful,omitempty"`
	// Cleared is since when the counts speak for a content that was suspect, or 0.
	Cleared int64 `json:"cleared,omitempty"`
	// Deregistered is true if the first failed client removed its instance before it went away.
	Deregistered bool `json:"deregistered,omitempty"`
}

// versions judges the recent versions of configurations. It is not safe for concurrent use.
type versions struct {
	configs Configs
	run     string // identifies this run of this member
	trials  map[configs.TrialID]*trial
}

// follow returns the record of a trial, or nil if there are too many.
func (v *versions) follow(id configs.TrialID) *trial {
	if v.trials[id] == nil && len(v.trials) < maxTrials {
		v.trials[id] = &trial{ID: id, Tallies: map[string]memberTally{}}
	}
	return v.trials[id]
}

// adopt takes over the tallies that another member knows.
func (v *versions) adopt(other *trial) {
	isNew := v.trials[other.ID] == nil
	t := v.follow(other.ID)
	if t == nil {
		return
	}
	if isNew {
		t.Suspected = other.Suspected
		t.Harmful = other.Harmful
	}
	t.Deregistered = t.Deregistered || other.Deregistered
	for run, tally := range other.Tallies {
		known, ok := t.Tallies[run]
		if tally.At > known.At && (ok || len(t.Tallies) < maxTallies) {
			t.Tallies[run] = tally
		}
	}
}

// judge brings all trials up to date. members is the number of members that run.
func (v *versions) judge(now int64, members int, lost *addresses) {
	failedAt := lost.failedAt(now)
	for _, id := range v.configs.TroubledTrials(failedAt) {
		v.follow(id)
	}
	for id, t := range v.trials {
		tally, isLive := v.configs.Tally(id, failedAt)
		t.Tallies[v.run] = memberTally{Tally: tally, At: now}
		if !isLive || !t.judge(now, members, lost) {
			delete(v.trials, id)
		}
	}
}

// judge updates the verdict, and reports whether the trial is still of interest.
func (t *trial) judge(now int64, members int, lost *addresses) bool {
	sum, answered := t.sum(now)
	if len(sum.Failures) > 0 && hasDeregistered(&sum.Failures[0], lost) {
		t.Deregistered = true
	}
	// One client that stops in order has most likely been stopped on purpose.
	isPlannedStop := t.Deregistered && sum.Failed == 1 && sum.ShortLived == 0
	suspect := looksHarmful(&sum, t.Harmful)
	if suspect {
		t.Cleared = 0
	}
	switch {
	case !suspect:
		// A client that moves to another member is counted twice until the old tally has expired. So a
		// short relief does not start the wait again.
		t.Cleared = cmp.Or(t.Cleared, now)
		if t.Harmful || now-t.Cleared > tallyLife+second {
			t.Suspected = 0
		}
		t.Harmful = false
	case answered < members:
		// The clients of a member that has not answered may all be well.
	case t.Suspected == 0 && now-sum.LastLoss < suspicionWindow:
		t.Suspected = now
	case t.Suspected != 0 && now-t.Suspected >= suspectTime && !isPlannedStop:
		t.Harmful = true
	}
	if t.Suspected != 0 && !isPlannedStop {
		return now-sum.LastLoss < harmfulMemory
	}
	return sum.Failed > 0 && now-sum.LastLoss < trialMemory
}

// hasDeregistered reports whether a client has gone away after it removed its instance.
func hasDeregistered(f *configs.Failure, lost *addresses) bool {
	l := lost.lost[registry.CanonicalIP(f.Address)]
	return l != nil && l.Kind == deregistered && !f.Listens && isSameFailure(f, &l.loss)
}

func (t *trial) isSuspect() bool { return t.Suspected != 0 && t.Cleared == 0 }

// sum adds the tallies, and counts those that are current. The clients of a member that no longer
// reports have moved to other members, so only its past losses count.
func (t *trial) sum(now int64) (sum configs.Tally, current int) {
	for _, tally := range t.Tallies {
		sum.Fetched += tally.Fetched
		sum.Failed += tally.Failed
		sum.ShortLived += tally.ShortLived
		sum.LastLoss = max(sum.LastLoss, tally.LastLoss)
		sum.Failures = append(sum.Failures, tally.Failures...)
		if now-tally.At > tallyLife {
			continue
		}
		current++
		sum.Staying += tally.Staying
		sum.Arrived += tally.Arrived
		sum.SameKey.Size += tally.SameKey.Size
		sum.SameKey.Lost += tally.SameKey.Lost
		sum.AnyKey.Size += tally.AnyKey.Size
		sum.AnyKey.Lost += tally.AnyKey.Lost
	}
	slices.SortFunc(sum.Failures, func(a, b configs.Failure) int {
		return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Address, b.Address))
	})
	return sum, current
}

// looksHarmful is the rule for versions: at least half of the clients that fetched the content have
// failed, fewer clients than that work with it, and other clients are not failing alike. isHarmful
// says that the version has already been found harmful, which only clients that stay can refute.
func looksHarmful(t *configs.Tally, isHarmful bool) bool {
	if t.Failed == 0 || 2*t.Failed < t.Fetched {
		return false
	}
	failsAlike := func(others configs.ControlGroup) bool {
		return others.Lost > 0 && 2*others.Lost >= others.Size && 2*others.Lost >= t.Failed
	}
	if !isHarmful && (failsAlike(t.SameKey) || t.AnyKey.Lost >= minWideLoss && failsAlike(t.AnyKey)) {
		return false
	}
	working := t.Staying
	restartsFail := 2*t.ShortLived >= t.Failed
	if !isHarmful && !restartsFail {
		working += t.Arrived
	}
	// A client that has started with the content counts twice. A deployment that stops each client
	// before it starts the next one is always a client short.
	survivors := min(working, t.Fetched-t.Failed)
	newcomers := working - survivors
	return survivors+2*newcomers < t.Failed
}

// list returns copies of the trials, for a report.
func (v *versions) list() []trial {
	list := make([]trial, 0, len(v.trials))
	for _, t := range v.trials {
		copied := *t
		copied.Tallies = maps.Clone(t.Tallies)
		list = append(list, copied)
	}
	return list
}

// verdict describes a trial of the version v of c.
func (t *trial) verdict(c *catalog.Config, v *catalog.Version, lost *addresses, now int64) opsv1.VersionVerdict {
	sum, _ := t.sum(now)
	out := opsv1.VersionVerdict{
		ProblemConfig: opsv1.ProblemConfig{ConfigKey: opsv1.ConfigKey(c.Key), Version: v.Number, Gray: v.GrayName(), RollbackTo: rollbackTarget(c, v)},
		State:         opsv1.VerdictFine,
		Fetched:       sum.Fetched, Failed: sum.Failed, Listening: sum.Staying + sum.Arrived,
		Others: sum.SameKey.Size, OthersFailed: sum.SameKey.Lost,
	}
	switch {
	case t.Harmful:
		out.State = opsv1.VerdictHarmful
	case t.isSuspect():
		out.State = opsv1.VerdictSuspect
	}
	clientsAt := map[string]int{} // an instance cannot be told to belong to one of several clients
	for _, f := range sum.Failures {
		clientsAt[f.Address]++
	}
	for _, f := range sum.Failures[:min(len(sum.Failures), configs.MaxTrialFailures)] {
		failure := opsv1.ClientFailure{Address: f.Address, App: f.App, Kind: "stopped listening", Time: f.At, Fetched: f.Fetched}
		if l := lost.lost[registry.CanonicalIP(f.Address)]; l != nil && clientsAt[f.Address] == 1 && isSameFailure(&f, &l.loss) {
			failure.Service = &opsv1.Service{Namespace: l.service.Namespace, Group: l.service.Group, Service: l.service.Name}
			failure.Instance = l.address()
			failure.Cause = l.Cause.String()
			failure.Kind = string(l.event)
		} else if f.Listens {
			failure.Kind = string(registry.InstanceUnhealthy)
		}
		out.Failures = append(out.Failures, failure)
	}
	return out
}

// isSameFailure reports whether a client and an instance failed at the same address and time. An
// orderly stop deregisters some seconds before it disconnects, and a timeout is noticed later.
func isSameFailure(f *configs.Failure, l *loss) bool {
	if l.At < f.Fetched || registry.CanonicalIP(f.Address) != registry.CanonicalIP(l.IP) {
		return false
	}
	switch after := l.At - f.At; l.Kind {
	case deregistered:
		return after > -15*second && after < 2*second
	case timedOut:
		return after > -2*second && after < 30*second
	default:
		return after > -2*second && after < 2*second
	}
}

// rollbackTarget returns the number of the last normal version with other content than v, or 0 if
// there is none or v is gray.
func rollbackTarget(c *catalog.Config, v *catalog.Version) int64 {
	if v.Gray != nil {
		return 0
	}
	for _, old := range slices.Backward(c.Versions) {
		if old.Gray == nil && old.Op != catalog.Deleted && old.MD5 != v.MD5 {
			return old.Number
		}
	}
	return 0
}
