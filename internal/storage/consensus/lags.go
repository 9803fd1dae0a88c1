package consensus

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Members that restart continue the log's clock from its last entry, and so lose their downtime. The first report of a
// member that has kept running moves the clock ahead. The leader then tells all members which entries are dated too early.
//
// The clock never goes back, and committed times never change. For example, a majority stops at second 100 and is down
// for 20 s. Five seconds after its restart, the clock shows 105, and a member that kept running reports 125. The clock
// jumps to 125, and the lag says that the times from 100 to 105 are 20 s too early.

const (
	// minLag exceeds the error of a time that has come over the network.
	minLag = 100 * time.Millisecond
	// maxLags limits the lags that a member remembers. An outage causes a few for each member that outlasts it.
	maxLags = 16
	// lagWindow is how long the steps after a member's first report count too. That report may have waited for its connection.
	lagWindow = 10 * time.Second
)

// Lag is a period in which the log's clock was behind, because a majority of the members had been down. The times
// after From and up to To are too early by By. All are milliseconds.
type Lag struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
	By   int64 `json:"by"`
}

// Lags are periods that may overlap.
type Lags []Lag

// Correct returns the time that the log's clock would have shown without the lags.
func (lags Lags) Correct(millis int64) int64 {
	corrected := millis
	for _, lag := range lags {
		if lag.From < millis && millis <= lag.To {
			corrected += lag.By
		}
	}
	return corrected
}

// clockLags has the lags of the log's clock that a member knows. It is safe for concurrent use.
type clockLags struct {
	mu sync.Mutex
	// resumedAt is the time of the last batch before the log recorded this run of the member; isResumed is set from then on.
	resumedAt     int64
	isResumed     bool
	firstReportAt time.Time  // when this member last got the first report of another one
	known         Lags       // replaced, never changed
	toldBy        leadership // the leader that has last named its lags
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

// advance sets the leader's clock to the time in a report. It records the step, unless the clocks have agreed before in this
// run: nobody knows then since when they differ.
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
		// A small further step completes the last one. The times that the clock has skipped are those of buffered requests, and are right.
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

// Lags returns the recent lags of a cluster's clock. It blocks until the present leader has answered a report of this
// member, and the member has applied the entries of those periods.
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
