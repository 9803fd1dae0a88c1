// Package httpd serves HTTP/1.1: it reads requests from connections, finds their
// route, parses their parameters and writes answers. The packages of the APIs (v1,
// legacy, v2, v3, ops) register their routes with it. It contains no naming rules, and
// its caller accepts the connections.
//
// A handler is a func(*Exchange). An Exchange is one request and its answer. The
// Exchange is reused after the handler returns, but the strings that it has returned stay
// valid. They share memory with other strings, so code that stores one clones it.
//
// The package has its own connection loop and header parser instead of those of
// net/http; docs/decisions/0002-http-stack.md has the reasons and measurements. An idle
// connection holds no buffer, a slow sender holds only what it has sent, each limit has
// its own answer, and requests that two servers could read differently are refused.
//
// # Authorization
//
// Every [Route] states what its callers need a permission for: a [Resource] and an
// [Action]. The resource is [Open], an administrative one such as "naming/switches",
// or [Naming]; a route that touches services also has a Target function, which reads
// the namespace, group and service from the parameters of the request. Before the
// handler runs, the router passes these to [Hooks].Authorize. Without that function
// every request is allowed. [Exchange.User] then names the user for the history.
//
// A Server and a Router are safe for concurrent use. An Exchange belongs to the
// goroutine of its connection.
package httpd
