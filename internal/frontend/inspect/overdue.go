package inspect

import (
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// whyOverdue returns the sentences that explain why an instance without heartbeats is still
// listed, if problems of members are the reason. They begin with a space.
func whyOverdue(candidates []opsv1.Candidate, warnings func() []opsv1.Warning) string {
	i := slices.IndexFunc(candidates, func(c opsv1.Candidate) bool { return c.ExpiresIn != nil && *c.ExpiresIn == 0 })
	if i < 0 {
		return ""
	}
	var problems []string
	for _, w := range warnings() {
		if w.Kind == opsv1.WarnMember {
			problems = append(problems, w.Text)
		}
	}
	if problems == nil {
		return ""
	}
	c := &candidates[i]
	silence := (time.Duration(*c.SinceBeat) * time.Millisecond).Round(time.Second)
	return " The last known heartbeat of " + hostPort(c.IP, c.Port) + " was " + silence.String() + " ago. Instances expire late while a member is unreachable, " +
		"and do not expire while there is no leader. Current problems: " + strings.Join(problems, "; ") + "."
}
