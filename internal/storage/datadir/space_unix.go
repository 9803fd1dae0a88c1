//go:build unix

package datadir

import "golang.org/x/sys/unix"

// inodeFloor is the number of inodes that a server needs for a snapshot and the next files of its history.
const inodeFloor = 8

func diskSpace(path string) (Space, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(path, &s); err != nil {
		return Space{}, err
	}
	return spaceOf(&s), nil
}

func spaceOf(s *unix.Statfs_t) Space {
	block := blockSize(s)
	space := Space{Free: uint64(s.Bavail) * block, Total: s.Blocks * block} //nolint:unconvert // signed on other systems
	space.LacksInodes = s.Files > 0 && s.Ffree < inodeFloor                 // a file system without a fixed number of inodes reports none
	return space
}
