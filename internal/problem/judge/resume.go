package judge

import (
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// An instance that returns after a loss looks like a new process. Only the process's configuration listener can show
// that it has just reconnected, in which case the instance resumes its run and keeps its start time.
//
// The listener and the registration arrive in either order. If the registration is first, a pendingResume waits for the
// listener. If the listener is first, it sets Departure.hasResumed.

// resumeWindow is how long a listener may take to show that its process has only reconnected.
const resumeWindow = minute

// Resume reports a listener that has reconnected, which shows that its process has not restarted.
type Resume struct {
	Listener
	Since int64 `json:"since"`
}

// pendingResume describes the lost run at the address of an instance, which the instance may turn out to continue.
type pendingResume struct {
	// former is the lost instance. It is the same instance if that stayed registered.
	former      *instance
	started, at int64 // when the lost run started, and when the instance came back
}

// notePendingResume remembers the lost run, if any, at the address of an instance that becomes available. It reports
// whether the listener of that run has already reconnected.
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

// continueRun merges an instance that has come back with its lost run. The instance gets the start time of that run,
// which no longer counts as a failed start.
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
