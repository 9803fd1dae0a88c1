package auth

import (
	"crypto/sha256"
	"net/netip"
	"slices"
	"time"
)

// MaxDrain is the longest drain that a permission for [KindDrain] allows.
const MaxDrain = time.Hour

// The parameter drainFor below is the time limit of a drain. It is 0 for a drain without a limit, and for any other
// change of instances.

func isShortDrain(drainFor time.Duration) bool { return drainFor > 0 && drainFor <= MaxDrain }

// AllowInstanceChange reports whether the rights include a change of the instances of a service.
func (r *Rights) AllowInstanceChange(service Resource, drainFor time.Duration) bool {
	drain := service
	drain.Kind = KindDrain
	return r.Allow(Write, service) || isShortDrain(drainFor) && r.Allow(Write, drain)
}

// NeedsShortDrain reports whether the rights exclude a change in every service, but include a drain of at most [MaxDrain].
func (r *Rights) NeedsShortDrain(drainFor time.Duration) bool {
	return !isShortDrain(drainFor) && r.AllowSome(Write, Resource{Kind: KindDrain}) && !r.AllowSome(Write, Resource{})
}

// A shutdown hook drains with a machine token, and nobody reads its errors. So its refusal opens a problem.

// NoteRefusedDrain records that the credentials of a drain were refused, if they are a machine token that has
// expired or was removed.
func (a *Authorizer) NoteRefusedDrain(c Credentials, refusal *Error) {
	if refusal.IsFinal() && len(c.Token) == machineLength && a.guard.dir.hasIssued(c.Token) {
		a.refusedDrains.note(c.Address, refusal.Text, a.guard.now())
	}
}

// NoteRefusedDrain records that the permissions of a machine token do not cover a drain. It does nothing for other callers.
func (c Caller) NoteRefusedDrain(from netip.Addr, why error) {
	if c.id.machine != nil {
		c.by.refusedDrains.note(from, refuse(Forbidden, "%s: %v", c.Name(), why).Text, c.by.guard.now())
	}
}

// hasIssued reports whether a machine token exists, or is remembered as revoked.
func (d *Directory) hasIssued(token string) bool {
	hash := sha256.Sum256([]byte(token))
	if d.machineToken(hash[:]) != nil {
		return true
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	return slices.Contains(d.revoked, MachineToken{Hash: hash[:]}.fingerprint())
}
