package health

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/health/probe"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// target is one persistent instance and the results of its probes. The same address in
// two services or namespaces is two targets. Only the goroutine of [Checker.Run] uses it.
type target struct {
	service *watched
	key     registry.InstanceKey // the address canonical
	cluster *registry.Cluster
	healthy bool // the health in the registry
	streak  int  // consecutive results that differ from healthy
	period  time.Duration
	due     time.Time
	place   int           // index in the queue, or nowhere
	running *runningProbe // the running probe, or nil
}

// runningProbe is one probe while it runs.
type runningProbe struct {
	target *target
	cancel context.CancelFunc
	probe  probe.Target
	result probe.Result // set by the worker before it finishes
	took   time.Duration
}

// watched is a service with targets.
type watched struct {
	key     registry.ServiceKey
	targets []*target
	readAt  time.Time // when the service was last read
}

// probeTarget returns what to probe. MYSQL ignores the cluster's check port, as in Nacos.
func (t *target) probeTarget() probe.Target {
	aim := probe.Target{Host: t.key.IP, Port: t.key.Port, Check: t.cluster.Checker}
	if !t.cluster.UseInstancePort && aim.Check.Type != registry.CheckMySQL {
		aim.Port = t.cluster.CheckPort
	}
	return aim
}

// healthChanges counts an outcome and reports whether it changes the target's health. A
// change takes the given number of equal outcomes in a row, or one refusal. Source: Nacos
// HealthCheckCommon.checkOK, checkFail and checkFailNow.
func (t *target) healthChanges(o probe.Outcome, times int) bool {
	if up := o == probe.Up; up == t.healthy {
		t.streak = 0
		return false
	}
	t.streak++
	return t.streak >= times || o == probe.Refused
}

// cancelProbe cancels the running probe. Its result is ignored.
func (t *target) cancelProbe() {
	if t.running != nil {
		t.running.cancel()
		t.running = nil
	}
}
