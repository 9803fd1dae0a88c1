package datadir

import (
	"testing"

	"golang.org/x/sys/unix"
)

// TestSpaceWhereBlocksAndTransfersDiffer checks the unit of the block counts. On network file
// systems it differs from Bsize, the preferred size of a transfer.
func TestSpaceWhereBlocksAndTransfersDiffer(t *testing.T) {
	for _, s := range []unix.Statfs_t{
		{Bsize: 1 << 20, Frsize: 4096, Blocks: 1000, Bfree: 600, Bavail: 500},
		{Bsize: 4096, Blocks: 1000, Bfree: 600, Bavail: 500}, // a file system that does not set Frsize
	} {
		if got, want := spaceOf(&s), (Space{Free: 500 * 4096, Total: 1000 * 4096}); got != want {
			t.Errorf("spaceOf(%+v) = %+v, want %+v", s, got, want)
		}
	}
}

func TestLackOfInodes(t *testing.T) {
	for _, test := range []struct {
		files, free uint64
		want        bool
	}{{1000, 0, true}, {1000, 500, false}, {0, 0, false}} { // Btrfs reports no inodes at all
		if got := spaceOf(&unix.Statfs_t{Files: test.files, Ffree: test.free}).LacksInodes; got != test.want {
			t.Errorf("with %d of %d inodes free, LacksInodes = %t", test.free, test.files, got)
		}
	}
}
