package consensus

// ProblemKind classifies a [Problem]. Members of later versions may report other kinds.
type ProblemKind string

// The kinds of problems.
const (
	// ProblemDisk means that the member's disk is full, fails or hangs.
	ProblemDisk ProblemKind = "disk"
	// ProblemApply means that the member does not apply committed entries.
	ProblemApply ProblemKind = "apply"
	// ProblemLog means that the member has committed entries that the leader lacks. It stops.
	ProblemLog ProblemKind = "log"
	// ProblemDigest means that the member's durable state differs from that of others.
	ProblemDigest ProblemKind = "digest"
	// ProblemJoin means that the member and the others refuse each other, for example because
	// of another secret. A member that reaches nobody does not have this problem.
	ProblemJoin ProblemKind = "join"
	// ProblemOtherCluster means that servers of another cluster keep connecting to the member.
	ProblemOtherCluster ProblemKind = "other-cluster"
	// ProblemLink means that the member reaches the leader, but the leader does not reach it.
	ProblemLink ProblemKind = "link"
	// ProblemReplaced means that a server with another ID answers at the member's address.
	ProblemReplaced ProblemKind = "replaced"
)

// Problem is a fault of one member. The zero value means that none is known.
type Problem struct {
	Kind ProblemKind `json:"kind"`
	// Text has the cause and the remedy, for operators. It does not name the member.
	Text string `json:"text"`
}

// Problem returns the most serious problem of this member of a cluster. It may be called before
// the log is ready. The lack of a leader is not a problem of a member, see [Log.Leader].
func (l *Log) Problem() Problem {
	if c := l.clusterPart(); c != nil {
		return c.problem()
	}
	return Problem{}
}

// problem implements [Log.Problem].
func (c *cluster) problem() Problem {
	if err := c.disk.get(); err != nil {
		return Problem{ProblemDisk, err.Error()}
	}
	return Problem{}
}
