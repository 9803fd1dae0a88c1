//go:build unix

package compat

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// The five guarantees of the manual, and what else a cluster promises after a fault.
const (
	runningAreListed = "Running providers are listed"
	laterRequestWins = "The later request wins"
	listenersFollow  = "Listeners follow their member"
	stoppedLeave     = "Stopped providers leave"
	moveMakesNoGap   = "A move makes no gap"
	configsArrive    = "Listeners get the newest configuration"
	clusterRecovers  = "Members and calls recover"
)

func guarantees() []string {
	return []string{runningAreListed, laterRequestWins, listenersFollow, stoppedLeave, moveMakesNoGap, configsArrive, clusterRecovers}
}

// lag says what an observer of the random faults does not know yet. The zero value means that the observer
// is right.
type lag struct {
	// since is when the observer could first have been right.
	since time.Time
	// guarantee is the one that the oldest difference breaks if it lasts.
	guarantee string
	// what lists the differences, and instances has the addresses that they concern.
	what      []string
	instances []string
}

func (l *lag) add(since time.Time, guarantee, what string) {
	if len(l.what) == 0 || since.Before(l.since) {
		l.since = since
		l.guarantee = guarantee
	}
	l.what = append(l.what, what)
}

// merge adds the differences of the list of a service.
func (l *lag) merge(service string, other lag) {
	for _, what := range other.what {
		l.add(other.since, other.guarantee, service+" "+what)
	}
	l.instances = append(l.instances, other.instances...)
}

// delay returns for how long the observer has been wrong since the end of the faults.
func (l *lag) delay(faultsEnded, now time.Time) time.Duration {
	if len(l.what) == 0 {
		return 0
	}
	return min(now.Sub(faultsEnded), now.Sub(l.since))
}

// visit is the life of one instance, from one registration to its end.
type visit struct {
	Instance
	// When its registration was acknowledged, its deregistration was first sent, and that was acknowledged.
	// If its process was killed, they are the time of that, and the time until which it may stay listed.
	registered, leaving, left time.Time
}

// openCall returns the call that has begun and not succeeded; empty if there is none.
func (v *visit) openCall() string {
	switch {
	case v.registered.IsZero():
		return "register"
	case !v.leaving.IsZero() && v.left.IsZero():
		return "deregister"
	}
	return ""
}

// lagOfList compares a list with the lives of the instances of its service. While a call about an instance
// has not been acknowledged, a list may have or lack the instance.
func lagOfList(hosts []Instance, visits []*visit) (l lag) {
	listed := map[string]Instance{}
	for _, h := range hosts {
		listed[h.addr()] = h
	}
	for _, v := range visits {
		addr := v.addr()
		host, has := listed[addr]
		running := !v.registered.IsZero() && v.leaving.IsZero()
		switch {
		case running && !has:
			l.add(v.registered, runningAreListed, fmt.Sprintf("lacks %s, registered at %s", addr, v.registered.Format(timeOfDay)))
		case running && !host.Healthy:
			l.add(v.registered, runningAreListed, fmt.Sprintf("has %s as unhealthy", addr))
		case running && !maps.Equal(host.Metadata, v.Metadata):
			l.add(v.registered, laterRequestWins, fmt.Sprintf("has %s with %v instead of %v", addr, host.Metadata, v.Metadata))
		case has && !v.left.IsZero():
			l.add(v.left, stoppedLeave, fmt.Sprintf("has %s, stopped at %s", addr, v.leaving.Format(timeOfDay)))
		default:
			continue
		}
		l.instances = append(l.instances, addr)
	}
	return l
}

// isDelay reports whether an instance that a member has listed again was only late to leave. A member that
// lags commits a registration and then the deregistration, both of which it has long acknowledged. The
// others list the instance in between. events are those of the instance at one member, oldest first.
func isDelay(events []opsv1.Event) bool {
	deregistered := slices.IndexFunc(events, func(e opsv1.Event) bool { return e.Kind == "removed" && e.Cause.Kind == "request" })
	return deregistered >= 0 && !hasEvent(events[deregistered:], "registered")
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
	l.add(next.at, configsArrive, fmt.Sprintf("has %q of %s, replaced at %s; the newest is %q", content, dataID, next.at.Format(timeOfDay), newest.content))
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
	healthy := []Instance{{IP: "a", Port: 1, Healthy: true}}
	list := func(hosts []Instance, v visit) lag {
		v.Instance = healthy[0]
		return lagOfList(hosts, []*visit{&v})
	}
	contents := []published{{"1", at(5)}, {"2", at(15)}, {"3", at(25)}}
	outdated := []Instance{{IP: "a", Port: 1, Healthy: true, Metadata: map[string]string{"version": "1"}}}
	for name, tt := range map[string]struct {
		lag       lag
		seconds   float64
		guarantee string
	}{
		"listed":                       {list(healthy, visit{registered: at(1)}), 0, ""},
		"missing since the faults":     {list(nil, visit{registered: at(1)}), 20, runningAreListed},
		"missing since it registered":  {list(nil, visit{registered: at(27)}), 3, runningAreListed},
		"unhealthy":                    {list([]Instance{{IP: "a", Port: 1}}, visit{registered: at(1)}), 20, runningAreListed},
		"earlier metadata":             {list(outdated, visit{registered: at(1)}), 20, laterRequestWins},
		"registering":                  {list(outdated, visit{}), 0, ""},
		"deregistering":                {list(healthy, visit{registered: at(1), leaving: at(2)}), 0, ""},
		"deregistered, but listed":     {list(healthy, visit{registered: at(1), leaving: at(2), left: at(12)}), 18, stoppedLeave},
		"killed, and may stay":         {list(healthy, visit{registered: at(1), leaving: at(2), left: at(35)}), -5, stoppedLeave},
		"deregistered":                 {list(nil, visit{registered: at(1), leaving: at(2), left: at(12)}), 0, ""},
		"the newest content":           {lagOfContent("d", "3", contents), 0, ""},
		"two contents behind":          {lagOfContent("d", "1", contents), 15, configsArrive},
		"no content":                   {lagOfContent("d", "", contents), 20, configsArrive},
		"a content of a lost response": {lagOfContent("d", "4", contents), 5, configsArrive},
	} {
		got := tt.lag.delay(ended, now).Seconds()
		if got != tt.seconds || tt.lag.guarantee != tt.guarantee {
			t.Errorf("%s: got %v s and %q (%s), want %v s and %q", name, got, tt.lag.guarantee, strings.Join(tt.lag.what, "; "), tt.seconds, tt.guarantee)
		}
	}
}

func TestDelayIsNoReturn(t *testing.T) {
	letters := map[rune]opsv1.Event{
		'r': {Kind: "registered", Cause: opsv1.Cause{Kind: "request"}},
		'd': {Kind: "removed", Cause: opsv1.Cause{Kind: "request"}},
		'c': {Kind: "removed", Cause: opsv1.Cause{Kind: "connection closed"}},
	}
	for history, want := range map[string]bool{
		"rcrd": true,  // the client has moved to a member that lags
		"rdrc": false, // a late registration has undone the deregistration
		"rdrd": false,
		"rcrc": false, // the deregistration had no effect
		"rcr":  false,
		"":     false, // nothing is known
	} {
		var events []opsv1.Event
		for _, letter := range history {
			events = append(events, letters[letter])
		}
		if got := isDelay(events); got != want {
			t.Errorf("%q: got %t, want %t", history, got, want)
		}
	}
}
