// Package memory sends a server process the worst inputs that its limits allow, many at once, and
// checks its peak memory. It does the same with clients that stop reading or sending.
// By default the limits and inputs are small, so that the test takes seconds.
// With -full it uses the default limits and the memory limit of the Helm chart:
//
//	make test-memory
//
// It also has budgets for the heap of an empty server, and of each instance, subscription and listener.
package memory
