package history

import (
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// crashSeqGap is added to the sequence numbers after a crash. Numbers of lost records are
// then not reused, because clients or a snapshot may refer to them. It exceeds the number
// of records in the largest backlog, since each line has at least 32 bytes.
const crashSeqGap = maxBacklog / 32

// querySlots is the number of queries that may read segments at the same time; others wait.
// It limits the memory and CPU time of queries.
const querySlots = 2

// Log is the history. Call New, [Log.Open], [Log.Replay] and [Log.Run], in this
// order. It implements registry.Sink.
type Log struct {
	cfg   Config
	log   *slog.Logger
	files fileSystem

	trails  []*Log // see [Log.AddTrail]
	isTrail bool
	// countDelay is the longest time between a record of a trail and the record that counts its repeats.
	countDelay time.Duration

	wake   chan struct{} // signals a waiting record; capacity 1
	full   chan struct{} // signals that FlushBytes are waiting; capacity 1
	wanted chan struct{} // signals that a snapshot is needed; capacity 1
	slots  chan struct{} // held by running queries

	compressible chan struct{} // signals that a segment may wait for its compression; capacity 1

	// mu guards the following fields. It is held only for short operations in memory, never
	// during I/O. Only the lock of a trail is taken while it is held.
	mu        sync.Mutex
	next      uint64 // sequence number of the next record
	onDisk    uint64 // last number that is in a segment or permanently lost
	floor     uint64 // recovery needs the records after this number
	unflushed int    // bytes emitted since the writer last took records
	mem       memory
	segments  []*segment // oldest first; mu also guards their fields
	crashed   bool       // see [Log.HasCrashed]
	stats     Stats      // only the counters; the method Stats adds the rest
}

// Stats holds metrics of the history.
type Stats struct {
	Appended      uint64 // records since the start
	Written       uint64 // of them, in segments
	Unwritten     uint64 // of them, waiting to be written
	Lost          uint64 // of them, never written
	LastSeq       uint64
	RecoveryFloor uint64
	MemoryBytes   int // history and backlog in memory
	Segments      int
	DiskBytes     int64
	WriteErrors   uint64 // attempts to write that failed
	Failing       bool   // the last attempt to write failed
	Damaged       int    // lines of the present segments known to be damaged
}

// New returns a history, or an error if cfg is invalid. It does no I/O.
func New(cfg Config, log *slog.Logger) (*Log, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return &Log{
		cfg:    cfg,
		log:    log.With("component", "history"),
		files:  osFiles{},
		wake:   make(chan struct{}, 1),
		full:   make(chan struct{}, 1),
		wanted: make(chan struct{}, 1),
		slots:  make(chan struct{}, querySlots),
		mem:    memory{chunkBytes: cfg.chunkBytes(), keep: cfg.MemoryBytes, limit: cfg.BacklogBytes},

		compressible: make(chan struct{}, 1),
	}, nil
}

// Emit records an event. It does not block, does no I/O and does not retain e. Events
// without a change ([registry.InstanceRenewed]) are not recorded.
//
// [Log.Open] must be called before. Records that are emitted after [Log.Run] has
// ended stay in memory.
func (l *Log) Emit(e *registry.Event) {
	if e.Kind != registry.InstanceRenewed {
		l.record(e, noteFields{}, nil)
	}
}

func (l *Log) record(e *registry.Event, extra noteFields, trail *Log) (seq uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	seq = l.next
	l.append(seq, e, extra)
	if trail != nil {
		trail.keepCopy(seq, e, extra)
	}
	return seq
}

// append encodes e into memory, and wakes the writer. The caller holds mu.
func (l *Log) append(seq uint64, e *registry.Event, extra noteFields) {
	before := l.unflushed
	l.unflushed += l.mem.append(seq, e, &extra)
	l.next = seq + 1
	l.mem.trim(l.doneUpTo())
	if before == 0 {
		signal(l.wake)
	}
	if l.unflushed >= l.cfg.FlushBytes && before < l.cfg.FlushBytes {
		signal(l.full)
	}
}

// settled returns the number of records that are written or reported as lost. The caller holds mu.
func (l *Log) settled() uint64 { return l.stats.Written + l.stats.Lost }

// doneUpTo returns the highest sequence number that the writer no longer needs in memory.
// The caller holds mu.
func (l *Log) doneUpTo() uint64 {
	if l.cfg.Dir == "" {
		return math.MaxUint64
	}
	return l.onDisk
}

// note records an event of the history itself.
func (l *Log) note(kind registry.EventKind, detail phrase.Phrase) {
	l.Emit(&registry.Event{
		Kind:       kind,
		At:         command.Instant{Wall: time.Now().UnixMilli()},
		Detail:     detail.Text,
		DetailCode: detail.Code,
	})
}

// LastSeq returns the sequence number of the newest record. A snapshot that reads it before
// the first service contains the effects of all records up to it, because events are
// emitted under the lock that guards the change.
func (l *Log) LastSeq() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.next - 1
}

// SetRecoveryFloor reports that a snapshot on disk contains the effects of all records up
// to seq. Segments with newer records are not deleted, even beyond the size limits. The
// floor never decreases.
func (l *Log) SetRecoveryFloor(seq uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.floor = max(l.floor, seq)
}

// SnapshotWanted receives a signal if records were lost, so that the log alone cannot
// restore the registry, or if the log exceeds its size because the last snapshot is old.
func (l *Log) SnapshotWanted() <-chan struct{} { return l.wanted }

// Stats returns the current metrics.
func (l *Log) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.stats
	s.Appended = l.mem.appended
	s.LastSeq = l.next - 1
	s.RecoveryFloor = l.floor
	s.MemoryBytes = l.mem.bytes
	if l.cfg.Dir != "" {
		s.Unwritten = s.Appended - l.settled()
	}
	s.Segments = len(l.segments)
	for _, seg := range l.segments {
		s.DiskBytes += seg.size
		s.Damaged += seg.damaged
	}
	return s
}

// signal sends a signal unless one is already pending.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
