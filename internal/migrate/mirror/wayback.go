package mirror

import (
	"context"
	"maps"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// disabling is an ephemeral instance that is disabled in the new registry. If an operator has done that and its
// client moves back, the mirror disables it in the old registry too, as the operator would.
//
// It does so only after the client has arrived, and copies no other override back. Nacos stores weight and enabled
// only together, and has no call that ends an override. So a weight, or an override of the copy that is undone later,
// would keep the instance enabled during its next drain or shutdown.
type disabling struct {
	since      time.Time // zero if it began before the mirror started
	left       time.Time // when the new registry stopped listing the client
	byOperator bool      // an override disables it, and has lasted longer than a client that shuts down
	wasAway    bool      // the old registry has been without the client meanwhile
}

// updateDisablings keeps instances disabled when their clients move back. Only one goroutine calls it for a service.
func (m *Mirror) updateDisablings(ctx context.Context, p *pair, lists [2]listing) (obstacles []Obstacle) {
	if !m.sides[0].receives {
		return nil
	}
	now := time.Now()
	p.mu.Lock()
	disablings := maps.Collect(maps.All(p.disablings))
	for a, i := range lists[1] {
		if _, known := disablings[a]; !known && i.Ephemeral && !i.Enabled && !i.isCopy() && p.duplicates[1][a] == nil {
			var d disabling
			if now.Sub(m.started) > surveyPeriod {
				d.since = now
			}
			disablings[a] = d
		}
	}
	p.mu.Unlock()
	for a, d := range disablings {
		back := lists[0][a]
		if back != nil && back.isCopy() {
			back = nil
		}
		keep, side, err := m.updateDisabling(ctx, p.service, &d, back, lists[1][a])
		if err != nil {
			text := "cannot copy an operator's change to this instance: " + err.Error()
			obstacles = append(obstacles, Obstacle{p.service.String(), a.String(), m.sides[side].Name, text})
			m.reads.addAfter(p.service, hiddenPeriod)
		}
		if keep {
			disablings[a] = d
		} else {
			delete(disablings, a)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.disablings = disablings
	return obstacles
}

// updateDisabling reports whether d goes on. back is the client in the old registry, and here is what the new one
// lists at its address; nil for none. With an error it returns the side that failed.
func (m *Mirror) updateDisabling(ctx context.Context, service rollcall.Service, d *disabling, back, here *entries) (keep bool, side int, err error) {
	now := time.Now()
	switch {
	case here == nil || here.isCopy():
		if d.left.IsZero() {
			d.left = now
		}
		if !d.byOperator || back == nil && now.Sub(d.left) >= overrideMemory {
			return false, 0, nil
		}
		m.reads.addAfter(service, time.Second)
	case here.Enabled:
		return false, 0, nil
	default:
		d.left = time.Time{}
		if !d.byOperator && now.Sub(d.since) >= m.cfg.MoveTime {
			if _, d.byOperator, err = m.sides[1].Admin.HasOverride(ctx, service, here.Instance); err != nil {
				return true, 1, err
			}
		}
	}
	d.wasAway = d.wasAway || back == nil
	if back == nil || !d.wasAway || !d.byOperator {
		return true, 0, nil
	}
	disabled := back.Instance
	disabled.Enabled = false
	if err := m.sides[0].Admin.Update(ctx, service, disabled); err != nil {
		return true, 0, err
	}
	m.log.Info("a disabled instance has moved back, and stays disabled", "service", service.String(), "instance", back.Addr(), "registry", m.sides[0].Name)
	return false, 0, nil
}
