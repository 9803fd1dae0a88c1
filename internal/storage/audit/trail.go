package audit

import (
	"cmp"
	"context"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// part is a folder of the trail. Each part has its own share of the disk, so that a flood of one kind of
// records displaces no other kind.
type part string

const (
	historyOnly part = ""          // not in the trail
	changes     part = "changes"   // accounts, settings, backups, restores, and administrative requests
	versions    part = "configs"   // new versions of configurations
	reads       part = "reads"     // reads, searches and exports
	logins      part = "logins"    // successful logins
	refusals    part = "refusals"  // failed logins and refused requests
	clients     part = "clients"   // first fetches, Dubbo's metadata, and registrations by operators
	addresses   part = "addresses" // first fetches from a user's further addresses
)

func allParts() []part { return []part{changes, versions, reads, logins, refusals, clients, addresses} }

// longestWindow returns how long the repeats of a record in the part are counted at most.
func (p part) longestWindow() time.Duration {
	switch p {
	case reads:
		return readWindow
	case logins:
		return longWindow
	default:
		return shortWindow
	}
}

// Dirs returns the folders of a trail in dir.
func Dirs(dir string) (dirs []string) {
	for _, p := range allParts() {
		dirs = append(dirs, filepath.Join(dir, string(p)))
	}
	return dirs
}

const (
	// logPause is the time between two batches of log lines.
	logPause = 100 * time.Millisecond
	// sweepInterval is how often the counts of repeats whose time is over are written.
	sweepInterval = 5 * time.Second
)

// Trail is a history with its audit trail. It counts equal records, and writes the trail to the server's log.
// It is safe for concurrent use.
type Trail struct {
	history *history.Log
	parts   map[part]*history.Log
	maxAge  time.Duration
	log     *slog.Logger
	repeats *repeats
	journal journal // Run owns it
	ledger  ledger

	removedMembers func() []string // see [Trail.WatchMembers]; may be nil
	anonymousFetch atomic.Int64    // the wall time of the last fetch without a user, or 0

	// [Recorder.Open] sets these.
	clock Clock
	noted func(history.Note)
	isNew bool // the trail had no record at the start

	unlogged chan struct{} // signals that a record waits for its log line, or a count for the journal; capacity 1
	logged   uint64        // the last record that has its line; Run owns it
}

// NewTrail adds an audit trail in dir to a history that is not open yet.
func NewTrail(cfg Config, dir string, h *history.Log, log *slog.Logger) (_ *Trail, err error) {
	cfg = cmp.Or(cfg, DefaultConfig())
	t := &Trail{history: h, parts: map[part]*history.Log{}, maxAge: cfg.MaxAge, log: log.With("component", "audit"), unlogged: make(chan struct{}, 1)}
	t.repeats = newRepeats(t.write, t.wake)
	t.journal = journal{path: filepath.Join(dir, journalName), log: t.log}
	t.ledger = ledger{path: filepath.Join(dir, ledgerName), log: t.log}
	for _, p := range allParts() {
		if t.parts[p], err = h.AddTrail(filepath.Join(dir, string(p)), cfg.share(), cfg.MaxAge, p.longestWindow()+2*sweepInterval); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// write records a note in the history and in a part, and returns its sequence number.
func (t *Trail) write(p part, n history.Note) uint64 {
	seq := t.history.Note(n, t.parts[p])
	t.noted(n)
	if p != historyOnly {
		t.wake()
	}
	return seq
}

func (t *Trail) wake() {
	select {
	case t.unlogged <- struct{}{}:
	default:
	}
}

// Query is [history.Log.Query]. Newest first, the counts include the repeats that are not written yet. A reader
// who follows the history gets those repeats as a later record. A first page has the gaps and the coverage of the trail.
func (t *Trail) Query(ctx context.Context, f history.Filter) (history.Page, error) {
	if f.Trails && !f.OldestFirst {
		f.Uncounted = t.repeats.uncounted
	}
	page, err := t.history.Query(ctx, f)
	if err == nil && f.After == 0 && f.Before == 0 {
		page.Gaps, err = t.gaps(ctx, &f)
		page.Coverage = t.coverage(&f)
	}
	return page, err
}

// Shortage is a part of the trail that is full long before its records reach their maximum age.
type Shortage struct {
	Part string
	// Reach is how far back the part reaches, and MaxAge how far it should.
	Reach, MaxAge time.Duration
}

// Shortages returns the full parts that reach back less than half of the maximum age. It does no I/O.
func (t *Trail) Shortages() (list []Shortage) {
	for _, p := range allParts() {
		reach, isFull := t.parts[p].Reach()
		if isFull && reach < t.maxAge/2 && p != addresses { // ordinary pods fill that part, and each answer names its gap
			list = append(list, Shortage{string(p), reach, t.maxAge})
		}
	}
	return list
}

// Stats holds metrics of all parts together.
type Stats struct {
	DiskBytes int64
	Lost      uint64 // records that could not be written
}

// Stats returns the current metrics.
func (t *Trail) Stats() (sum Stats) {
	for _, p := range t.parts {
		stats := p.Stats()
		sum.DiskBytes += stats.DiskBytes
		sum.Lost += stats.Lost
	}
	return sum
}

// Run writes log lines, the counts of repeats and the ledger until ctx ends. It must stop before the history does.
func (t *Trail) Run(ctx context.Context) error {
	sweep := time.NewTicker(sweepInterval)
	defer sweep.Stop()
	lasting := context.WithoutCancel(ctx)
	unlogged := t.unlogged
	var pause <-chan time.Time
	t.ledger.save(false)
	for {
		select {
		case <-ctx.Done():
			t.repeats.endBefore(time.Now().Add(readWindow), t.clock.Now().Wall)
			t.logNewRecords(lasting)
			t.updateLedger()
			t.ledger.save(true)
			return nil
		case now := <-sweep.C:
			t.journal.add(t.repeats.takeUnsaved(now))
			t.journal.compact(t.repeats.saved()) // first, so that a count stays in the file until its record is on the disk
			t.repeats.endBefore(now, t.clock.Now().Wall)
			t.updateLedger()
			t.ledger.save(false)
		case <-unlogged:
			t.journal.add(t.repeats.takeUnsaved(time.Now()))
			t.logNewRecords(lasting)
			unlogged = nil
			pause = time.After(logPause)
		case <-pause:
			unlogged = t.unlogged
		}
	}
}

// logNewRecords reads the new records back from the trail. So no request waits for the server's log, and a slow
// reader of that log misses no line.
func (t *Trail) logNewRecords(ctx context.Context) {
	if !t.log.Enabled(ctx, slog.LevelInfo) {
		t.logged = t.history.LastSeq()
		return
	}
	for hasMore := true; hasMore; {
		page, err := t.history.Query(ctx, history.Filter{OnlyTrails: true, Configs: true, OldestFirst: true, After: t.logged, Limit: 1000})
		if err != nil {
			t.log.Error("the audit trail cannot be read, so its lines in this log are delayed", "err", err)
			return
		}
		for i := range page.Records {
			t.logRecord(ctx, &page.Records[i])
		}
		t.logged = max(t.logged, page.Cursor)
		hasMore = page.Truncated
	}
}

func (t *Trail) logRecord(ctx context.Context, r *history.Record) {
	e := &r.Event
	attrs := append(make([]slog.Attr, 0, 10), slog.Uint64("seq", r.Seq), slog.Time("at", time.UnixMilli(cmp.Or(r.Repeat.Last, e.At.Wall))))
	addText := func(key, text string) {
		if text != "" {
			attrs = append(attrs, slog.String(key, text))
		}
	}
	addText("kind", string(e.Kind))
	addText("user", e.Cause.Actor)
	if e.Cause.From.IsValid() {
		addText("address", e.Cause.From.String())
	}
	addText("access_key", e.Cause.AccessKey)
	addText("api", e.Cause.API)
	addText("op", e.Cause.Op)
	addText("detail", e.Detail)
	if count := cmp.Or(r.Repeat.Count, r.Count); count != 0 {
		attrs = append(attrs, slog.Uint64("count", count))
	}
	if r.Repeat.Of != 0 {
		attrs = append(attrs, slog.Uint64("repeat_of", r.Repeat.Of))
	}
	t.log.LogAttrs(ctx, slog.LevelInfo, "audit", attrs...)
}
