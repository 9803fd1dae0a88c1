package judge

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// youngTime is the uptime up to which an instance is young. After that, it has started well.
	youngTime = minute
	// togetherTime is the greatest difference of age at which instances count as started together.
	togetherTime = 15 * second
	// handOverTime is how long an instance may always run beside its replacement; see
	// [instance.mayReplace].
	handOverTime = 2 * minute
	// replaceTime is how long an instance stays a spare, and how long a loss without an incident stays
	// a vacancy.
	replaceTime = hour
	// earlyExitWindow is the time within which early exits add up. An early exit is the deregistration of a
	// young instance.
	earlyExitWindow = 10 * minute
	// crashLoopExits is the number of early exits from which they count as losses.
	crashLoopExits = 3
	// failedStartTime is the uptime below which nobody stops an instance by hand.
	failedStartTime = 5 * second
	// crashLoopStarts is the number of failed starts in a row that make a crash loop.
	crashLoopStarts = 2
)

// app is what is known about an application.
type app struct {
	Key      application.Key `json:"key"`
	Provides []*provision    `json:"provides"`
	// Instances has the registered instances, the vacant ones, and those that have left lately.
	Instances byAddress `json:"instances,omitempty"`
	Configs   []use     `json:"configs,omitempty"`

	// LongestUptime is the longest uptime of one of its instances.
	LongestUptime int64 `json:"longest,omitempty"`
	// LastGoodStart is the latest start of an instance that has outlived its youth, or else the first
	// start.
	LastGoodStart int64 `json:"wellStarted"`
	// GrewAt is when an instance last arrived that is not part of a crash loop.
	GrewAt int64 `json:"grew,omitempty"`
	// EarlyExits has the times of the last early exits, oldest first.
	EarlyExits []int64 `json:"quits,omitempty"`
	// AbruptReplacements counts the instances that disconnected and were replaced, since one last deregistered.
	AbruptReplacements int `json:"swapped,omitempty"`
	// NeverDeregisters is true once all instances were replaced in that way.
	NeverDeregisters bool `json:"abrupt,omitempty"`
	// FirstLoss is the time of the oldest loss that has left a vacancy, or 0.
	FirstLoss int64 `json:"firstLoss,omitempty"`
	// RecoveredAt is when it last recovered from an incident that was sent.
	RecoveredAt int64 `json:"recoveredAt,omitempty"`
	// ShortSince is when half of the instances were lost; 0 if they are not now.
	ShortSince int64     `json:"shortSince,omitempty"`
	Incident   *Incident `json:"incident,omitempty"`

	up int // the number of available instances
	// vacancies and spares have the newest last. Entries are removed lazily, so check Vacant or Spare.
	vacancies, spares []*instance
	// needsRound is true if a round must look at the application.
	needsRound bool
}

// instance is one run of an application at an address. It is available while any of its registrations is.
// There may be millions, so the order of the fields leaves no padding.
type instance struct {
	IP      string      `json:"ip"` // canonical
	Clients *connection `json:"client,omitempty"`
	Started int64       `json:"started,omitempty"`
	// Left is its departure. It is nil if the instance is up, or has never been.
	Left *Departure `json:"left,omitempty"`
	Port int32      `json:"port"`
	Up   bool       `json:"up,omitempty"`
	// Vacant is true if it has left and no other instance has replaced it.
	Vacant bool `json:"vacant,omitempty"`
	// Spare is true if it has replaced no other instance yet.
	Spare bool `json:"spare,omitempty"`
	// FailedStarts counts its predecessors in a row that were lost while young, up to crashLoopStarts.
	FailedStarts uint8 `json:"tries,omitempty"`

	// app is nil for a copy from another site, which has only an address.
	app                      *app
	registrations, available int32
}

func (i *instance) address() address { return address{i.IP, i.Port} }

// uptime returns how long the instance has been available, or was.
func (i *instance) uptime(now int64) int64 {
	switch {
	case i.Up:
		return now - i.Started
	case i.Left != nil:
		return i.Left.At - i.Started
	}
	return 0
}

// isUnreplaced reports whether an instance has left and nothing has taken its place.
//
// A spare may have been added for the load, and not as a replacement. A deployment replaces every
// instance that it ends. So once a loss leaves a vacancy, the losses from waitTime before it on are no
// deployment either, and count as unreplaced in spite of their spares.
func (i *instance) isUnreplaced() bool {
	if i.Vacant {
		return true
	}
	firstLoss := i.app.FirstLoss
	return i.Left != nil && i.Left.ReplacedBySpare && firstLoss != 0 && i.Left.At >= firstLoss-waitTime
}

// wasLostYoung reports whether the instance failed soon after its start.
func (i *instance) wasLostYoung() bool {
	return i.Left != nil && i.Left.IsLoss() && !i.Left.Unconfirmed && i.uptime(0) < youngTime
}

// instanceAt returns the instance of an application that is registered at an address. It adds one if there is none.
func (j *Judge) instanceAt(a *app, at address) *instance {
	if inst := a.Instances.find(at); inst != nil && (inst.registrations > 0 || j.isLoaded) {
		return inst
	}
	inst := &instance{IP: at.ip, Port: at.port, app: a}
	a.Instances.add(inst)
	j.hosts.add(inst)
	j.departed++ // until it is up
	return inst
}

// arrive records that an instance has become available. It fills the newest vacancy, or else is spare.
func (j *Judge) arrive(inst *instance, at int64) {
	a := inst.app
	j.revision++
	j.departed--
	a.up++
	before := inst
	if !inst.Vacant {
		before = a.takeVacancy()
	}
	var failedStarts uint8
	if before != nil {
		if before.wasLostYoung() {
			failedStarts = min(before.FailedStarts+1, crashLoopStarts)
		}
		a.replace(before)
	} else {
		inst.Spare = true
		a.spares = insert(a.spares, len(a.spares), inst)
	}
	// An instance that was only disabled, or was looking for a member, has not been restarted.
	if inst.Left == nil || inst.Left.IsLoss() && !inst.Left.Unconfirmed {
		inst.Started = at
	}
	inst.Up = true
	inst.Left = nil
	inst.FailedStarts = failedStarts
	if failedStarts < crashLoopStarts {
		a.GrewAt = at
	}
}

// depart records that an instance is no longer available. It leaves a vacancy, unless its replacement has
// come first.
func (j *Judge) depart(inst *instance, d *Departure) {
	a := inst.app
	j.revision++
	j.departed++
	a.noteUptime(inst, d.At)
	a.up--
	a.needsRound = true
	inst.Up = false
	inst.Spare = false
	inst.Left = d
	j.lastDeparted = append(j.lastDeparted[max(len(j.lastDeparted)+1-maxAtHost, 0):], inst)
	if d.How == Deregistered {
		a.AbruptReplacements = 0
		a.NeverDeregisters = false
		d.InCrashLoop = a.noteEarlyExit(inst)
	}
	if a.takeSpare(inst) {
		a.replace(inst)
		d.ReplacedBySpare = d.IsLoss() && j.departed <= maxDeparted
	} else if j.departed <= maxDeparted {
		inst.Vacant = true
		a.vacancies = append(a.vacancies, inst)
	}
}

// takeVacancy returns the instance that has left last and is not replaced, or nil.
func (a *app) takeVacancy() *instance {
	for len(a.vacancies) > 0 {
		last := a.vacancies[len(a.vacancies)-1]
		a.vacancies = a.vacancies[:len(a.vacancies)-1]
		if last.Vacant {
			return last
		}
	}
	return nil
}

// hasLostSince reports whether an instance has crashed or fallen silent since a time, and is not replaced.
func (a *app) hasLostSince(since int64) bool {
	return slices.ContainsFunc(a.vacancies, func(i *instance) bool {
		return i.Vacant && i.Left.At >= since && i.Left.IsLoss() && !i.Left.InCrashLoop && !i.Left.Unconfirmed
	})
}

// takeSpare reports whether a spare instance is young enough to replace one that has left, and uses it up.
func (a *app) takeSpare(left *instance) bool {
	for len(a.spares) > 0 {
		youngest := a.spares[len(a.spares)-1]
		if youngest.Spare && !youngest.mayReplace(left) {
			return false
		}
		a.spares = a.spares[:len(a.spares)-1]
		if youngest.Spare {
			youngest.Spare = false
			return true
		}
	}
	return false
}

// mayReplace reports whether the spare i can be the replacement of an instance that has left.
//
// Say that i started 30 s after the other instance. If the other one is lost a minute later, that looks
// like a deployment. If it is lost after ten minutes, the two belonged to one slow start, and i is no
// replacement.
func (i *instance) mayReplace(left *instance) bool {
	lead := i.Started - left.Started
	shared := left.Left.At - i.Started
	isOneStart := lead < establishedTime && shared > max(lead, handOverTime)
	if isOneStart && left.Left.IsLoss() {
		return false
	}
	return lead > togetherTime && shared <= replaceTime
}

// replace records that another instance has taken the place of one that has left, and learns whether
// the application deploys without deregistering.
func (a *app) replace(left *instance) {
	left.Vacant = false
	if left.Left.How != Disconnected || left.wasLostYoung() || a.Incident != nil {
		return
	}
	a.AbruptReplacements++
	if a.AbruptReplacements >= 2 && a.AbruptReplacements >= a.up && !slices.ContainsFunc(a.vacancies, func(i *instance) bool { return i.Vacant }) {
		a.NeverDeregisters = true
	}
}

// writeOff records that somebody has removed an instance that was not available, so nobody expects it back.
func (a *app) writeOff(inst *instance, removal *Departure) {
	if !inst.isUnreplaced() || !inst.Left.IsLoss() {
		return
	}
	inst.Vacant = false
	inst.Left.ReplacedBySpare = false
	if a.Incident != nil {
		a.Incident.Ending = &problem.End{Reason: problem.Resolved, By: removal.Cause.Actor}
	}
}

// noteUptime records the uptime of an instance that is up.
func (a *app) noteUptime(inst *instance, now int64) {
	uptime := inst.uptime(now)
	a.LongestUptime = max(a.LongestUptime, uptime)
	if uptime >= youngTime {
		a.LastGoodStart = max(a.LastGoodStart, inst.Started)
	}
}

// noteEarlyExit records the deregistration of an instance, and reports whether it counts as a loss. Spring
// also deregisters when it fails at its start, so the third early exit is a loss.
//
// Instances that ran at the same time count once. The exit of an only instance counts only within
// failedStartTime, because developers also restart an instance again and again while they try a change.
func (a *app) noteEarlyExit(inst *instance) (isLoss bool) {
	at := inst.Left.At
	if inst.uptime(at) >= youngTime {
		return false
	}
	a.EarlyExits = slices.DeleteFunc(a.EarlyExits, func(exit int64) bool { return at-exit > earlyExitWindow })
	if n := len(a.EarlyExits); n == 0 || inst.Started >= a.EarlyExits[n-1] {
		if a.up == 0 && inst.uptime(at) >= failedStartTime {
			return false
		}
		a.EarlyExits = append(a.EarlyExits[max(n+1-crashLoopExits, 0):], at)
	}
	return len(a.EarlyExits) == crashLoopExits
}

// wasCrashLoopingAt reports whether a deregistration at a time belongs to the last early exit of a crash
// loop. Dubbo deregisters its interfaces one by one, and only the last of them makes the instance
// leave.
func (a *app) wasCrashLoopingAt(at int64) bool {
	return len(a.EarlyExits) == crashLoopExits && at <= a.EarlyExits[crashLoopExits-1] && at > a.EarlyExits[crashLoopExits-2]
}
