package opsv1

// The values of [Rollout.State], besides [ConfigUnchanged].
const (
	RolloutPlanned    = "planned"    // the answer to a dry run
	RolloutRunning    = "running"    // a member runs it
	RolloutUnknown    = "unknown"    // no member runs it, except perhaps one that does not answer
	RolloutUnfinished = "unfinished" // its gray release remains, and waits for a person
	RolloutManual     = "manual"     // a command or the primary site runs it, or a person has chosen the percentage
	RolloutPromoted   = "promoted"
	RolloutAborted    = "aborted"
)

// Rollout is the answer of /rollcall/v1/config/rollout. It describes the latest gray release of a configuration for
// a percentage. Times are in milliseconds since 1970.
//
// Member, Warnings, Excused and the clients come from the memory of the member that runs or ran the rollout.
// They are missing or 0 after that member has stopped, except for the first failed clients of a rollout that it has ended.
type Rollout struct {
	ConfigKey
	// State is running, unknown, unfinished, manual, promoted or aborted. A POST may also answer planned for a dry run,
	// and unchanged if all clients get the content already. Wait while it is running or unknown.
	State string `json:"state"`
	// Reason says why the rollout is unfinished or aborted.
	Reason     string  `json:"reason,omitempty"`
	ReasonCode *Phrase `json:"reasonCode,omitempty"`
	// Percent is that of the latest step, and Release is the version of that step.
	Percent int   `json:"percent"`
	Release int64 `json:"release"`
	// Version is the normal version that has the content, if the state is promoted or unchanged.
	Version int64 `json:"version,omitempty"`
	// Base is the normal version from which the content stems. It is missing if the history no longer has it.
	Base int64 `json:"base,omitempty"`
	// PromotedBy is the user who has promoted a step of the server, without waiting for it.
	PromotedBy string `json:"promotedBy,omitempty"`
	// Ended is the time of the promotion or the abort, and EndVersion is the version that ended the gray release.
	Ended      int64 `json:"ended,omitempty"`
	EndVersion int64 `json:"endVersion,omitempty"`
	// User has started or continued the rollout. ByServer is set if a server runs it, or has made its latest step.
	User     string `json:"user,omitempty"`
	ByServer bool   `json:"byServer,omitempty"`
	// Steps has the percentages that were published, and then those that are planned. HoldMillis says how long each is watched.
	Steps      []int `json:"steps,omitempty"`
	HoldMillis int64 `json:"holdMillis,omitempty"`
	// Message is the user's message, which the promotion gets.
	Message string `json:"message,omitempty"`
	// HoldEnds is the earliest end of the current step. It is missing until the selected clients have fetched the step.
	HoldEnds int64 `json:"holdEnds,omitempty"`
	// Member runs or ran the rollout, as host:port for clients. It is missing on a standalone server.
	Member string `json:"member,omitempty"`
	RolloutClients
	// Excused counts the clients that have ended with the content, but have not failed.
	Excused []Excuse `json:"excused,omitempty"`
	// Warnings say why the rollout tests less than its user may expect.
	Warnings []RolloutWarning `json:"warnings,omitempty"`
	// Plan has the steps of a dry run, and Listeners counts all listeners at that time. Kept counts those of them that keep
	// the content of another gray release. Applications counts the applications that must try the content at this site.
	Plan         []RolloutStep `json:"plan,omitempty"`
	Listeners    int           `json:"listeners,omitempty"`
	Kept         int           `json:"kept,omitempty"`
	Applications int           `json:"applications,omitempty"`
}

// RollCall names the members because of which a rollout cannot start.
type RollCall struct {
	// Outdated lists the members whose release cannot probe the clients of a step, as host:port. Only a server of v1.4
	// sets it.
	Outdated []string `json:"outdated,omitempty"`
	// Unjudged lists the members that cannot report client failures.
	Unjudged []Unanswered `json:"unjudged,omitempty"`
	// CountsEnds is false for a server of v1.4, which also lacks [GrayRule.Also] and [GrayRule.RankBy].
	CountsEnds bool `json:"countsEnds,omitempty"`
}

// RolloutStep is a step that a rollout would take. A step that adds no client is not watched.
type RolloutStep struct {
	Percent int `json:"percent"`
	// Clients counts the present listeners that would have the new content after the step.
	Clients int `json:"clients"`
	// Applications counts their applications. Names has the first of those that no earlier step reaches.
	Applications int      `json:"applications,omitempty"`
	Names        []string `json:"names,omitempty"`
	// Added is set for a step that nobody has asked for. It selects a client of each application that the others leave out.
	Added bool `json:"added,omitempty"`
}

// RolloutWarning is one of [Rollout.Warnings].
type RolloutWarning struct {
	Warning     string  `json:"warning"`
	WarningCode *Phrase `json:"warningCode,omitempty"`
}

// RolloutClients compares the clients that have fetched the content of a rollout with the other listeners.
type RolloutClients struct {
	// Fetched counts the clients that have fetched the new content. Failed says how many of them failed
	// afterwards. Failures describes the first failed clients.
	Fetched  int             `json:"fetched"`
	Failed   int             `json:"failed"`
	Failures []ClientFailure `json:"failures,omitempty"`
	// Others counts the other listeners. OthersFailed says how many of them failed.
	Others       int `json:"others"`
	OthersFailed int `json:"othersFailed"`
}
