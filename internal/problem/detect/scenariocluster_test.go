//go:build !race

package detect

import (
	"flag"
	"hash/crc32"
	"testing"
)

var every = flag.Uint("every", 4, "repeat one of this many scenarios on a cluster")

// TestScenariosOnCluster checks that three members send the same messages as a standalone server. With the race
// detector it would take minutes.
func TestScenariosOnCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it repeats the scenarios on three members")
	}
	eachScenario(t, func(t *testing.T, file, text string) {
		if !mentionsMembers(text) && uint(crc32.ChecksumIEEE([]byte(file)))%*every == 0 {
			runScenario(t, 3, file, text)
		}
	})
}
