package problem

import (
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// ClusterSubject translates the subject of a client problem from v0.5.0. That release reported these problems for
// each member, with the member's address before the subject. ok is false for all other subjects.
//
// Remove in v0.7.0, with its callers.
func ClusterSubject(kind, former string) (subject string, ok bool) {
	_, subject, hasMember := strings.Cut(former, "/")
	isOfClients := kind == opsv1.KindConfigLoop || kind == opsv1.KindLogin && strings.HasPrefix(subject, "clients-")
	return subject, hasMember && isOfClients
}
