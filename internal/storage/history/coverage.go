package history

import (
	"errors"
	"io/fs"
	"os"
	"strings"
)

// Coverage says for which time the trails of one server can answer a query. All times are wall times in milliseconds.
type Coverage struct {
	// Began is when the server began its trails.
	Began int64 `json:"began"`
	// Horizon is the time before which records are deleted because of their age.
	Horizon int64 `json:"horizon"`
	// Losses also has those from before the period of the query.
	Losses []Loss `json:"losses,omitempty"`
}

// Loss says that records up to a time may be missing. Unlike a [Gap], it does not show in the records that are left.
type Loss struct {
	Reason LossReason `json:"reason"`
	// Subject is the name of the trail for [FilesDeleted], and the ID of the member for [MemberRemoved].
	Subject string `json:"subject,omitempty"`
	Until   int64  `json:"until"`
}

// LossReason is the reason of a [Loss].
type LossReason string

// The reasons.
const (
	FilesDeleted  LossReason = "deleted"  // by a limit, or by hand
	MemberRemoved LossReason = "removed"  // its trails have left the cluster with it
	Restored      LossReason = "restored" // the server began with a backup, which has no trails
	Crashed       LossReason = "crashed"  // the last records may not have reached the disk
	NoLogin       LossReason = "no-login" // the trails keep no fetches without a user
)

// File describes a file of a log.
type File struct {
	// First and Last limit the sequence numbers in the file. First is 1 for the first file that a log has ever had.
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	// Written is the wall time of the last write, in milliseconds.
	Written int64 `json:"written"`
}

// Files returns the files of the log, oldest first. It does no I/O.
func (l *Log) Files() (files []File) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.segments {
		files = append(files, File{First: s.first, Last: s.last, Written: s.touched.UnixMilli()})
	}
	return files
}

// IsMissing reports whether a file of the log is no longer on the disk.
func (l *Log) IsMissing(f File) bool {
	// A compression creates the second name before it deletes the first.
	for _, path := range []string{segmentPath(l.cfg.Dir, f.First), compressedPath(l.cfg.Dir, f.First)} {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return false
		}
	}
	return true
}

// HasCrashed reports whether [Log.Open] has found that the previous run did not write all its records.
func (l *Log) HasCrashed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.crashed
}

// DiskSize returns the size of the files of the log in dir, which a running server may use. It is 0 if dir does not exist.
func DiskSize(dir string) (size int64, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	for _, entry := range entries {
		name := entry.Name()
		isSegment := strings.HasPrefix(name, segmentPrefix) && (strings.HasSuffix(name, segmentSuffix) || strings.HasSuffix(name, compressedSuffix))
		if info, err := entry.Info(); err == nil && isSegment {
			size += info.Size()
		}
	}
	return size, err
}
