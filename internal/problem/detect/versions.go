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
	Audiences(limit int) []configs.Audience
	AudienceChanged() <-chan struct{}
}

// memberTally is the tally of one member at a time.
type memberTally struct {
	configs.Tally
	At int64 `json:"at"`
}

func (t *memberTally) isCurrent(now int64) bool { return now-t.At <= tallyLife }

// trial has what all members know about the clients of one content. Members report it to each other.
type trial struct {
	ID configs.TrialID `json:"id"`
	// Tallies has one tally for each run of a member.
	Tallies map[string]memberTally `json:"tallies"`
	// Lost has the audiences of the runs that have fallen silent.
	Lost map[string]configs.Move `json:"lost,omitempty"`
	// Replacements is the highest number of clients that had started with the content and stayed. They
	// speak for it even after they have stopped.
	Replacements int `json:"replacements,omitempty"`
	// Suspected is when the content became suspect, or 0 if it is not.
	Suspected int64 `json:"suspected,omitempty"`
	Harmful   bool  `json:"harmful,omitempty"`
	// Cleared is since when the counts speak for a content that was suspect, or 0.
	Cleared int64 `json:"cleared,omitempty"`
	// HadInstance is true if the first failed client lost an instance, and Deregistered if it removed
	// that before it went away.
	HadInstance  bool `json:"hadInstance,omitempty"`
	Deregistered bool `json:"deregistered,omitempty"`
}

// versions judges the recent versions of configurations. It is not safe for concurrent use.
type versions struct {
	configs       Configs
	run           string // identifies this run of this member
	reconnectTime int64
	trials        map[configs.TrialID]*trial
	announced     map[string]*announcement // the last one of each other run, until that falls silent
	discredited   discredited
}

// follow returns the record of a trial, or nil if there are too many.
func (v *versions) follow(id configs.TrialID) *trial {
	if v.trials[id] == nil && len(v.trials) < maxTrials {
		v.trials[id] = &trial{ID: id, Tallies: map[string]memberTally{}, Lost: map[string]configs.Move{}}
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
		t.Cleared = other.Cleared
	}
	t.Replacements = max(t.Replacements, other.Replacements)
	t.HadInstance = t.HadInstance || other.HadInstance
	t.Deregistered = t.Deregistered || other.Deregistered
	for run, tally := range other.Tallies {
		known, ok := t.Tallies[run]
		if tally.At > known.At && (ok || len(t.Tallies) < maxTallies) {
			t.Tallies[run] = tally
		}
	}
	for run, audience := range other.Lost {
		t.addLost(run, audience)
	}
}

// judge brings all trials up to date. members is the number of members that run.
func (v *versions) judge(now int64, members int, lost *addresses) {
	failedAt := lost.failedAt(now)
	for _, id := range v.configs.TroubledTrials(failedAt) {
		v.follow(id)
	}
	v.followLostAudiences(now)
	for id, t := range v.trials {
		tally, isLive := v.configs.Tally(id, failedAt)
		if !isLive {
			v.end(t, now)
			continue
		}
		t.Tallies[v.run] = memberTally{Tally: tally, At: now}
		if !v.judgeTrial(t, now, members, lost) {
			delete(v.trials, id)
		}
	}
	maps.DeleteFunc(v.discredited, func(_ configs.TrialID, at int64) bool { return now-at > discreditMemory })
}

// end forgets a trial whose content has been replaced.
func (v *versions) end(t *trial, now int64) {
	if sum := t.sum(now); t.isSuspect() && !t.isPlannedStop(&sum) {
		v.discredited.add(discredit{Trial: t.ID, At: now})
	}
	delete(v.trials, t.ID)
}

// judgeTrial updates the verdict, and reports whether the trial is still of interest.
func (v *versions) judgeTrial(t *trial, now int64, members int, lost *addresses) bool {
	sum := t.sum(now)
	t.Replacements = max(t.Replacements, sum.Staying-(sum.Fetched-sum.Failed))
	if len(sum.Failures) > 0 {
		t.noteInstance(&sum.Failures[0], lost)
	}
	suspect := sum.looksHarmful(t.Harmful)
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
	case sum.answered < members:
		// The clients of a member that has not answered may all be well.
	case t.Suspected == 0 && now-sum.LastLoss < suspicionWindow:
		t.Suspected = now
	case sum.needsMissing && now-sum.memberLost < v.reconnectTime:
		// The missing clients may be looking for another member.
	case t.Suspected != 0 && now-t.Suspected >= suspectTime && !t.isPlannedStop(&sum):
		t.Harmful = true
	}
	switch {
	case t.Suspected != 0 && !t.isPlannedStop(&sum) && !t.isDoubtful(&sum):
		return now-sum.LastLoss < harmfulMemory
	case now < sum.movesUntil+tallyLife, sum.missing > 0 && now-sum.memberLost < trialMemory:
		return true
	}
	return sum.Failed > 0 && now-sum.LastLoss < trialMemory
}

// noteInstance records what became of the instance of the first failed client, if it had one.
func (t *trial) noteInstance(f *configs.Failure, lost *addresses) {
	l := lost.lost[registry.CanonicalIP(f.Address)]
	if l == nil || !isSameFailure(f, &l.loss) {
		return
	}
	t.HadInstance = true
	if l.Kind == deregistered && !f.Listens {
		t.Deregistered = true
	}
}

// isPlannedStop reports whether the only loss is a client that stopped in order. It has most likely been
// stopped on purpose.
func (t *trial) isPlannedStop(sum *total) bool { return t.Deregistered && sum.hasOneLoss() }

// isDoubtful reports whether the only loss is a client without an instance. Nothing tells its crash from
// its stop.
func (t *trial) isDoubtful(sum *total) bool { return !t.HadInstance && sum.hasOneLoss() }

func (t *trial) isSuspect() bool { return t.Suspected != 0 && t.Cleared == 0 }

// total is the sum of the tallies of a trial.
type total struct {
	configs.Tally
	answered     int // the tallies that are current
	witnessed    int // the failures that running members have seen
	replacements int // see [trial]

	// missing counts the clients of lost members that have not come back. needsMissing is true if the
	// content looks harmful only because Failed includes them.
	missing      int
	needsMissing bool
	// memberLost is when clients on trial last lost their member, and movesUntil is the end of their trial.
	// Both are 0 if none did.
	memberLost, movesUntil int64
}

// sum adds the tallies. The clients of a member that no longer reports have moved to other members, so
// only its past losses count.
func (t *trial) sum(now int64) total {
	sum := total{replacements: t.Replacements}
	for _, tally := range t.Tallies {
		sum.Fetched += tally.Fetched
		sum.Failed += tally.Failed
		sum.ShortLived += tally.ShortLived
		sum.LastLoss = max(sum.LastLoss, tally.LastLoss)
		sum.Failures = append(sum.Failures, tally.Failures...)
		sum.Joiners.Changed += tally.Joiners.Changed
		// The joiners that have left a member that is lost may have moved on.
		if !tally.isCurrent(now) && !t.Harmful {
			continue
		}
		sum.Joiners.Left += tally.Joiners.Left
		sum.Joiners.LastLeft = max(sum.Joiners.LastLeft, tally.Joiners.LastLeft)
		sum.Joiners.Leavers = append(sum.Joiners.Leavers, tally.Joiners.Leavers...)
		if !tally.isCurrent(now) {
			continue
		}
		sum.answered++
		sum.witnessed += tally.Failed
		sum.Staying += tally.Staying
		sum.Arrived += tally.Arrived
		sum.Joiners.Kept += tally.Joiners.Kept
		sum.SameKey.Size += tally.SameKey.Size
		sum.SameKey.Lost += tally.SameKey.Lost
		sum.AnyKey.Size += tally.AnyKey.Size
		sum.AnyKey.Lost += tally.AnyKey.Lost
	}
	sum.addMoved(t, now)
	sum.blameMissing(t.Harmful)
	sortFailures(sum.Failures)
	return sum
}

func sortFailures(failures []configs.Failure) {
	slices.SortFunc(failures, func(a, b configs.Failure) int {
		return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Address, b.Address))
	})
}

func (s *total) hasOneLoss() bool { return s.Failed == 1 && s.ShortLived == 0 }

// looksHarmful is the rule for versions: at least half of the clients that fetched the content have
// failed, fewer clients than that work with it, and other clients are not failing alike. isHarmful
// says that the version has already been found harmful, which only clients that stay can refute.
func (s *total) looksHarmful(isHarmful bool) bool {
	if s.Failed == 0 || 2*s.Failed < s.Fetched {
		return false
	}
	failsAlike := func(others configs.ControlGroup) bool {
		return others.Lost > 0 && 2*others.Lost >= others.Size && 2*others.Lost >= s.Failed
	}
	if !isHarmful && (failsAlike(s.SameKey) || s.AnyKey.Lost >= minWideLoss && failsAlike(s.AnyKey)) {
		return false
	}
	working := s.Staying
	restartsFail := 2*s.ShortLived >= s.Failed
	if !isHarmful && !restartsFail {
		working += s.Arrived
	}
	// A client that has started with the content counts twice. A deployment that stops each client
	// before it starts the next one is always a client short.
	survivors := min(working, s.Fetched-s.Failed)
	newcomers := max(working-survivors, s.replacements)
	return survivors+2*newcomers < s.Failed
}

// list returns copies of the trials, for a report.
func (v *versions) list() []trial {
	list := make([]trial, 0, len(v.trials))
	for _, t := range v.trials {
		copied := *t
		copied.Tallies = maps.Clone(t.Tallies)
		copied.Lost = maps.Clone(t.Lost)
		list = append(list, copied)
	}
	return list
}

// verdict describes a trial of the version v of c.
func (m *Monitor) verdict(t *trial, c *catalog.Config, v *catalog.Version, now int64) opsv1.VersionVerdict {
	sum := t.sum(now)
	rollbackTo := m.versions.discredited.rollbackTarget(c, v)
	out := opsv1.VersionVerdict{
		ProblemConfig: opsv1.ProblemConfig{ConfigKey: opsv1.ConfigKey(c.Key), Version: v.Number, Gray: v.GrayName(), RollbackTo: rollbackTo},
		State:         opsv1.VerdictFine,
		Fetched:       sum.Fetched, Failed: sum.Failed, Missing: sum.missing, Listening: sum.Staying + sum.Arrived,
		Others: sum.SameKey.Size, OthersFailed: sum.SameKey.Lost,
	}
	switch {
	case t.Harmful:
		out.State = opsv1.VerdictHarmful
	case t.isSuspect():
		out.State = opsv1.VerdictSuspect
	case sum.missing > 0:
		out.State = opsv1.VerdictUnknown
	}
	clientsAt := map[string]int{} // an instance cannot be told to belong to one of several clients
	for _, f := range sum.Failures {
		clientsAt[f.Address]++
	}
	for _, f := range sum.Failures[:min(len(sum.Failures), configs.MaxTrialFailures)] {
		failure := opsv1.ClientFailure{Address: f.Address, App: f.App, Kind: "stopped listening", Time: f.At, Fetched: f.Fetched}
		if l := m.addresses.lost[registry.CanonicalIP(f.Address)]; l != nil && clientsAt[f.Address] == 1 && isSameFailure(&f, &l.loss) {
			failure.Service = &opsv1.Service{Namespace: l.service.Namespace, Group: l.service.Group, Service: l.service.Name}
			failure.Instance = l.address()
			failure.Cause = l.Cause.String()
			failure.Kind = string(l.event)
			failure.Time = l.At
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
