package consensus

import (
	"strings"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// SkippedRoundAdvice says how to repair a member that is two rounds ahead of or behind others in a rotation of the secret.
const SkippedRoundAdvice = "If a round of a rotation was skipped, restart the member with both secrets: " +
	"in cluster-secret-file the one that most members have there, and the other in cluster-second-secret-file"

// Secrets returns the fingerprints of this member's secrets. They are empty on a standalone server.
func (l *Log) Secrets() peer.Fingerprints {
	if l.cfg.Cluster == nil {
		return peer.Fingerprints{}
	}
	return l.cfg.Cluster.Security.Fingerprints()
}

// IsAboutSecret reports whether the cause is a refused secret. It reads the text, because the symptom may come from another member.
func (s Symptom) IsAboutSecret() bool {
	return s.Kind == SymptomJoin && strings.Contains(s.Text, peer.ErrSecret.Error())
}

// refusalOfLeader returns a symptom if the leader accepts this member's secret, but this member refuses the leader's.
// The member learns that from the answers to its reports, because a refused dialer is anonymous.
func (c *cluster) refusalOfLeader() Symptom {
	if noticed := c.symptoms.noticedByLeader(c.cfg.ID); noticed.IsAboutSecret() {
		return noticed
	}
	return Symptom{}
}
