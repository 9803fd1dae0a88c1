package opsv1

// With the setting auth: anonymous, AnonymousUser makes the calls of SDKs that have no credentials of the server.
const (
	// AnonymousUser is built in. Its name has a space, so nobody can log in as this user, or change it.
	AnonymousUser = "anonymous client"
	// AnonymousRole is the only role of AnonymousUser.
	AnonymousRole = "ROLE_ANONYMOUS"
)

// Anonymous is the answer of GET /rollcall/v1/anonymous: what is open without a login, and who uses it.
type Anonymous struct {
	// Enabled is true if the member that answers has the setting auth: anonymous. Otherwise it ignores Grants.
	Enabled bool `json:"enabled"`
	// Grants are the permissions of [AnonymousRole].
	Grants []Grant `json:"grants"`
	// Namespaces has the namespaces that were created, are open, or that clients have used without a login, sorted by ID.
	Namespaces []AnonymousNamespace `json:"namespaces"`
	// Complete is false if there may be further clients. The warnings in Notices say why.
	Complete bool `json:"complete"`
	// Notices say since when and where the clients are known.
	Notices []Notice `json:"notices,omitempty"`
}

// AnonymousNamespace lists the clients without a login in one namespace.
type AnonymousNamespace struct {
	// Namespace is an ID. * stands for calls about all namespaces, such as those of /prometheus.
	Namespace string `json:"namespace"`
	// Open is true if [AnonymousRole] has a permission in the namespace.
	Open bool `json:"open"`
	// Use has the clients with an open gRPC connection, and those that have sent an HTTP request within two minutes.
	Use KeyUse `json:"use"`
}

// AnonymousClosing is the answer of POST /rollcall/v1/anonymous/close.
//
// The server objects if Breaks is not empty, or if Complete is false.
type AnonymousClosing struct {
	// Added and Removed are the changes to the permissions of [AnonymousRole]. Both are empty if nothing was open.
	Added   []Grant `json:"added"`
	Removed []Grant `json:"removed"`
	// Reopen has the permissions that open the namespace again, or all that were open.
	Reopen []Grant `json:"reopen"`
	// Breaks has the clients that lose a permission.
	Breaks []AnonymousNamespace `json:"breaks"`
	// Complete is false if there may be further clients. The warnings in Notices say why.
	Complete bool     `json:"complete"`
	Notices  []Notice `json:"notices,omitempty"`
	// Objections is set only in a dry run.
	Objections []Objection `json:"objections,omitempty"`
	// Plan identifies Added, Removed and the subjects of the objections. Send that of a dry run as ifPlan.
	Plan string `json:"plan"`
	// Done is false for a dry run.
	Done bool `json:"done"`
}
