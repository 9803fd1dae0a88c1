package history

import (
	"bytes"
	"context"
	"log/slog"
	"math"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// problemDivisor divides history.total to give the disk space for the history of problems.
	problemDivisor = 32
	// problemSegmentDivisor divides history.segment, so that this space holds several files.
	problemSegmentDivisor = 8
)

// Problems is the history of problems. It has files of its own, so that problems and changes of instances cannot displace
// each other. Each record carries a JSON object, which this package does not interpret.
type Problems struct{ log *Log }

// NewProblems returns the history of problems in dir. cfg is that of the history of changes.
func NewProblems(cfg Config, dir string, logger *slog.Logger) (*Problems, error) {
	cfg.Dir = dir
	cfg.SegmentBytes = max(cfg.SegmentBytes/problemSegmentDivisor, minSegmentBytes)
	cfg.TotalBytes = max(cfg.TotalBytes/problemDivisor, 2*cfg.SegmentBytes)
	log, err := New(cfg, logger.With("history", "problems"))
	if err != nil {
		return nil, err
	}
	return &Problems{log}, nil
}

// Open is like [Log.Open]. Recovery does not need the records, so all old files may be deleted.
func (p *Problems) Open() error {
	err := p.log.Open(0)
	p.log.SetRecoveryFloor(math.MaxUint64)
	return err
}

// Run is like [Log.Run].
func (p *Problems) Run(ctx context.Context) error { return p.log.Run(ctx) }

// Append records a JSON object without line breaks. Like [Log.Emit], it never waits for the disk.
func (p *Problems) Append(kind string, at int64, object []byte) {
	p.log.record(&registry.Event{Kind: Kind(kind), At: command.Instant{Wall: at}}, noteFields{problem: string(object)}, nil)
}

// Begins returns the time of the oldest record.
func (p *Problems) Begins(ctx context.Context) (int64, error) {
	page, err := p.log.Query(ctx, Filter{OldestFirst: true, Limit: 1})
	if len(page.Records) == 0 {
		return 0, err
	}
	return page.Records[0].Event.At.Wall, err
}

// Scan calls visit for the records since a time, newest first, until it returns false. object is valid during the call.
// missing counts the damaged and the lost records on the way.
func (p *Problems) Scan(ctx context.Context, since int64, visit func(kind string, at int64, object []byte) bool) (missing int, err error) {
	select {
	case p.log.slots <- struct{}{}:
		defer func() { <-p.log.slots }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	s := scan{before: math.MaxUint64, since: since, until: math.MaxInt64, backwards: true, budget: math.MaxInt64}
	s.wants = func(*index) bool { return true }
	s.visit = func(line []byte, h head) bool {
		if _, object, found := bytes.Cut(line[:len(line)-sealSize], []byte(`,"`+fieldProblem+`":`)); found {
			return visit(string(h.kind), h.at, object)
		}
		if rec, err := parseRecord(line); err == nil {
			missing += int(rec.Count)
		}
		return true
	}
	end, err := p.log.scan(ctx, s)
	return missing + end.damaged, err
}
