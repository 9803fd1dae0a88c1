// Package cluster tests clusters of real server processes: members are killed, stopped,
// paused and cut off from each other while clients register, subscribe and make durable
// changes.
//
// By default each fault lasts only until its effects are visible. The long tests take half an
// hour; faults last a minute then, which is longer than all timeouts for lost members and silent
// clients:
//
//	ROLLCALL_SLOW_TESTS=1 go test -tags integration -count=1 -v -timeout 60m ./test/cluster
package cluster
