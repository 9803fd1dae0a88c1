package opsv1

// Phrase is the code of an English text, with the values in that text. Programs decide and translate
// by it, because the wording can change. Texts of earlier releases and some rare texts have no code.
type Phrase struct {
	Code   string            `json:"code"` // such as "config-not-found"
	Values map[string]string `json:"values,omitempty"`
	// Cause is the part of the text that says why, if that part has a code. Otherwise it is the value "cause".
	Cause *Phrase `json:"cause,omitempty"`
}

// Notice tells a person about the limits of an answer or of a change.
type Notice struct {
	Text string  `json:"text"`
	Code *Phrase `json:"textCode,omitempty"`
	// Warning is true if the reader may have to act.
	Warning bool `json:"warning,omitempty"`
}

// Objection is something that a change would lose or expose. It stops the change until the parameter accept covers it.
type Objection struct {
	Kind    string `json:"kind"`              // such as "hotfix"
	Subject string `json:"subject,omitempty"` // such as "prod/PAY/till.properties@2"
	// Accept is the value of the parameter accept that covers this objection and no other.
	Accept string  `json:"accept"`
	Text   string  `json:"text"`
	Code   *Phrase `json:"textCode,omitempty"`
}

// StateHeader tells programs why a server answers with status 503 and a plain text.
const StateHeader = "X-Rollcall-State"

// The values of [StateHeader].
const (
	// StateStarting: the server serves nothing yet, and has not carried out the request.
	StateStarting = "starting"
	// StateWaiting: the server fails its readiness check, because it has no data and waits instead of starting empty.
	StateWaiting = "waiting"
	// StateAvoided: the member fails its readiness check, but still answers requests.
	StateAvoided = "avoided"
)
