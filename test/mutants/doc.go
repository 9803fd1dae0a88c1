// Package mutants checks that the tests notice wrong lists. It plants known faults in the server, one at a time, and
// requires that a test fails for each. The faults reach only the compiler, through go test -overlay, so no file changes.
//
//	make test-mutants
//
// Run it whenever the list checker of package listtest becomes more lenient. It also runs every night.
package mutants
