package consensus

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Members that restart resume the log clock from its last entry, so the clock misses their downtime. The first
// report from a member that kept running moves the leader's clock forward. The leader records that step as a [Lag]
// and tells all members, so that they can tell when the requests of that period were really made. Package replica
// then backdates its older, uncommitted changes, which would otherwise win against those requests.
//
// The clock never goes back, and committed timestamps never change. For example, a majority stops at second 100 and
// is down for 20 s. Five seconds after its restart, the clock shows 105, and a member that kept running reports
// 125. The clock jumps to 125, and the lag says that the times from 100 to 105 are 20 s too early.

const (
	// minLag is the size that a step of the clock must exceed to count as a lag. It is larger than the error that
	// network delay adds to a reported time.
	minLag = 100 * time.Millisecond
	// maxLags limits the lags that a member remembers. An outage causes a few for each member that keeps running
	// through it.
	maxLags = 16
	// lagWindow is how long after a member's first report further steps of the clock count as lags. The first
	// report may have waited for its connection, so the time in it can be stale.
	lagWindow = 10 * time.Second
)

// Lag is a period in which the log clock was behind, because a majority of the members had been down. Timestamps t
// with From < t <= To are too early by By. All three fields are in milliseconds.
type Lag struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
	By   int64 `json:"by"`
}

// Lags is a list of lags. They may overlap, and their corrections then add up.
type Lags []Lag

// Correct returns the time that the log clock would have shown without the lags.
func (lags Lags) Correct(millis int64) int64 {
	corrected := millis
	for _, lag := range lags {
		if lag.From < millis && millis <= lag.To {
			corrected += lag.By
		}
	}
	return corrected
}

// clockLags holds the lags that a member knows. It is safe for concurrent use.
type clockLags struct {
	mu sync.Mutex
	// resumedAt is the timestamp of the last batch before the entry that records this member's start. A lag begins
	// there. isResumed is set when that entry is applied, and resumedAt is then final.
	resumedAt     int64
	isResumed     bool
	firstReportAt time.Time  // when this leader last received a member's first report
	known         Lags       // copied on write
	toldBy        leadership // the leader that last sent its lags
	applied       Lags       // the lags whose entries this member has applied
}

// noteBatch is called with the time of each batch and snapshot.
func (l *clockLags) noteBatch(millis int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isResumed {
		l.resumedAt = max(l.resumedAt, millis)
	}
}

// resume is called when the log has recorded this run of the member.
func (l *clockLags) resume() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isResumed = true
}

// advance moves the leader's clock forward to the time in a report. isFirst is true for the first report of a
// member.
//
// It records the step as a lag only within lagWindow of a first report. After that, the clocks have already agreed
// in this run, and nobody knows since when they differ.
func (l *clockLags) advance(clock *logClock, reported int64, isFirst bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if isFirst {
		l.firstReportAt = time.Now()
	}
	now := clock.known()
	clock.advance(reported)
	if l.isResumed && time.Since(l.firstReportAt) < lagWindow && reported-now > minLag.Milliseconds() {
		lag := Lag{From: l.resumedAt, To: now, By: reported - now}
		// A small further step refines the previous lag, so it applies to the same period. It must not extend over
		// the times that the previous step skipped: those belong to requests that were buffered during the outage,
		// and are already right.
		if n := len(l.known); n > 0 && !isFirst && lag.By < min(l.known[n-1].By, reportTimeout.Milliseconds()) && l.known[n-1].From == lag.From {
			lag.To = l.known[n-1].To + 1
		}
		l.add(lag)
	}
}

// learn adds the lags in the answer of a leader.
func (l *clockLags) learn(leader leadership, lags Lags) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.toldBy = leader
	for _, lag := range lags {
		l.add(lag)
	}
}

// add records a lag that is later than all known ones. The caller holds mu.
func (l *clockLags) add(lag Lag) {
	if n := len(l.known); n == 0 || l.known[n-1].To < lag.To {
		l.known = append(slices.Clone(l.known[max(n+1-maxLags, 0):]), lag)
	}
}

func (l *clockLags) get() (known Lags, isApplied bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.known, slices.Equal(l.known, l.applied)
}

func (l *clockLags) isToldBy(leader leadership) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.toldBy == leader
}

func (l *clockLags) setApplied(lags Lags) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.applied = lags
}

// Lags returns the recent lags of the log clock. It blocks until the current leader has answered a report of this
// member, and this member has applied the entries of those periods. It is only for members of a cluster.
func (l *Log) Lags(ctx context.Context) (Lags, error) {
	_, leave, err := l.enter()
	if err != nil {
		return nil, err
	}
	c := l.runningCluster()
	if !c.leads() && !l.fsm.lags.isToldBy(c.leadership()) {
		err = c.reportOnce(ctx)
	}
	if _, isApplied := l.fsm.lags.get(); err == nil && !isApplied {
		err = c.reportOnce(ctx) // see lagWindow
	}
	leave()
	lags, isApplied := l.fsm.lags.get()
	if err != nil || isApplied {
		return lags, err
	}
	if err := l.Sync(ctx); err != nil {
		return nil, err
	}
	l.fsm.lags.setApplied(lags)
	return lags, nil
}
