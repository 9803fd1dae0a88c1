package cluster

import (
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// rollingRestart is how long a member may have values that are not in force. Until then it is taken for
// one of the first members of a rolling restart.
const rollingRestart = 10 * time.Minute

// Settings is what a member tells the others about its settings.
type Settings struct {
	// Compared has the values of the settings that should be equal on all members, by name.
	Compared map[string]string `json:"settings,omitempty"`
	// NotInForce has the settings whose values the leader does not act on, and Lasted says for how long
	// the member has had any.
	NotInForce []opsv1.Setting `json:"notInForce,omitempty"`
	Lasted     time.Duration   `json:"notInForceFor,omitempty"`
}

// lastingDifferences describes the settings that are not in force, if no rolling restart explains them.
func (s *Settings) lastingDifferences() (list []problem.Text) {
	if s.Lasted < rollingRestart {
		return nil
	}
	for _, d := range s.NotInForce {
		list = append(list, problem.Textf("%s is %s, but the cluster uses %s", "%s 是 %s，但生效的是 %s", d.Name, d.Own, d.InForce))
	}
	return list
}
