//go:build unix

package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// lag says what an observer of the random faults does not know yet. The zero value means that the observer
// is right.
type lag struct {
	// since is when the observer could first have been right.
	since time.Time
	// what lists the differences.
	what []string
}

func (l *lag) add(since time.Time, what string) {
	if len(l.what) == 0 || since.Before(l.since) {
		l.since = since
	}
	l.what = append(l.what, what)
}

// delay returns for how long the observer has been wrong since the end of the faults.
func (l *lag) delay(faultsEnded, now time.Time) time.Duration {
	if len(l.what) == 0 {
		return 0
	}
	return min(now.Sub(faultsEnded), now.Sub(l.since))
}

// published is a content of a configuration, and when a member first confirmed it.
type published struct {
	content string
	at      time.Time
}

// lagOfContent compares the content of a listener with those of its configuration, oldest first.
func lagOfContent(dataID, content string, all []published) (l lag) {
	newest := all[len(all)-1]
	if content == newest.content {
		return l
	}
	next := newest // for a content whose publish has not been confirmed yet
	if content == "" {
		next = all[0]
	}
	for n, p := range all[:len(all)-1] {
		if p.content == content {
			next = all[n+1]
		}
	}
	l.add(next.at, fmt.Sprintf("has %q of %s, replaced at %s; the newest is %q", content, dataID, next.at.Format(timeOfDay), newest.content))
	return l
}

// describeDelays returns the median and the longest of some times.
func describeDelays(delays []time.Duration) string {
	sorted := slices.Sorted(slices.Values(delays))
	return fmt.Sprintf("%6.1f s %6.1f s", sorted[len(sorted)/2].Seconds(), sorted[len(sorted)-1].Seconds())
}

const timeOfDay = "15:04:05.000"

// TestLags checks the functions with which TestRandomFaults measures its times.
func TestLags(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(int64(second), 0) }
	ended := at(10)
	now := at(30)
	contents := []published{{"1", at(5)}, {"2", at(15)}, {"3", at(25)}}
	for name, tt := range map[string]struct {
		lag     lag
		seconds float64
	}{
		"the newest content":           {lagOfContent("d", "3", contents), 0},
		"two contents behind":          {lagOfContent("d", "1", contents), 15},
		"no content":                   {lagOfContent("d", "", contents), 20},
		"a content of a lost response": {lagOfContent("d", "4", contents), 5},
	} {
		got := tt.lag.delay(ended, now).Seconds()
		if got != tt.seconds {
			t.Errorf("%s: got %v s (%s), want %v s", name, got, strings.Join(tt.lag.what, "; "), tt.seconds)
		}
	}
}
