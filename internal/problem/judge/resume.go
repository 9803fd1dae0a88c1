package judge

import (
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// An instance that returns after a loss looks like a new process. Only its listener of configurations shows that it
// has just reconnected. The listener and the registration come in either order.

// comebackRetention is how long a comeback waits for its listener.
const comebackRetention = minute

// Resume is a listener that has reconnected, and so has not started.
type Resume struct {
	Listener
	Since int64 `json:"since"`
}

// comeback describes the run that was lost at the address of an instance.
type comeback struct {
	// former is the instance itself if it stayed registered.
	former      *instance
	started, at int64
}

// noteComeback remembers the lost run at the address of an instance that arrives, if there is one. It reports whether
// the listener of that run is back already.
func (j *Judge) noteComeback(inst *instance, at int64) (hasResumed bool) {
	former := inst.app.formerAt(inst)
	if former.Left == nil || !former.Left.IsLoss() || len(inst.app.Configs) == 0 {
		return false
	}
	j.comebacks[inst] = comeback{former: former, started: former.Started, at: at}
	return former.Left.hasResumed
}

// RecordResume lets the lost instances of a listener's process continue their run. It reports whether the other members
// need to learn of the listener.
func (j *Judge) RecordResume(r Resume) bool {
	r.IP = registry.CanonicalIP(r.IP)
	hadEnded := j.continueLife(&r)
	a, _ := j.appOf(&r.Listener)
	if a == nil {
		return hadEnded
	}
	instances := a.Instances.atHost(r.IP)
	if len(instances) == 0 {
		instances = a.Instances // only the name links them
	}
	for _, inst := range slices.Clone(instances) {
		if d := inst.Left; d != nil && d.At <= r.Since+clockSlack {
			d.hasResumed = true
		}
		inst.waits().noteResume(r.Since)
		j.continueRun(inst)
	}
	return true
}

// continueRun joins an instance that has come back with its lost run.
func (j *Judge) continueRun(inst *instance) {
	c, ok := j.comebacks[inst]
	if !ok || !inst.Up {
		return
	}
	delete(j.comebacks, inst)
	a := inst.app
	inst.Started = c.started
	if a.FailedStart == c.started {
		a.FailedStart = 0
	}
	if c.former != inst && slices.Contains(a.Instances.atHost(inst.IP), c.former) {
		a.Instances.remove(c.former)
		j.unindex(c.former)
	}
}

func (j *Judge) sweepComebacks() {
	maps.DeleteFunc(j.comebacks, func(_ *instance, c comeback) bool { return j.Now-c.at > comebackRetention })
}
