package review

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// The kinds of stored records.
const (
	kindOpened  = "problem opened"
	kindChanged = "problem changed"
	kindEnded   = "problem ended"
	// kindStillOpen says that all problems without a record of their end were open at its time.
	kindStillOpen = "problems still open"
)

const (
	// maxPause is the longest time between two looks at the list that is no absence.
	maxPause = 15 * second
	// maxTracks is the number of problems in memory above which ended ones are dropped at once.
	maxTracks = 10_000
)

// Store keeps the records of one member.
type Store interface {
	// Append adds a JSON object. It must not wait for a disk.
	Append(kind string, at int64, object []byte)
	// Scan calls visit for the objects since a time, newest first, until it returns false. It counts those that are damaged or lost.
	Scan(ctx context.Context, since int64, visit func(kind string, at int64, object []byte) bool) (missing int, err error)
	// Begins returns the time back to which the store reaches.
	Begins(ctx context.Context) (int64, error)
}

// View is the list of problems at this member.
type View struct {
	Open []problem.Problem
	// Ends says why problems have ended lately, by their IDs.
	Ends map[string]problem.End
	// Resolutions are those of the last day, oldest first.
	Resolutions []problem.Resolution
	// Settled is false while problems from before the start of this server may still be missing.
	Settled bool
	// IsCutOff is true while this member gets no changes from a leader.
	IsCutOff bool
	// IsMember reports whether the cluster has a member with an address for members.
	IsMember func(address string) bool
}

// Config connects a [Recorder] to the rest of the server. Its functions must not call the recorder.
type Config struct {
	Store Store
	View  func() View
	// Find returns a configuration with its versions, or nil.
	Find   func(catalog.Key) *catalog.Config
	Now    func() int64
	Logger *slog.Logger
}

// Recorder records the problems that this member lists. It only reads finished lists, so no alert waits for it. It is safe for concurrent use.
type Recorder struct {
	cfg Config

	mu          sync.Mutex // guards the fields below; not held during I/O
	isRunning   bool
	tracks      map[string]*track // by key
	looks       uint64            // counts the looks at the list
	first       *problem.Problem  // of the list of the last look, which it identifies
	observedAt  int64
	returnedAt  int64 // when the last absence ended
	stillOpenAt int64 // of the last record of kindStillOpen
}

// New returns a recorder.
func New(cfg Config) *Recorder { return &Recorder{cfg: cfg} }

// Run looks at the list once a second until ctx ends, and then returns nil.
func (r *Recorder) Run(ctx context.Context) error {
	r.start(ctx)
	defer r.stop()
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			if !r.canSkipLook() {
				r.observe()
			}
		}
	}
}

// canSkipLook reports whether the list is long, and still that of a recent look. The monitor keeps such a list while
// nothing changes.
func (r *Recorder) canSkipLook() bool {
	const longList, longestSkip = 1000, maxPause / 3
	r.mu.Lock()
	defer r.mu.Unlock()
	view, age := r.cfg.View(), r.cfg.Now()-r.observedAt
	return len(view.Open) >= longList && &view.Open[0] == r.first && !view.IsCutOff && age >= 0 && age < longestSkip
}

// start continues the problems that were open when this member stopped.
func (r *Recorder) start(ctx context.Context) {
	now := r.cfg.Now()
	tracks := map[string]*track{}
	known := map[string]bool{}
	stillOpenAt := map[string]int64{}
	var stillOpen int64
	oldest := now // of the records that are continued
	missing, err := r.cfg.Store.Scan(ctx, 0, func(kind string, at int64, object []byte) bool {
		if kind == kindStillOpen {
			stillOpen = max(stillOpen, at)
			return true
		}
		key := identityOf(object).key
		if !known[key] && kind != kindEnded {
			if rec, err := decode(object); err == nil {
				oldest = min(oldest, at)
				stillOpenAt[rec.Key] = stillOpen
				tracks[rec.Key] = &track{Record: rec, lastEntry: rec.Entries[0], isConfirmed: !rec.Unconfirmed, writes: 1, writtenAt: at}
				tracks[rec.Key].doubt(now)
			}
		}
		known[key] = true
		return true
	})
	if err == nil && missing > 0 { // older losses do not matter
		missing, err = r.cfg.Store.Scan(ctx, 0, func(_ string, at int64, _ []byte) bool { return at >= oldest })
	}
	if err == nil && missing == 0 { // a missing record may be an end, after which kindStillOpen meant other problems
		for key, t := range tracks {
			t.Seen = max(t.Seen, stillOpenAt[key])
		}
	}
	if err != nil && ctx.Err() == nil {
		r.cfg.Logger.Warn("the history of problems cannot be read; problems from before this start may be listed twice in it", "err", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tracks = tracks
	r.observedAt = now
	r.returnedAt = now
	r.isRunning = true
}

func (r *Recorder) stop() {
	r.observe()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isRunning = false
	for _, t := range r.tracks {
		if t.isDirty {
			r.write(t, r.observedAt)
		}
	}
	r.noteStillOpen(r.observedAt)
}

// observe compares the list with the tracks, and writes what has changed.
func (r *Recorder) observe() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isRunning {
		return
	}
	view := r.cfg.View()
	now := r.cfg.Now()
	r.noteAbsence(now)
	r.looks++
	r.first = nil
	if len(view.Open) > 0 {
		r.first = &view.Open[0]
	}
	for _, incident := range recordedIncidents(view.Open) {
		t := r.trackOf(incident, &view, now)
		t.update(incident, &view, now)
		t.lastLook = r.looks
	}
	for key, t := range r.tracks {
		isListed := t.lastLook == r.looks
		if view.IsCutOff && !isListed && !t.isClosed && t.mayNeedLeader() { // nobody reports it now, which is no recovery
			t.doubt(now)
			t.listedAt = 0
		}
		mayReturn := t.listedAt == 0 && (!view.Settled || now-t.doubtedAt < takeOverTime)
		t.IsOpen = isListed
		if !t.IsOpen && !t.isClosed && !mayReturn {
			t.close(&view, now)
		}
		isOver := t.isClosed && (now-t.Until() > flapTime || len(r.tracks) > maxTracks)
		if t.isDue(now) || isOver && t.isDirty {
			r.write(t, now)
		}
		if isOver {
			delete(r.tracks, key)
		}
	}
	if now/minute != r.stillOpenAt/minute {
		r.noteStillOpen(now)
	}
}

// noteAbsence doubts the open problems if the process was paused, or the clock has jumped ahead.
func (r *Recorder) noteAbsence(now int64) {
	wasAbsent := now-r.observedAt > maxPause
	if wasAbsent {
		r.returnedAt = now
	}
	r.observedAt = now
	for _, t := range r.tracks {
		t.doubtedAt = min(t.doubtedAt, now) // the clock may have been set back
		if wasAbsent && !t.isClosed {
			t.doubt(now)
			t.listedAt = 0
		}
	}
}

func recordedIncidents(open []problem.Problem) []problem.Incident {
	var entries []*problem.Problem
	for i := range open {
		if p := &open[i]; p.Severity != problem.Note && p.Kind != opsv1.KindServerWaiting {
			entries = append(entries, p)
		}
	}
	return problem.Incidents(entries)
}

// trackOf returns the track of a listed problem, which may be a new one.
func (r *Recorder) trackOf(incident problem.Incident, view *View, now int64) *track {
	lead := incident.Lead()
	since := now
	for _, p := range incident.Entries {
		since = min(since, p.Since.UnixMilli())
	}
	flaps := 0
	if old := r.tracks[lead.Key()]; old != nil {
		if !old.isClosed && old.isSame(since) {
			return old
		}
		if !old.isClosed {
			old.close(view, since-1)
		}
		if old.takesRepeat(now) {
			old.reopen()
			return old
		}
		if old.isDirty {
			r.write(old, now)
		}
		if since <= old.Ended { // it has the date of the earlier problem, for example from a member that still lists that one
			since = now
		}
		flaps = old.flaps + 1
	}
	t := &track{Record: Record{Key: lead.Key(), Opened: now, Since: since, Seen: now, Namespace: lead.Namespace(), Silenced: true}, flaps: flaps}
	if since < r.returnedAt && now-r.returnedAt < confirmTime { // it may have ended during the absence
		t.Seen = since
		t.doubt(now)
	}
	r.tracks[t.Key] = t
	return t
}

func (r *Recorder) write(t *track, now int64) {
	kind := kindChanged
	switch {
	case t.isClosed:
		kind = kindEnded
	case t.writes == 0:
		kind = kindOpened
	}
	t.describeSuspects(r.cfg.Find)
	object, _ := json.Marshal(&t.Record) // it has only strings and integers
	r.cfg.Store.Append(kind, now, object)
	t.isDirty = false
	t.writes++
	t.writtenAt = now
}

// noteStillOpen writes a record of kindStillOpen, if there are open problems and the record would be true.
func (r *Recorder) noteStillOpen(now int64) {
	hasOpen := false
	for _, t := range r.tracks {
		if t.isClosed && t.isDirty || !t.isClosed && t.InDoubt {
			r.rewriteServerProblems(now)
			return
		}
		hasOpen = hasOpen || t.IsOpen
	}
	if hasOpen {
		r.cfg.Store.Append(kindStillOpen, now, []byte("{}"))
		r.stillOpenAt = now
	}
}

// rewriteServerProblems stores [Record.Seen] of the open problems of the server once a minute. A restart dates them anew,
// so only that time tells whether they are the same.
func (r *Recorder) rewriteServerProblems(now int64) {
	for _, t := range r.tracks {
		if t.IsOpen && !t.InDoubt && !t.isOfApplication() && now-t.writtenAt >= minute {
			r.write(t, now)
		}
	}
}
