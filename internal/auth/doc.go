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
package auth
