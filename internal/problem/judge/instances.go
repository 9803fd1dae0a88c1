package judge

import (
	"cmp"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/application"
)

// youngTime is the uptime below which an instance is young. One that reaches it has started well.
const youngTime = minute

// app is what is known about an application. There may be many, so the order of the fields leaves no padding.
type app struct {
	Key      application.Key    `json:"key"`
	Provides []*providedService `json:"provides"`
	// Instances holds the registered instances, the missing ones, and those that have left recently.
	Instances byAddress `json:"instances,omitempty"`
	Configs   []use     `json:"configs,omitempty"`

	// LongestUptime is the longest uptime of one of its instances.
	LongestUptime int64 `json:"longest,omitempty"`
	// LastGoodStart is the latest start of an instance that went on to run for youngTime. If there is none, it is the
	// first start.
	LastGoodStart int64 `json:"wellStarted"`
	// FailedStart is the latest start of a process that ended while it was young, or before it registered. A process
	// that ends because the application is scaled down does not count.
	FailedStart int64 `json:"failedStart,omitempty"`
	// Last is the departure that has left the application without an available instance, or nil.
	Last *Departure `json:"last,omitempty"`
	// AcceptedAt is when an operator resolved the problem of having no instance. It is reset to 0 when a process
	// starts.
	AcceptedAt int64 `json:"acceptedAt,omitempty"`
	// Mark is the demand that stands for the must-run mark. It counts the time without a process, and is nil until the
	// marked application first has none.
	Mark *demand `json:"mark,omitempty"`
	// DubboPorts is set only in the saved state of v0.5.0, instead of [instance.IsDubbo].
	DubboPorts []int32   `json:"dubboPorts,omitempty"`
	Shortage   *shortage `json:"shortage,omitempty"`
	Incident   *Incident `json:"incident,omitempty"`

	// Waits holds the recent waits of its registered instances.
	Waits map[address]*waitLog `json:"waits,omitempty"`

	// needsRound is true if a round must look at the application.
	needsRound bool
	// isResting is true if a round need not apply the rules to its incident; see rest.go.
	isResting bool
	// isForgotten is true once it has left [Judge.apps].
	isForgotten bool
	// UsesDubbo is true if it has provided a service of Dubbo, or has listened to one of its rules.
	UsesDubbo bool  `json:"dubbo,omitempty"`
	up        int32 // the number of available instances
}

// instance is one run of an application at an address. It is available while any of its registrations is.
// There may be millions, so the order of the fields leaves no padding.
type instance struct {
	IP      string      `json:"ip"`               // canonical
	Clients *connection `json:"client,omitempty"` // the gRPC connections that have registered it
	Started int64       `json:"started,omitempty"`
	// Left is its departure. It is nil if the instance is up, or has never been.
	Left *Departure `json:"left,omitempty"`
	Port int32      `json:"port"`
	Up   bool       `json:"up,omitempty"`
	// Missing is true if it is lost and counts for the shortage of its application.
	Missing bool `json:"vacant,omitempty"`
	IsDubbo bool `json:"dubbo,omitempty"`

	// isKeptOut is true if it is in a network in maintenance, and has never been available. Developers' laptops are like
	// that every day, so it opens no problem. [Judge.Sync] restores the field.
	isKeptOut                bool
	app                      *app
	registrations, available int32
}

func (i *instance) address() address { return address{i.IP, i.Port} }

// uptime returns how long the instance is known to have been available.
func (i *instance) uptime(now int64) int64 {
	switch {
	case i.isAwaited():
		return i.waits().Since - i.Started
	case i.Up:
		return now - i.Started
	case i.Left != nil:
		return max(i.Left.At-i.Started, 0)
	}
	return 0
}

// ranAt reports whether the process of an instance had not ended at a time. An instance that was drained or disabled
// counts as running until it is removed.
func (i *instance) ranAt(at int64) bool {
	d := i.Left
	return d == nil || d.At >= at || !d.IsLoss() && (i.registrations > 0 || d.RemovedAt >= at)
}

// instanceAt returns the instance of an application that is registered at an address. It adds one if there is none.
func (j *Judge) instanceAt(a *app, at address) *instance {
	if inst := a.Instances.find(at); inst != nil && (inst.registrations > 0 || j.needsSync) {
		return inst
	}
	inst := &instance{IP: at.ip, Port: at.port, app: a}
	a.Instances.add(inst)
	j.hosts.add(inst)
	j.departed++ // until it is up
	return inst
}

// arrive records that an instance has become available.
func (j *Judge) arrive(inst *instance, at int64) {
	a := inst.app
	j.revision++
	j.departed--
	a.up++
	a.Last = nil
	a.AcceptedAt = 0
	a.noteArrival(inst, at)
	hasResumed := j.notePendingResume(inst, at)
	// An instance that was only disabled, or was looking for a member, has not been restarted.
	if inst.Left == nil || inst.Left.IsLoss() && !inst.Left.Unconfirmed {
		inst.Started = at
	}
	inst.Up = true
	inst.Left = nil
	if hasResumed {
		j.continueRun(inst)
	}
}

// predecessorOf returns the instance that last left the address of inst, which is becoming available. That is inst
// itself if it has been available before. It also returns inst if there is no predecessor.
func (a *app) predecessorOf(inst *instance) *instance {
	if inst.Left != nil {
		return inst
	}
	upTo := a.Instances.upTo(inst.address())
	return cmp.Or(upTo[:len(upTo)-1].find(inst.address()), inst)
}

// depart records that an instance is no longer available.
func (j *Judge) depart(inst *instance, d *Departure) {
	a := inst.app
	j.revision++
	j.departed++
	a.noteUptime(inst, d.At)
	a.up--
	a.needsRound = true
	inst.Up = false
	inst.Left = d
	if (d.IsLoss() || d.How != Stopped && a.up == 0) && !d.Unconfirmed && inst.uptime(d.At) < youngTime {
		a.FailedStart = max(a.FailedStart, inst.Started)
	}
	if a.up == 0 {
		a.Last = d
	}
	if d.IsLoss() && j.departed <= maxDeparted {
		a.noteLoss(inst)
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

// keptOutAt returns the IP address of a registered instance of the application that is kept out, or "".
func (a *app) keptOutAt() string {
	i := slices.IndexFunc(a.Instances, func(inst *instance) bool { return inst.isKeptOut && isRegistered(inst) })
	if i < 0 {
		return ""
	}
	return a.Instances[i].IP
}

// runsWell reports whether an available instance of the application has at least the given uptime.
func (a *app) runsWell(now, uptime int64) bool {
	return a.up > 0 && slices.ContainsFunc(a.Instances, func(inst *instance) bool { return inst.Up && inst.uptime(now) >= uptime })
}
