package opsv1

import (
	"crypto/sha256"
	"encoding/hex"
)

// Login is the answer of POST /rollcall/v1/login.
type Login struct {
	Token   string `json:"token"` // empty if a cookie has it
	Expires int64  `json:"expires"`
	// Warning says why the password is weak, if it is.
	Warning string `json:"warning,omitempty"`
	Self
}

// With the value SessionStored in SessionHeader, a login of Nacos starts a session that POST /rollcall/v1/logout can end.
const (
	SessionHeader = "X-Rollcall-Session"
	SessionStored = "stored"
)

// Logout says what has become of a session.
type Logout struct {
	// Ended is true if copies of the session no longer work.
	Ended bool `json:"ended"`
	// Reason says why the session may still be valid. It is empty if it has ended, or if the request had no session.
	Reason     string  `json:"reason,omitempty"`
	ReasonCode *Phrase `json:"reasonCode,omitempty"`
}

// Self is the answer of GET /rollcall/v1/self: the user who makes the request.
type Self struct {
	User  string `json:"user"`
	Admin bool   `json:"admin"`
	// Source is "ldap" or "oidc" for a company account, and empty for a local user.
	Source string `json:"source,omitempty"`
	// Auth reports whether the server requires a login.
	Auth bool `json:"auth"`
	// Anonymous is true if SDKs may nevertheless make some calls without one; see [Anonymous].
	Anonymous bool `json:"anonymous,omitempty"`
	// Namespaces are the namespaces in the user's permissions; * stands for any characters.
	// Administrators may access all namespaces.
	Namespaces []string `json:"namespaces,omitempty"`
	// Grants are the permissions of a user who is no administrator.
	Grants []Grant `json:"grants,omitempty"`
	// HidesCopies is true if the server lists an instance as its client has registered it, even
	// if `rollcall mirror` has registered a copy later.
	HidesCopies bool `json:"hidesCopies"`
	// KeepsCopies is true if the instances of a gRPC connection with [MirrorLabel] stay for a while
	// after the connection has closed.
	KeepsCopies bool `json:"keepsCopies"`
	// NacosGeneration is the value of the setting nacos-generation that is in force.
	NacosGeneration int `json:"nacosGeneration,omitempty"`
}

// MirrorLabel is the label of the gRPC connections of `rollcall mirror`. Its value is the address of the other
// registry.
const MirrorLabel = "rollcall.mirror"

// Users is the answer of GET /rollcall/v1/users.
type Users struct {
	Users []User `json:"users"`
}

// User is a user with its roles.
type User struct {
	Name  string   `json:"name"`
	Roles []string `json:"roles"`
	Admin bool     `json:"admin"`
	// Source is as in [Self].
	Source string `json:"source,omitempty"`
	// PasswordID identifies the stored hash of the password. Company accounts have none.
	PasswordID string `json:"passwordId,omitempty"`
}

// PasswordID returns the identifier of a bcrypt hash, or "" for no hash. It shows whether two
// servers store the same hash. It does not help to guess the password, because it hides the salt.
func PasswordID(hash string) string {
	if hash == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(hash))
	return hex.EncodeToString(sum[:8])
}

// Done is the answer to a change without other results. Warning says what may need attention,
// such as a weak password.
type Done struct {
	Warning string `json:"warning,omitempty"`
	// Logout is set only by POST /rollcall/v1/logout.
	Logout *Logout `json:"logout,omitempty"`
}

// Revoked is the answer to a change that gives or takes access.
type Revoked struct {
	Done
	// Notices name the ways in that remain, and the clients that were cut off. In a dry run, they say who would gain or lose access.
	Notices []Notice `json:"notices,omitempty"`
	// Objections and Plan are set only in a dry run; see [Consequences].
	Objections []Objection `json:"objections,omitempty"`
	Plan       string      `json:"plan,omitempty"`
}

// Permissions is the answer of GET /rollcall/v1/permissions.
type Permissions struct {
	Permissions []Permission `json:"permissions"`
}

// Permission allows the users of a role an action ("r", "w" or "rw") on a resource,
// NAMESPACE:GROUP:naming/SERVICE with * for all.
type Permission struct {
	Role     string `json:"role"`
	Resource string `json:"resource"`
	Action   string `json:"action"`
}

// AccessKeys is the answer of GET /rollcall/v1/access-keys.
type AccessKeys struct {
	AccessKeys []AccessKey `json:"accessKeys"`
	// UsesKnownSince is the latest start of a member that has answered. Members forget the uses of keys when they stop.
	UsesKnownSince int64 `json:"usesKnownSince,omitempty"`
	// Unanswered are the members whose clients are unknown.
	Unanswered []Unanswered `json:"unanswered,omitempty"`
	// UnknownSites are the follower sites that accept the keys too. Only they know their clients.
	UnknownSites []string `json:"unknownSites,omitempty"`
}

// AccessKey signs requests as a user. The secret is only in the answer that created it.
type AccessKey struct {
	ID     string `json:"id"`
	Secret string `json:"secret,omitempty"`
	User   string `json:"user"`
	Region string `json:"region,omitempty"`
	// Creator is as in [Token].
	Creator string `json:"creator,omitempty"`
	// Use is only in lists.
	Use *KeyUse `json:"use,omitempty"`
}

// KeyUse says whether clients use an access key or a token.
type KeyUse struct {
	// State is "in-use", "unused", or "unknown" if no client was found but Notices have a warning.
	State string `json:"state"`
	// Last is the latest known use. An open connection is a use.
	Last int64 `json:"last,omitempty"`
	// Clients have an open gRPC connection that has signed with the key, or have signed an HTTP request within two minutes.
	Clients []KeyClient `json:"clients,omitempty"`
	// MoreClients is set if Clients has only the first 100.
	MoreClients bool `json:"moreClients,omitempty"`
	// Applications count all clients, the largest application first.
	Applications []KeyApplication `json:"applications,omitempty"`
	// Total is the sum of their clients.
	Total int `json:"total,omitempty"`
	// Notices say since when and where the use is known.
	Notices []Notice `json:"notices,omitempty"`
}

// KeyApplication counts the addresses from which an application signs with a key.
type KeyApplication struct {
	Name    string `json:"name"` // empty for clients that state none
	Clients int    `json:"clients"`
}

// Values of [KeyUse.State].
const (
	KeyInUse      = "in-use"
	KeyUnused     = "unused"
	KeyUseUnknown = "unknown"
)

// KeyClient stands for the processes of one application at one IP address.
type KeyClient struct {
	Address     string `json:"address"`
	Application string `json:"application,omitempty"`
	Protocol    string `json:"protocol"` // "grpc" or "http"
}

// Tokens is the answer of GET /rollcall/v1/tokens.
type Tokens struct {
	Tokens []Token `json:"tokens"`
	// UsesKnownSince and Unanswered are as in [AccessKeys].
	UsesKnownSince int64        `json:"usesKnownSince,omitempty"`
	Unanswered     []Unanswered `json:"unanswered,omitempty"`
}

// Token is a machine token. The token itself is only in the answer that created it.
type Token struct {
	Name    string  `json:"name"`
	Token   string  `json:"token,omitempty"`
	Grants  []Grant `json:"grants"`
	Created int64   `json:"created"`
	Expires int64   `json:"expires,omitempty"` // absent: never
	// Creator is the administrator who has created the token, or has kept it when its creator left. It is absent if that is unknown.
	Creator string `json:"creator,omitempty"`
	// Use is only in lists.
	Use *KeyUse `json:"use,omitempty"`
}

// Grant is one permission of a machine token.
type Grant struct {
	Resource string `json:"resource"`
	Action   string `json:"action"`
}

// Certificates is the answer of GET /rollcall/v1/certificates.
type Certificates struct {
	Certificates []Certificate `json:"certificates"`
}

// Certificate lets clients with a certificate of a subject act as a user.
type Certificate struct {
	Subject string `json:"subject"`
	User    string `json:"user"`
}

// SigningKeys is the answer of GET /rollcall/v1/signing-keys, the newest last.
type SigningKeys struct {
	SigningKeys []SigningKey `json:"signingKeys"`
}

// SigningKey signs the tokens of logins. The newest key signs new tokens. Tokens of the previous
// key are still valid.
type SigningKey struct {
	ID      string `json:"id"`
	Created int64  `json:"created"`
}

// AccountCounts is the answer of GET /rollcall/v1/accounts.
type AccountCounts struct {
	Users        int `json:"users"`
	Permissions  int `json:"permissions"`
	Tokens       int `json:"tokens"`
	AccessKeys   int `json:"accessKeys"`
	Certificates int `json:"certificates"`
}

// Restored is the answer of POST /rollcall/v1/restore.
type Restored struct {
	BackupInfo
	// Notes say what became of the accounts, and name the configurations that an erasure has kept as they were.
	Notes []string `json:"notes,omitempty"`
	// Objections says what a restore would replace. It is the only field of a dry run.
	Objections []Objection `json:"objections,omitempty"`
}
