package opsv1

// Members is the answer of GET /rollcall/v1/members.
type Members struct {
	// Leader is the ID of the leader; empty if the answering member knows none.
	Leader string `json:"leader"`
	// Provisional is the number of changes that the answering member has applied without the
	// others. It proposes them until they are in the log.
	Provisional int `json:"provisional"`
	// Tolerates is the number of further voters that may fail before the cluster loses its majority.
	Tolerates int      `json:"tolerates"`
	Members   []Member `json:"members"`
	// SecondSecret is missing unless a member is known to have a second cluster secret.
	SecondSecret *SecondSecret `json:"secondSecret,omitempty"`
}

// SecondSecret is the state of a rotation of the cluster secret. Of the two secrets, it describes the one with
// which the answering member does not dial.
type SecondSecret struct {
	// AcceptedByAll says whether all members accept it, and DialedByAny whether it is the main secret of any.
	// Each is yes, no or unknown.
	AcceptedByAll string `json:"acceptedByAll"`
	DialedByAny   string `json:"dialedByAny"`
	// RefusedBy and DialedBy have the IDs of the members that do not accept it, and of those that dial with it.
	RefusedBy []string `json:"refusedBy,omitempty"`
	DialedBy  []string `json:"dialedBy,omitempty"`
	// Unknown has the IDs of the members that do not answer, or whose version cannot tell.
	Unknown []string `json:"unknown,omitempty"`
}

// Member is one server of a cluster.
type Member struct {
	ID      string `json:"id"`
	Address string `json:"address"` // for other members
	Server  string `json:"server"`  // host:port for clients
	// Role is leader, voter or observer, and standalone without a cluster. Observers have all
	// data and do not vote.
	Role string `json:"role"`
	// State is up or down, as the answering member sees it.
	State string `json:"state"`
	Self  bool   `json:"self,omitempty"` // the member that answers
	// Drained is true for a member that has moved its clients to other members. It accepts
	// clients again after a restart, or after ten minutes.
	Drained bool `json:"drained,omitempty"`
	// Lag is the number of log entries that the member had not applied at the last contact. Seen
	// is the time of that contact, in milliseconds since the epoch.
	Lag  uint64 `json:"lag"`
	Seen int64  `json:"seen"`
	// Version is the version of Rollcall, Auth whether clients must log in, and Clients the number of
	// gRPC connections. They are missing if the member has not reported them.
	Version string `json:"version,omitempty"`
	Auth    *bool  `json:"auth,omitempty"`
	Clients *int   `json:"clients,omitempty"`
	// NotInForce has the settings whose values on this member differ from the values that leaders act on.
	NotInForce []Setting `json:"notInForce,omitempty"`
	// Problems are the states that need an operator's attention, the most serious first.
	Problems []MemberProblem `json:"problems,omitempty"`
}

// MemberProblem is a state of a member that needs an operator's attention.
type MemberProblem struct {
	// Kind is one of the constants below, or a problem with the replicated log: disk, apply, log,
	// digest, join, other-cluster, link or replaced. Later versions may add others.
	Kind   string `json:"kind"`
	Text   string `json:"text"`             // a sentence for people that does not name the member
	Advice string `json:"advice,omitempty"` // what to do, unless Text says it
	// Chinese has both texts in Chinese. Messages of the operating system in them stay in English.
	Chinese MemberProblemTexts `json:"zh,omitzero"`
}

// MemberProblemTexts are the texts of a [MemberProblem] in another language.
type MemberProblemTexts struct {
	Text   string `json:"text"`
	Advice string `json:"advice,omitempty"`
}

// Kinds of problems of members.
const (
	ProblemDown        = "down"        // it neither reports nor answers
	ProblemUnreachable = "unreachable" // it reports to the leader, but cannot be called
	ProblemNoLeader    = "no-leader"   // it has no contact with a leader
	ProblemDistant     = "distant"     // its answers take long
	ProblemLag         = "lag"         // it applies the log late
	ProblemAuth        = "auth"        // authentication is off on it, and on for others
	ProblemVersion     = "version"     // it runs another version than most
	ProblemClock       = "clock"       // its clock differs from the time of the cluster
	ProblemDiskSpace   = "disk-space"  // its disk is nearly full
	ProblemCopying     = "copying"     // it is getting data that it lacks, usually because it is new
	ProblemBehind      = "behind"      // it has a leader, but cannot confirm that its data is current
	ProblemOverload    = "overload"    // it is short of processor time, and has another problem with the cluster
	ProblemDamage      = "damage"      // it has found a damaged file while running
	ProblemSettings    = "settings"    // its settings differ from those of most members, or from those in force
	ProblemSecret      = "secret"      // it refuses the cluster secret of another member, or the reverse, during a rotation
)

// MemberDrained is the answer of POST /rollcall/v1/members/{id}/drain.
type MemberDrained struct {
	Clients int `json:"clients"` // that were asked to reconnect to other members
	// Remaining is the number of clients that are connected to the member afterwards.
	Remaining int `json:"remaining"`
}
