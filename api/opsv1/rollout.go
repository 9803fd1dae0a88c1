package opsv1

// The states of a rollout.
const (
	RolloutUnfinished = "unfinished" // its gray release remains, and waits for a person
	RolloutPromoted   = "promoted"
	RolloutAborted    = "aborted"
)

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
