package opsv1

// Consequences is the answer of GET /rollcall/v1/consequences/accounts and /consequences/namespace. It says who would
// gain or lose access by a change.
type Consequences struct {
	// Notices also have the text of each objection, as a warning.
	Notices []Notice `json:"notices"`
	// Objections has all objections. Those about the clients of a token or an access key stop no request, because after a leak
	// the thief is such a client.
	Objections []Objection `json:"objections,omitempty"`
	// Needs is the parameter that answers the objections in place of accept: "credentials", "keepPermissions" or "force".
	Needs string `json:"needs,omitempty"`
	// Blocked is true if the server refuses the change in any case. The warnings in Notices say why.
	Blocked bool `json:"blocked,omitempty"`
	// Plan identifies what the answer names, except for clients. Send it as ifPlan with the change.
	Plan string `json:"plan"`
}

// Values of [Consequences.Needs].
const (
	NeedsCredentials     = "credentials"
	NeedsKeepPermissions = "keepPermissions"
	NeedsForce           = "force"
)

// Revocation is the answer of GET /rollcall/v1/revocation.
type Revocation struct {
	// Revoked is true if the user, role or permission has been deleted at some time.
	Revoked bool `json:"revoked"`
	// Known is false if the server may have forgotten that, because it keeps only the last 10,000 such records.
	Known bool `json:"known"`
}
