// Package auth authenticates and authorizes requests. It manages users, roles, permissions,
// access keys and machine tokens, verifies the credentials that Nacos clients of every generation
// send, and checks whether a verified identity may access a resource.
//
// Its main types are:
//
//   - [Directory] holds the durable data. It changes by applying a [Command], without a clock,
//     random source or I/O, so all members that apply the same commands have the same data.
//   - [Accounts] checks the changes that administrators request, and proposes them as commands.
//   - [Guard] verifies passwords, tokens and signatures. It caches a limited number of results,
//     and limits failed logins.
//   - [Authorizer] decides about the requests of all protocols, and records refusals.
//   - [Caller] is the sender of a request. Its rights are always read from the current directory,
//     so a change applies to the next request or push.
//
// Identity providers are outside the package. They verify a [Person], and [Guard.Admit] stores it as
// an external user.
//
// The package does not depend on HTTP, gRPC or the durable log. A front-end converts its request
// to [Credentials] and an [Access], and an [Error] to the response that its clients
// understand.
//
// All these types are safe for concurrent use.
//
// # Company accounts
//
// A login through LDAP or OpenID Connect stores a user without a password and issues an ordinary session. So
// permissions, logout and backups need no second mechanism, and requests never wait for the provider. The
// login needs a leader only if the user is new, renamed or has other roles. A change at the provider takes
// effect at the next login, or when the session ends.
//
// Source and subject identify an account, so roles and revocations apply to all its names. Subscriptions are
// suspended when the account's last session ends, because SDKs log in again without renewing them. The client
// keeps the encrypted state of a login in progress, so members store nothing for anonymous visitors.
package auth
