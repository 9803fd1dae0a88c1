package replica

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// After an outage of a majority, the log dates requests too early until a member that has kept running returns; see
// consensus.Lag. The requests which that member has kept would win against later ones. So it dates each of them before
// the later requests for the same instance, which are called its rivals.

// learnLags updates the lags of the log's clock, and reports whether that has worked.
func (r *Replica) learnLags(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, maxProposalTimeout)
	defer cancel()
	correct, err := r.log.LagCorrection(ctx)
	if err == nil {
		r.correctLag = correct
	}
	return err == nil
}

// noteRival remembers the latest request that the log has for the instance of a change. A tombstone may run out when the
// log's clock catches up. The caller holds mu, as for the functions below.
func (r *State) noteRival(p *provisionalChange) {
	for _, at := range r.committed.RequestTimes(p.key.Ref()) {
		p.rivalAt = max(p.rivalAt, at)
	}
}

// beforeRivals returns the moment by which to date a request for some instances, or a sign of life of their client.
func (r *Replica) beforeRivals(moment time.Time, instances ...registry.InstanceRef) time.Time {
	if r.correctLag == nil {
		return moment
	}
	own := r.log.LogTime() - time.Since(moment).Milliseconds()
	dated := own
	for _, ref := range instances {
		rivals := r.committed.RequestTimes(ref)
		for _, p := range r.provisional.of(ref) {
			rivals = append(rivals, p.rivalAt)
		}
		for _, rival := range rivals {
			if corrected := r.correctLag(rival); corrected > max(own, rival) {
				dated = min(dated, rival-maxClockStep.Milliseconds())
			}
		}
	}
	return moment.Add(time.Duration(dated-own) * time.Millisecond)
}

// instancesOf returns the instances on which the date of a queued command has an effect.
func (r *State) instancesOf(cmd registry.Command) []registry.InstanceRef {
	switch c := cmd.(type) {
	case *registry.Deregister:
		return []registry.InstanceRef{c.RegistrationKey().Ref()}
	case *registry.DropOverride:
		return []registry.InstanceRef{{Service: c.Service, Instance: c.Target.Identity()}}
	case *registry.DetachClient:
		return r.committed.InstancesOfClient(c.Client)
	}
	return nil
}
