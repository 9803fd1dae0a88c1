package history

import (
	"context"
	"fmt"
	"math"
)

// Replayed summarizes a replay.
type Replayed struct {
	Records uint64
	LastSeq uint64 // the newest record, or 0
	// MaxRevision is the highest revision in the records. New revisions must be higher than
	// both this and the snapshot's revision.
	MaxRevision int64
	// Lost is the number of records that were never written, Missing the number of written
	// records that are gone or damaged. If either is above 0, the restored registry may be
	// incomplete.
	Lost, Missing uint64
	Damaged       int // lines that were skipped
}

// Replay passes every record after a sequence number to fn, oldest first, including those
// of the history itself. If fn returns an error, Replay stops and returns it. The record is
// only valid during the call; the values it points to stay valid; see [Record].
//
// A record may be older than the state in a snapshot, because taking a snapshot takes time.
// Applying all records in order still produces the correct final state.
func (l *Log) Replay(ctx context.Context, after uint64, fn func(*Record) error) (Replayed, error) {
	var sum Replayed
	var failed error
	var rec Record
	expected := after + 1
	end, err := l.scan(ctx, scan{
		after: after, before: math.MaxUint64,
		since: math.MinInt64, until: math.MaxInt64,
		budget: math.MaxInt64,
		visit: func(line []byte, h head) bool {
			var err error
			if rec, err = parseRecord(line); err != nil || h.seq < expected { // records are always in order
				sum.Damaged++
				return true
			}
			sum.add(&rec, expected)
			expected = rec.Seq + 1
			if err := fn(&rec); err != nil {
				failed = fmt.Errorf("replay record %d: %w", rec.Seq, err)
			}
			return failed == nil
		},
	})
	sum.Damaged += end.damaged
	if err == nil {
		err = failed
	}
	return sum, err
}

// add counts rec and the missing records before it. Sequence numbers may skip a range at a
// start.
func (s *Replayed) add(rec *Record, expected uint64) {
	s.Records++
	s.LastSeq = rec.Seq
	s.MaxRevision = max(s.MaxRevision, rec.Event.Revision)
	gap := rec.Seq - expected
	if rec.Event.Kind == Lost {
		gap++
		s.Lost += min(rec.Count, gap)
		gap -= min(rec.Count, gap)
	}
	if rec.Event.Kind != Started {
		s.Missing += gap
	}
}
