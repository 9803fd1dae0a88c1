package history

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A trail is a log with copies of some notes of a history, which it keeps within limits of its own. A copy has
// the sequence number of its original, so one cursor serves the history and its trails.

// The sizes of a trail. Its records are few, and a server has several trails.
const (
	trailMemoryBytes  = 256 << 10 // so that a reader who follows a busy trail need not search its file
	trailBacklogBytes = 8 << 20
	trailSegmentBytes = 1 << 20
)

func trailSegmentSize(totalBytes int64) int64 { return min(trailSegmentBytes, totalBytes/8) }

// TrailLimit returns the size above which a trail of totalBytes deletes its oldest file. It leaves room for the open file.
func TrailLimit(totalBytes int64) int64 { return totalBytes - trailSegmentSize(totalBytes) }

// AddTrail returns a new trail of l in dir. Call it before [Log.Open]. The trail is opened, run and queried through l.
// dir and its parent are created with the first record. The count of a record's repeats must follow within countDelay.
func (l *Log) AddTrail(dir string, totalBytes int64, maxAge, countDelay time.Duration) (*Log, error) {
	cfg := l.cfg
	cfg.Dir = dir
	cfg.BacklogBytes = trailBacklogBytes
	cfg.SegmentBytes = trailSegmentSize(totalBytes)
	cfg.MemoryBytes = int(min(trailMemoryBytes, cfg.SegmentBytes))
	cfg.TotalBytes = TrailLimit(totalBytes)
	cfg.MaxAge = maxAge
	trail, err := New(cfg, l.log)
	if err != nil {
		return nil, err
	}
	trail.log = l.log.With("trail", dir)
	trail.isTrail = true
	trail.countDelay = countDelay
	trail.floor = math.MaxUint64
	l.trails = append(l.trails, trail)
	return trail, nil
}

// Reach returns the age of the oldest file of a trail, and whether the trail has filled its share of the disk.
// The size of a full trail varies by two files, because it compresses and deletes whole ones.
func (l *Log) Reach() (age time.Duration, isFull bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.segments) < 2 {
		return 0, false
	}
	return time.Since(l.segments[0].touched), l.diskBytes()+2*l.cfg.SegmentBytes > l.cfg.TotalBytes
}

// openTrails opens the trails, and returns their highest sequence number.
func (l *Log) openTrails() (last uint64, err error) {
	for _, trail := range l.trails {
		end, err := trail.openSegments()
		if err != nil {
			return 0, err
		}
		trail.mu.Lock()
		trail.next = end.seq + 1
		trail.onDisk = end.seq
		trail.mu.Unlock()
		last = max(last, end.seq)
	}
	return last, nil
}

// keepCopy appends a record to a trail.
func (l *Log) keepCopy(seq uint64, e *registry.Event, extra noteFields) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.append(seq, e, extra)
}

// queryWithTrails merges the pages of the history and its trails.
func (l *Log) queryWithTrails(ctx context.Context, f Filter) (Page, error) {
	// All logs must end at the same record, or the cursor would pass records that arrive between two of them.
	f.Before = min(cmp.Or(f.Before, math.MaxUint64), l.LastSeq()+1)
	logs := l.trails
	if !f.OnlyTrails {
		logs = slices.Concat([]*Log{l}, logs)
	}
	var all Page
	for _, log := range logs {
		page, err := log.query(ctx, f)
		if err != nil {
			return Page{}, err
		}
		all.merge(page, &f)
		switch { // further logs add only what lies within the page
		case !all.Truncated:
		case f.OldestFirst:
			f.Before = all.Cursor + 1
		default:
			f.After = all.Cursor - 1
		}
	}
	return all, nil
}

// merge adds the page of another log. If p is truncated, the other page must not reach beyond its cursor.
func (p *Page) merge(other Page, f *Filter) {
	order := func(a, b uint64) int {
		if f.OldestFirst {
			return cmp.Compare(a, b)
		}
		return cmp.Compare(b, a)
	}
	p.Damaged += other.Damaged
	reachesFurther := other.Cursor != 0 && (p.Cursor == 0 || order(other.Cursor, p.Cursor) > 0)
	if other.Truncated || reachesFurther {
		p.Cursor = other.Cursor
	}
	p.Truncated = p.Truncated || other.Truncated
	p.Records = append(p.Records, other.Records...)
	p.Records = slices.DeleteFunc(p.Records, func(r Record) bool { return order(r.Seq, p.Cursor) > 0 })
	slices.SortStableFunc(p.Records, func(a, b Record) int { return order(a.Seq, b.Seq) })
	p.Records = slices.CompactFunc(p.Records, func(a, b Record) bool { return a.Seq == b.Seq && a.Event.Kind == b.Event.Kind })
	if limit := f.limit(); len(p.Records) > limit {
		p.Records = p.Records[:limit]
		p.Cursor = p.Records[limit-1].Seq
		p.Truncated = true
	}
}
