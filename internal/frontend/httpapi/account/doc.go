// Package account implements authentication over HTTP. A [Authorizer] decides for every route
// whether the caller may use it. An [API] serves logins, and the calls that manage
// users, roles, permissions, access keys and tokens: those of Nacos 1.x and 2.x
// (/v1/auth), of 3.x (/v3/auth), and Rollcall's own (/rollcall/v1). The rules are in
// package auth. Everything here is safe for concurrent use.
//
// A server without authentication has neither; packages v1 and v3 answer the calls
// for users then.
package account
