package history

import (
	"errors"
	"fmt"
	"time"
)

// Config sets where the history is stored and how large it may become.
type Config struct {
	// Dir is the directory of the segment files. It is created if missing; its parent must
	// exist. If Dir is empty, the history is kept only in memory.
	Dir string `config:"-"`

	MemoryBytes   int           `config:"history.memory" scope:"member" unit:"bytes" help:"Amount of recent history to keep in memory."`
	BacklogBytes  int           `config:"history.backlog" scope:"member" unit:"bytes" help:"Maximum memory for buffering history while the disk is slow or full. On overflow, the server drops the oldest entries and logs the loss."`
	SegmentBytes  int64         `config:"history.segment" scope:"member" unit:"bytes" help:"Size at which a history file is full and gets compressed."`
	TotalBytes    int64         `config:"history.total" scope:"member" unit:"bytes" help:"Maximum size of all history files. The oldest files are deleted first. Files needed for recovery after a restart are kept."`
	MaxAge        time.Duration `config:"history.max-age" scope:"member" help:"Age at which history files are deleted. Individual entries may be kept up to 12.5 % longer."`
	FlushInterval time.Duration `config:"history.flush-interval" scope:"member" help:"How long an entry may wait in memory before it is written to disk. If the process is killed, waiting entries are lost."`
	// FlushBytes is the size of unwritten records above which they are written at once,
	// without waiting for FlushInterval.
	FlushBytes int `config:"-"`
}

// The limits of a [Config].
const (
	maxBacklog      = 1 << 30
	minSegmentBytes = 4 << 10
)

// DefaultConfig keeps up to a week or 256 MiB of history in dir, whichever is less.
//
// The backlog holds several seconds of records at the highest registration rate of one
// core, in case the disk stalls. docs/decisions/0004-history.md has the measurements behind
// the sizes.
func DefaultConfig(dir string) Config {
	return Config{
		Dir:           dir,
		MemoryBytes:   1 << 20,
		BacklogBytes:  64 << 20,
		SegmentBytes:  8 << 20,
		TotalBytes:    256 << 20,
		MaxAge:        7 * 24 * time.Hour,
		FlushInterval: 100 * time.Millisecond,
		FlushBytes:    256 << 10,
	}
}

// Validate reports all faults at once.
func (c Config) Validate() error {
	var errs []error
	atLeast := func(key string, value, least int64) {
		if value < least {
			errs = append(errs, fmt.Errorf("%s: %d is below %d", key, value, least))
		}
	}
	atLeast("history.memory", int64(c.MemoryBytes), minChunkBytes)
	atLeast("history.backlog", int64(c.BacklogBytes), int64(c.MemoryBytes))
	if c.BacklogBytes > maxBacklog {
		errs = append(errs, fmt.Errorf("history.backlog: %d is above %d", c.BacklogBytes, maxBacklog))
	}
	atLeast("history.segment", c.SegmentBytes, minSegmentBytes)
	atLeast("history.total", c.TotalBytes, c.SegmentBytes)
	if c.MaxAge <= 0 {
		errs = append(errs, fmt.Errorf("history.max-age: %v is not positive", c.MaxAge))
	}
	if c.FlushInterval <= 0 {
		errs = append(errs, fmt.Errorf("history.flush-interval: %v is not positive", c.FlushInterval))
	}
	atLeast("history: flush bytes", int64(c.FlushBytes), 1)
	return errors.Join(errs...)
}

// chunkBytes is the size of a memory chunk. It is small compared with the memory limits,
// which are kept by dropping whole chunks, and with a segment, so that segments do not
// exceed their size by much.
func (c Config) chunkBytes() int {
	return max(minChunkBytes, min(maxChunkBytes, c.MemoryBytes/16, int(c.SegmentBytes/16)))
}
