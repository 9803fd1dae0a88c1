// Package budget limits the memory and the processor time of all requests together.
//
// A server has one [Budget]. Its transports give each request a [Request], which is also the
// request's context. Code that is about to allocate much, or to compute for long, first asks:
//
//   - [Reserve] for memory that the request keeps until its handler returns, such as a decoded body
//     or an answer that is being built.
//   - [Compute] for a step that needs a processor and temporary memory, such as a syntax check,
//     a comparison or a search.
//
// Both return at once if the need is small. Otherwise they wait for their turn, and fail if that
// takes too long or the client leaves. Clients take turns, so that one with many requests does not
// lock out the others. A client is a user, or an address if there is no login. A request that needs more
// than all work memory runs alone. A large request is cancelled when its client closes or half-closes the
// connection, but a write that is already in the log may still take effect.
//
// # Long computations
//
// No computation may keep its turn for as long as others wait for theirs. One that can take more than a few
// seconds calls [Yield] between its steps, and then continues in the background: new requests go first, and it
// is never refused for having waited. It keeps its reserved memory meanwhile, so a request that knows
// that it is long first calls [BeginLong]. A request with many short computations runs them in [Steps], or each
// would wait for a whole turn of a long one.
//
// # Transfers
//
// A client decides how long the bytes of its bodies, messages and answers stay. Each is a [Transfer],
// which gets its memory at once or is refused. One address may have three quarters of a kind, and
// strangers an eighth. A transfer that finds no room takes the memory of those that have been stalled for
// longest, and their clients are disconnected.
//
// The strangers at one address may have a sixteenth, and a single transfer may exceed any share. Strangers
// exist only with authentication on, and their shares do not limit small transfers. An HTTP upload is a
// stranger's unless its credentials are in a header or the query. A gRPC connection is one until its first
// call with valid credentials.
//
// An upload that sends nothing for http.body-timeout gets status 408, and a large one gets an extra second
// for every 128 KiB received. Concurrent reads of one configuration share one copy.
//
// A [Push] waits for its memory instead, before its message is built. It therefore sends the latest list.
// Small pushes never wait.
//
// # Order
//
// A request may wait in [BeginLong] and then for [Work] while it has a body, and for [Computation] while
// it has both. It never waits in the other order, so requests cannot block each other for good.
//
// # The memory limit of the process
//
// The limit is that of the runtime, or else most of the machine's memory. The runtime is not told of the latter,
// so the pace of its garbage collector stays the same. [Budget.Run] measures how much of the limit the stored data takes.
// Requests get only the rest, and [Budget.CheckGrowth] refuses new data before the rest is gone. If slow
// connections then take another 8 % of the limit, the server also refuses requests over 4 KiB, and gRPC
// clients with many unread answers, until those connections time out.
//
// # Design
//
// A small request can need much memory, and Go cannot fail an allocation, so a request reserves an upper
// estimate first. A new route that parses or lists needs a row in test/memory, which checks the estimates.
// GOMEMLIMIT alone refuses nothing, and a limit on concurrent requests would have to suit the largest
// request.
//
//   - Needs of up to 256 KiB are free, so hot paths take no lock. Small transfers count only while they wait
//     for the client, against a separate limit.
//   - Each kind of memory has its own limit, so that slow readers cannot stop writes. Only one request that
//     already has work memory may wait for more.
//   - The largest request without a login is exempt from the strangers' share, because 1.x SDKs send their
//     token in the body.
//   - Stalled transfers are evicted because shares do not separate clients behind one proxy. That happens
//     only when memory is short, because closing a gRPC connection removes its instances.
//   - A subscriber whose push waits is probed. Subscribers that answer go first and have a quarter of each
//     share reserved, so that dead subscribers do not delay them.
//   - The member that accepts a write checks the quota for names and attributes. In the state machine,
//     different releases could decide differently. Small namespaces may exceed the common limit, which spares
//     operators a quota for each.
package budget
