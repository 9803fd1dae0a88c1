package problem

import "time"

// End says why a problem has left the list.
type End struct {
	Reason EndReason `json:"reason"`
	// By is the user who resolved the problem or deleted its subject, if that is known.
	By string `json:"by,omitempty"`
}

// EndReason is the reason of an [End]. Only [Recovered] is good news.
type EndReason string

// The reasons.
const (
	// Recovered means that the subject works again.
	Recovered EndReason = "recovered"
	// Deleted means that the service or the configuration was deleted.
	Deleted EndReason = "deleted"
	// Resolved means that a person has said that the state is intended.
	Resolved EndReason = "resolved"
	// Forgotten means that the server no longer watches the subject, which has not recovered.
	Forgotten EndReason = "forgotten"
	// Replaced means that the incident goes on under another entry, or that another version has
	// replaced the harmful one.
	Replaced EndReason = "replaced"
)

// Resolution is a person's statement that a state is intended. It concerns what happened before its time.
type Resolution struct {
	// Time is in milliseconds, by the clock of the cluster.
	Time   int64  `json:"time"`
	By     string `json:"by,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Namespace, Group and Application name an application whose present size becomes its usual size.
	// They may be empty. For a problem of the server, see [Resolution.SetServerProblem].
	Namespace   string `json:"namespace,omitempty"`
	Group       string `json:"group,omitempty"`
	Application string `json:"application,omitempty"`
	// Config is a version that is no longer suspected, or nil.
	Config *Config `json:"config,omitempty"`
}

// SetServerProblem makes r the resolution of a problem with an [Problem.Occurrence]. It is stored like that of an
// application without a namespace, which cannot exist, so that members of all releases keep the same data.
func (r *Resolution) SetServerProblem(p *Problem) {
	r.Group = p.Occurrence
	r.Application = p.ID()
}

// ServerProblem returns the ID and the occurrence that [Resolution.SetServerProblem] has set, or empty strings.
func (r *Resolution) ServerProblem() (id, occurrence string) {
	if r.Namespace != "" {
		return "", ""
	}
	return r.Application, r.Group
}

// Silence says why a problem is not sent.
type Silence struct {
	// ID is the number of the silence. It is 0 if a member is silenced because it was drained or stopped.
	ID int64
	// Until is when the problem will be sent, if it is still open.
	Until time.Time
	// Ended is true if the silence is over, and covers the problem only while that recovers.
	Ended  bool
	By     string
	Reason Text
}
