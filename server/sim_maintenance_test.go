package server

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
)

// maintenanceWorkload begins and ends the maintenance of two nested networks, while instances register in and
// beside them. The instances send no heartbeats, so they also leave.
type maintenanceWorkload struct {
	world    *world
	random   *rand.Rand
	service  registry.ServiceKey
	ends     atomic.Int64 // the marks that have ended
	wasWrong bool         // at the last check
}

func runMaintenance(w *world, random *rand.Rand) []invariant {
	m := &maintenanceWorkload{world: w, random: random, service: simService()}
	m.service.Name = "laptops"
	w.spawn(m.step)
	return []invariant{{name: "networks in maintenance drain their instances, and no others", always: m.check, finally: func() error {
		if m.ends.Load() == 0 {
			return errors.New("no maintenance has ended")
		}
		return nil
	}}}
}

func (m *maintenanceWorkload) step() time.Duration {
	w := m.world
	run, _ := pick(m.random, w.machines...).reach(m.random.IntN(len(w.machines)))
	if run == nil || !w.busy.Load() {
		return time.Second
	}
	ctx, cancel := context.WithTimeout(w.ctx, simTimeout)
	defer cancel()
	ip := fmt.Sprintf("10.8.%d.%d", m.random.IntN(3), m.random.IntN(4))
	i := registry.Instance{IP: ip, Port: 80, Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true}
	_ = run.components.core.Register(ctx, httpCause(), naming.Registration{Service: m.service, Instance: i}) // either outcome is fine
	m.toggle(ctx, run, netip.MustParsePrefix(pick(m.random, "10.8.0.0/23", "10.8.1.0/24")))
	return between(m.random, time.Second, 3*time.Second)
}

// toggle begins the maintenance of a network, or ends it if the member has it.
func (m *maintenanceWorkload) toggle(ctx context.Context, run *simRun, network netip.Prefix) {
	order := traffic.Order{Action: traffic.Maintain}
	if slices.ContainsFunc(run.components.core.Marks(), func(mark *registry.Mark) bool { return mark.Network == network }) {
		order.Action = traffic.Undrain
	}
	plan, err := run.components.traffic.PlanAddress(ctx, order, traffic.Address{Network: network}, func(registry.ServiceKey) bool { return true })
	if err == nil && run.components.traffic.Carry(ctx, httpCause(), plan, confirm.Everything()) == nil {
		m.ends.Add(int64(len(plan.Ends)))
	}
}

// check tolerates a single difference, because it may read a member while that applies a mark.
func (m *maintenanceWorkload) check() error {
	err := m.compare()
	if m.wasWrong && err != nil {
		return err
	}
	m.wasWrong = err != nil
	return nil
}

func (m *maintenanceWorkload) compare() error {
	for _, run := range m.world.serving() {
		marks := run.components.core.Marks()
		view, _ := run.components.core.View(m.service)
		if view == nil {
			continue
		}
		for _, i := range view.Instances {
			isCovered := slices.ContainsFunc(marks, func(mark *registry.Mark) bool { return mark.Network.Contains(netip.MustParseAddr(i.IP)) })
			if i.Drained != isCovered {
				return fmt.Errorf("machine %d lists %s with drained=%t, want %t", run.machine.number, i.IP, i.Drained, isCovered)
			}
		}
	}
	return nil
}
