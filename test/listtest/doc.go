// Package listtest is the list checker: it tests the guarantees for lists of docs/cluster-failures.md.
// Only tests use it. It is unrelated to package internal/problem/judge, which detects problems in a running server.
//
// A harness adds facts to a [Judge] as they happen: requests, faults, and the lists that members and listeners hold.
// The judge applies each rule for which the facts suffice:
//
//   - A harness with real processes sees only requests and lists. The judge finds gaps and returns at once, and other
//     wrong lists once the faults have ended; see [Calm].
//   - A simulation also sees connections, leaders and logs; see [Cluster]. The judge then applies the time limits and
//     the order of requests during the faults, and checks when a dead gRPC provider becomes unhealthy.
//
// The verdict depends only on the record of facts. A harness that fails saves its record, and so does any harness if
// the variable ROLLCALL_TEST_RECORDS names a folder. This command judges a record again:
//
//	go test ./test/listtest -run TestSavedRecord -record FILE
package listtest
