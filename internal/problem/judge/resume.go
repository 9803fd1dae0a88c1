package judge

import (
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// An instance that returns after a loss looks like a new process. Only its listener of configurations shows that it
// has just reconnected. The listener and the registration come in either order.

// resumeWindow is how long a pendingResume waits for its listener.
const resumeWindow = minute

// Resume is a listener that has reconnected, and so has not started.
type Resume struct {
	Listener
	Since int64 `json:"since"`
}

// pendingResume describes the run that was lost at the address of an instance.
type pendingResume struct {
	// former is the instance itself if it stayed registered.
	former      *instance
	started, at int64
}

// notePendingResume remembers the lost run at the address of an instance that arrives, if there is one. It reports whether
// the listener of that run is back already.
func (j *Judge) notePendingResume(inst *instance, at int64) (hasResumed bool) {
	former := inst.app.predecessorOf(inst)
	if former.Left == nil || !former.Left.IsLoss() || len(inst.app.Configs) == 0 {
		return false
	}
	j.pendingResumes[inst] = pendingResume{former: former, started: former.Started, at: at}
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
	c, ok := j.pendingResumes[inst]
	if !ok || !inst.Up {
		return
	}
	delete(j.pendingResumes, inst)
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

func (j *Judge) sweepPendingResumes() {
	maps.DeleteFunc(j.pendingResumes, func(_ *instance, c pendingResume) bool { return j.Now-c.at > resumeWindow })
}
