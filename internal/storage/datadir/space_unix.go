//go:build unix

package datadir

import "golang.org/x/sys/unix"

func diskSpace(path string) (Space, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(path, &s); err != nil {
		return Space{}, err
	}
	return spaceOf(&s), nil
}

func spaceOf(s *unix.Statfs_t) Space {
	block := blockSize(s)
	return Space{Free: uint64(s.Bavail) * block, Total: s.Blocks * block} //nolint:unconvert // signed on other systems
}
