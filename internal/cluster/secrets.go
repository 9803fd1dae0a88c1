package cluster

import (
	"cmp"
	"context"
	"errors"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// This file compares the secrets of the members during a rotation. For the log, a refused secret is a broken link like any other.

// ErrSecrets tells probes that this member and another refuse each other's secret in at least one direction.
var ErrSecrets = errors.New("this member's cluster secrets do not match those of another member. " + consensus.SkippedRoundAdvice)

// SecretsMatch reports whether this member is free of [ErrSecrets]. It may be called while the member joins.
func (n *Node) SecretsMatch() bool { return n.diagnose().secretsMatch(n.id, n.log.Symptom()) }

// hasSkippedRound reports whether this member has the problem [opsv1.ProblemSecret].
func (n *Node) hasSkippedRound() bool { return len(n.diagnose().mismatches(n.id, staysRefused)) > 0 }

// compareSecrets polls the members, so that the first probe already finds a skipped round. A member without a second
// secret needs that too, because it may have just begun the last round.
func (n *Node) compareSecrets(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, shortTimeout)
	defer cancel()
	n.poll(ctx, answerTime)
}

// secretsMatch implements [Node.SecretsMatch]. A single refusal counts, because a rolling restart continues after one good probe.
func (d *diagnosis) secretsMatch(self string, symptom consensus.Symptom) bool {
	return !symptom.IsAboutSecret() && len(d.mismatches(self, isRefused)) == 0
}

// isRefused reports whether a member has refused the secret of the latest call.
func isRefused(c contact) bool { return errors.Is(c.err, peer.ErrSecret) }

// staysRefused is like isRefused, but ignores a member that stops during a handshake, which looks the same.
func staysRefused(c contact) bool { return isRefused(c) && hasLasted(c.failing) }

// ownSecrets returns the secrets of the member that answers.
func (d *diagnosis) ownSecrets() peer.Fingerprints {
	for i := range d.members {
		if d.members[i].Self {
			return d.contacts[d.members[i].ID].status.Secrets
		}
	}
	return peer.Fingerprints{}
}

// mismatches returns the addresses of the members that refuse the main secret of the member id, or whose main secret it refuses.
// The refused member must have a second secret, because otherwise no rotation explains the refusal.
//
// Nobody knows which secret is the new one, so both ends of such a link count as wrong, unless one has the same secrets as most members.
func (d *diagnosis) mismatches(id string, refused func(contact) bool) (addresses []string) {
	own := d.ownSecrets()
	secrets := map[string]peer.Fingerprints{} // zero for the members that refuse own.Main
	for other, c := range d.contacts {
		if c.answers() {
			secrets[other] = c.status.Secrets
		} else if refused(c) {
			secrets[other] = peer.Fingerprints{}
		}
	}
	refuses := func(acceptor, dialer peer.Fingerprints) bool {
		isKnown := acceptor.Main != "" || dialer.Main == own.Main
		return isKnown && dialer.Second != "" && !acceptor.Accepts(dialer.Main)
	}
	its, known := secrets[id]
	if !known {
		return nil
	}
	alike := 0
	for i := range d.members {
		switch other, known := secrets[d.members[i].ID]; {
		case !known:
		case other == its:
			alike++
		case refuses(its, other), refuses(other, its):
			addresses = append(addresses, d.members[i].Address)
		}
	}
	if alike > len(d.members)/2 {
		return nil
	}
	return addresses
}

// otherSecret returns the fingerprint of the secret that [opsv1.SecondSecret] describes, or "" if there is none.
// The last status of a member that is down counts, because it may return with that secret.
func (d *diagnosis) otherSecret() string {
	own := d.ownSecrets()
	other := own.Second
	for i := range d.members {
		if its := d.contacts[d.members[i].ID].status.Secrets; its.Second == own.Main {
			other = cmp.Or(other, its.Main)
		} else {
			other = cmp.Or(other, its.Second)
		}
	}
	return other
}

// secondSecret returns the state of a rotation, or nil if there is none.
func (d *diagnosis) secondSecret() *opsv1.SecondSecret {
	second := d.otherSecret()
	if second == "" {
		return nil
	}
	s := &opsv1.SecondSecret{AcceptedByAll: "yes", DialedByAny: "no"}
	for i := range d.members {
		id := d.members[i].ID
		switch c := d.contacts[id]; {
		case !c.answers():
			s.Unknown = append(s.Unknown, id)
		case c.status.Secrets.Main == second:
			s.DialedBy = append(s.DialedBy, id)
		case c.status.Secrets.Second != second:
			s.RefusedBy = append(s.RefusedBy, id)
		}
	}
	if len(s.Unknown) > 0 {
		s.AcceptedByAll, s.DialedByAny = "unknown", "unknown"
	}
	if len(s.RefusedBy) > 0 {
		s.AcceptedByAll = "no"
	}
	if len(s.DialedBy) > 0 {
		s.DialedByAny = "yes"
	}
	return s
}
