package judge

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// stayTime is how long an instance must stay to have started well. Until then it is young.
	stayTime = minute
	// togetherTime is the difference of age up to which instances have started together.
	togetherTime = 15 * second
	// handOverTime is how long an instance may run beside its replacement, however new it is itself.
	handOverTime = 2 * minute
	// replaceTime is how long a new instance can replace an older one that leaves later, and how long a
	// loss that is no problem waits for its replacement.
	replaceTime = hour
	// quitMemory is the time in which the deregistrations of young instances are counted.
	quitMemory = 10 * minute
	// failingQuits is the number of those from which they are losses.
	failingQuits = 3
	// failedStartTime is the stay below which nobody stops an instance by hand.
	failedStartTime = 5 * second
	// loopingTries is the number of young predecessors that were lost, from which a young instance counts as
	// part of a crash loop.
	loopingTries = 2
)

// app is what is known about an application.
type app struct {
	Key      application.Key `json:"key"`
	Provides []*provision    `json:"provides"`
	// Instances has those that are registered, and those that have left lately or are missed.
	Instances byAddress `json:"instances,omitempty"`
	Configs   []use     `json:"configs,omitempty"`

	// Longest is the longest time for which one of its instances has stayed.
	Longest int64 `json:"longest,omitempty"`
	// WellStarted is the last start of an instance that was no longer young, or else the first start.
	WellStarted int64 `json:"wellStarted"`
	// Grew is when an instance last arrived that is not part of a crash loop.
	Grew int64 `json:"grew,omitempty"`
	// Quits has the last times at which young instances deregistered.
	Quits []int64 `json:"quits,omitempty"`
	// Swapped counts the instances that disconnected and were replaced since one last deregistered. If
	// that has happened to all, the application is Abrupt: its deployments do not deregister.
	Swapped int  `json:"swapped,omitempty"`
	Abrupt  bool `json:"abrupt,omitempty"`
	// FirstLoss is the time of the oldest loss that has left a vacancy, or 0.
	FirstLoss int64 `json:"firstLoss,omitempty"`
	// RecoveredAt is when its last incident that was sent has ended with a recovery.
	RecoveredAt int64 `json:"recoveredAt,omitempty"`
	// ShortSince is since when half of the instances are lost, or 0.
	ShortSince int64     `json:"shortSince,omitempty"`
	Incident   *Incident `json:"incident,omitempty"`

	up int // the number of available instances
	// vacancies and spares have the newest last. They may have instances whose flags have been cleared.
	vacancies, spares []*instance
	// restless is true if a round must look at the application.
	restless bool
}

// instance is one run of an application at an address. It is available while any of its registrations is.
// There may be millions, so the order of the fields leaves no padding.
type instance struct {
	IP      string      `json:"ip"` // canonical
	Clients *connection `json:"client,omitempty"`
	Started int64       `json:"started,omitempty"`
	// Left is nil while the instance is up, and before it has been.
	Left *Departure `json:"left,omitempty"`
	Port int32      `json:"port"`
	Up   bool       `json:"up,omitempty"`
	// Vacant is true if it has left and no other instance has replaced it. Spare is true if it has
	// replaced no other instance yet.
	Vacant bool `json:"vacant,omitempty"`
	Spare  bool `json:"spare,omitempty"`
	// Tries counts its predecessors in a row that were lost while they were young, up to loopingTries.
	Tries uint8 `json:"tries,omitempty"`

	// app is nil for a copy from another site, which has only an address.
	app                      *app
	registrations, available int32
}

func (i *instance) address() address { return address{i.IP, i.Port} }

// stay returns how long the instance has been available, or was.
func (i *instance) stay(now int64) int64 {
	switch {
	case i.Up:
		return now - i.Started
	case i.Left != nil:
		return i.Left.At - i.Started
	}
	return 0
}

// isUnreplaced reports whether an instance has left and nothing has taken its place. A younger instance may be
// a replacement, or may have been added for the load. A deployment replaces all that it ends, so a loss that
// leaves a vacancy shows that the losses just before it were no deployment either.
func (i *instance) isUnreplaced() bool {
	first := i.app.FirstLoss
	return i.Vacant || i.Left != nil && i.Left.Preceded && first != 0 && i.Left.At >= first-waitTime
}

// wasLostYoung reports whether the instance failed soon after its start.
func (i *instance) wasLostYoung() bool {
	return i.Left != nil && i.Left.IsLoss() && !i.Left.Doubtful && i.stay(0) < stayTime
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
	var tries uint8
	if before != nil {
		if before.wasLostYoung() {
			tries = min(before.Tries+1, loopingTries)
		}
		a.replace(before)
	} else {
		inst.Spare = true
		a.spares = insert(a.spares, len(a.spares), inst)
	}
	// An instance that was only disabled, or was looking for a member, has not been restarted.
	if inst.Left == nil || inst.Left.IsLoss() && !inst.Left.Doubtful {
		inst.Started = at
	}
	inst.Up = true
	inst.Left = nil
	inst.Tries = tries
	if tries < loopingTries {
		a.Grew = at
	}
}

// depart records that an instance is no longer available. It leaves a vacancy, unless its replacement has
// come first.
func (j *Judge) depart(inst *instance, d *Departure) {
	a := inst.app
	j.revision++
	j.departed++
	a.noteStay(inst, d.At)
	a.up--
	a.restless = true
	inst.Up = false
	inst.Spare = false
	inst.Left = d
	j.lastDeparted = append(j.lastDeparted[max(len(j.lastDeparted)+1-maxAtHost, 0):], inst)
	if d.How == Deregistered {
		a.Swapped = 0
		a.Abrupt = false
		d.Failing = a.noteQuit(inst)
	}
	if a.takeSpare(inst) {
		a.replace(inst)
		d.Preceded = d.IsLoss() && j.departed <= maxDeparted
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
		return i.Vacant && i.Left.At >= since && i.Left.IsLoss() && !i.Left.Failing && !i.Left.Doubtful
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

// mayReplace reports whether an instance that came first can be the replacement of one that has left. Instances
// that started one after another, and then ran together for longer than that took, belong to one start. The loss
// of the older one is then no deployment.
func (i *instance) mayReplace(left *instance) bool {
	lead := i.Started - left.Started
	shared := left.Left.At - i.Started
	isOneStart := lead < establishedTime && shared > max(lead, handOverTime)
	if isOneStart && left.Left.IsLoss() {
		return false
	}
	return lead > togetherTime && shared <= replaceTime
}

// replace records that another instance has taken the place of one that has left.
func (a *app) replace(left *instance) {
	left.Vacant = false
	if left.Left.How != Disconnected || left.wasLostYoung() || a.Incident != nil {
		return
	}
	a.Swapped++
	if a.Swapped >= 2 && a.Swapped >= a.up && !slices.ContainsFunc(a.vacancies, func(i *instance) bool { return i.Vacant }) {
		a.Abrupt = true
	}
}

// giveUp records that somebody has removed an instance that was not available, so nobody expects it back.
func (a *app) giveUp(inst *instance, removal *Departure) {
	if !inst.isUnreplaced() || !inst.Left.IsLoss() {
		return
	}
	inst.Vacant = false
	inst.Left.Preceded = false
	if a.Incident != nil {
		a.Incident.Ending = &problem.End{Reason: problem.Resolved, By: removal.Cause.Actor}
	}
}

// noteStay records how long an instance that is up has stayed.
func (a *app) noteStay(inst *instance, now int64) {
	stay := inst.stay(now)
	a.Longest = max(a.Longest, stay)
	if stay >= stayTime {
		a.WellStarted = max(a.WellStarted, inst.Started)
	}
}

// noteQuit counts the deregistration of an instance, and reports whether it is a loss. Spring also
// deregisters when it fails at its start, so that is the case the third time that a young instance does so.
// Instances that ran at the same time count once. An only instance counts only if it quits at once, because
// people also stop one again and again while they try a change.
func (a *app) noteQuit(inst *instance) (isFailing bool) {
	at := inst.Left.At
	if inst.stay(at) >= stayTime {
		return false
	}
	a.Quits = slices.DeleteFunc(a.Quits, func(quit int64) bool { return at-quit > quitMemory })
	if n := len(a.Quits); n == 0 || inst.Started >= a.Quits[n-1] {
		if a.up == 0 && inst.stay(at) >= failedStartTime {
			return false
		}
		a.Quits = append(a.Quits[max(n+1-failingQuits, 0):], at)
	}
	return len(a.Quits) == failingQuits
}

// wasFailingAt reports whether a deregistration is part of the last one that counted as a loss. Dubbo
// deregisters its interfaces one by one, and only the last of them makes the instance leave.
func (a *app) wasFailingAt(at int64) bool {
	return len(a.Quits) == failingQuits && at <= a.Quits[failingQuits-1] && at > a.Quits[failingQuits-2]
}
