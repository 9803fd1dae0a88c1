package datadir

import (
	"context"
	"time"
)

// Space is the disk space of a data directory, in bytes.
type Space struct {
	Free  uint64 // available to the server's user
	Total uint64
	// LacksInodes is true if the disk can hardly take further files, however much space is free.
	LacksInodes bool
}

// A server reads its free space every SpaceInterval, and warns below SpaceFloor, because a snapshot
// of a large registry needs tens of megabytes.
const (
	SpaceInterval = 2 * time.Second
	SpaceFloor    = 256 << 20
)

// Low reports whether less than [SpaceFloor] is free.
func (s Space) Low() bool { return s.Free < SpaceFloor }

// SpaceOf returns the disk space of the file system that contains path.
func SpaceOf(path string) (Space, error) {
	s, err := diskSpace(path)
	return s, Explain("read free space", path, err)
}

// Space returns the disk space of the file system that contains the directory.
func (d *Dir) Space() (Space, error) { return SpaceOf(d.Location()) }

// LastSpace returns the space that [Open] or [Dir.WatchSpace] has read last, and false if that failed.
// It does not wait for a disk that hangs.
func (d *Dir) LastSpace() (s Space, known bool) {
	if last := d.lastSpace.Load(); last != nil {
		return *last, true
	}
	return Space{}, false
}

// readSpace reads the space for [Dir.LastSpace].
func (d *Dir) readSpace() (Space, error) {
	s, err := d.Space()
	if err != nil {
		d.lastSpace.Store(nil)
		return s, err
	}
	d.lastSpace.Store(&s)
	return s, nil
}

// Location returns the directory as the operator configured it, not its copy.
func (d *Dir) Location() string {
	if d.source != nil {
		return d.source.path
	}
	return d.path
}

// WatchSpace reads the free space at once and then every interval until ctx ends, for [Dir.LastSpace].
// It logs when less than floor bytes are free, and when a quarter more than floor is free again.
func (d *Dir) WatchSpace(ctx context.Context, interval time.Duration, floor uint64) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	var low, failing bool
	for {
		s, err := d.readSpace()
		switch {
		case err == nil:
			low = d.spaceLow(s, floor, low)
		case !failing:
			d.log.Warn("cannot read the free disk space", "err", err)
		}
		failing = err != nil
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// spaceLow reports whether s is low, and logs when that changed; was is the answer before.
func (d *Dir) spaceLow(s Space, floor uint64, was bool) bool {
	low := s.Free < floor || was && s.Free < floor+floor/4
	switch {
	case low && !was:
		d.log.Warn("disk space is low; persistent changes will be refused when it runs out",
			"path", d.Location(), "free_bytes", s.Free, "floor_bytes", floor)
	case was && !low:
		d.log.Info("disk space is no longer low", "path", d.Location(), "free_bytes", s.Free)
	}
	return low
}
