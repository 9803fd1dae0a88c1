package datadir

import "golang.org/x/sys/unix"

// blockSize returns the unit of the block counts. On Linux that is f_frsize; f_bsize is
// the preferred size of a transfer, which network file systems set much larger.
func blockSize(s *unix.Statfs_t) uint64 {
	if s.Frsize > 0 {
		return uint64(s.Frsize)
	}
	return uint64(s.Bsize)
}
