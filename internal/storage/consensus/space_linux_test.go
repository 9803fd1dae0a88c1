package consensus

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// TestFullStoreKeepsWorking grows a state for as long as CheckRoom allows, and then goes on with
// commands that add nothing. Together they are several times as large as the disk.
func TestFullStoreKeepsWorking(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it moves much data")
	}
	t.Parallel()
	const size = 256 << 10
	mount := tooltest.Disk(t, "48m", 0)
	cfg := DefaultConfig(filepath.Join(mount, "raft"), "member-1")
	r := start(t, cfg)
	command := func(n int) string { return fmt.Sprint(n, strings.Repeat(".", size)) }
	proposed := 0
	propose := func(cmd string) {
		r.propose(t, cmd)
		proposed++
		if proposed%16 != 0 {
			return
		}
		if err := r.Compact(); err != nil {
			t.Fatalf("the snapshot after %d commands: %v", proposed, err)
		}
	}
	stored := 0
	for ; r.CheckRoom(size, int64(stored+1)*size) == nil; stored++ {
		propose(command(stored))
	}
	if _, ok := errors.AsType[*NoRoomError](r.CheckRoom(size, int64(stored+1)*size)); !ok || stored*size < 6<<20 {
		t.Fatalf("growth was refused at %d bytes, want at least an eighth of the disk", stored*size)
	}
	for range 400 {
		propose(command(0))
	}
	r = restart(t, r)
	if got := r.state.count(command(0)); got != 401 || r.state.count(command(stored-1)) != 1 {
		t.Errorf("after a restart the repeated command counts %d times, want 401, or the last one is missing", got)
	}
}
