package replica

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// When a majority of the members restarts, the log clock continues from its last entry, and so is behind by the
// downtime. It jumps ahead when a member that kept running returns. The period in between is a lag (consensus.Lag),
// and requests from that period have timestamps that are too early.
//
// Invariant: a provisional change loses against a conflicting write (a committed request for the same instance) that
// was really made later. Committed timestamps cannot change, so the returning member backdates its own change.
//
// For example, A and B are down from second 0 to 20, and C accepts v1 at second 10. At second 25, A commits v2 with
// the timestamp 5. C returns, learns that 5 means 25, and proposes v1 with a timestamp just below 5. So v2 stays.

// learnLags updates the lags of the log clock, and reports whether that has worked.
func (r *Replica) learnLags(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, maxProposalTimeout)
	defer cancel()
	correct, err := r.log.LagCorrection(ctx)
	if err == nil {
		r.correctLag = correct
	}
	return err == nil
}

// noteConflictingWrites remembers the time of the latest committed request for the instance of a change, because its
// tombstone may expire when the log clock jumps ahead. The caller holds mu, as for the functions below.
func (r *State) noteConflictingWrites(p *provisionalChange) {
	for _, at := range r.committed.RequestTimes(p.key.Ref()) {
		p.lastConflictAt = max(p.lastConflictAt, at)
	}
}

// maxConflicts limits the conflicting writes that a provisional change remembers.
const maxConflicts = 8

// conflictingWrite has the times of a committed request and of its proposal, on the log clock.
type conflictingWrite struct{ requested, proposed int64 }

// commit applies a command to the committed state. The provisional changes of its instance remember when it was proposed.
func (r *State) commit(cmd registry.Command, at int64) (registry.Result, error) {
	c, ok := cmd.(registrationChange)
	if !ok || r.provisional.count == 0 {
		return r.committed.Apply(cmd, at)
	}
	ref := c.RegistrationKey().Ref()
	changes := r.provisional.of(ref)
	if len(changes) == 0 {
		return r.committed.Apply(cmd, at)
	}
	known := r.committed.RequestTimes(ref)
	result, err := r.committed.Apply(cmd, at)
	for _, requested := range r.committed.RequestTimes(ref) {
		if slices.Contains(known, requested) {
			continue
		}
		date := conflictingWrite{requested: requested, proposed: registry.ProposedAt(cmd, at)}
		for _, p := range changes {
			recent := p.conflicts[max(len(p.conflicts)+1-maxConflicts, 0):]
			p.conflicts = slices.Concat(recent, []conflictingWrite{date})
		}
	}
	return result, err
}

// lagOf returns by how many milliseconds the timestamp of a conflicting write is too early.
//
// A timestamp needs a correction only if the clock was behind when it was computed, which is at the proposal. A
// request that was buffered during the outage and proposed after the lag is already right, even if its time lies
// within the lag.
func (r *Replica) lagOf(ref registry.InstanceRef, writtenAt int64) int64 {
	lag := r.correctLag(writtenAt) - writtenAt
	for _, p := range r.provisional.of(ref) {
		for _, date := range p.conflicts {
			if date.requested == writtenAt {
				return min(lag, r.correctLag(date.proposed)-date.proposed)
			}
		}
	}
	return lag
}

// beforeLaterWrites returns the time to propose for a request, or a sign of life, that this member heard at moment.
// That is moment itself, unless a later write to one of the instances has a timestamp from a lag. The result then lies
// before that timestamp.
func (r *Replica) beforeLaterWrites(moment time.Time, instances ...registry.InstanceRef) time.Time {
	if r.correctLag == nil {
		return moment
	}
	own := r.log.LogTime() - time.Since(moment).Milliseconds()
	dated := own
	for _, ref := range instances {
		writeTimes := r.committed.RequestTimes(ref)
		for _, p := range r.provisional.of(ref) {
			writeTimes = append(writeTimes, p.lastConflictAt)
		}
		for _, writtenAt := range writeTimes {
			if lag := r.lagOf(ref, writtenAt); lag > 0 && writtenAt+lag > own {
				dated = min(dated, writtenAt-maxClockStep.Milliseconds())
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
