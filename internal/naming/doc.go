// Package naming is the API of the registry that all front-ends call. It checks requests,
// decides whether a change goes through the durable log or is applied at once, and
// answers look-ups. Each naming rule is implemented once, here or in package registry.
// Front-ends only decode requests, call this package and encode the result.
//
// A [Core] is safe for concurrent use. Calls that make durable changes return when the
// change is on disk and applied. In a cluster, a change of an ephemeral instance waits up to [CommitTimeout] for its
// commit, and may ask another member. Look-ups, and ephemeral changes on a standalone server, only take locks.
//
// A member that cannot catch up answers 503 instead of refusing a change, because "not found" may rest on
// outdated data. That includes invalid parameters, for which the Nacos APIs use the same status.
//
// Package replica applies ephemeral changes in a cluster. Package traffic has drains, maintenance and restarts.
// Package reconnect decides how long the instances of an ended connection stay.
package naming
