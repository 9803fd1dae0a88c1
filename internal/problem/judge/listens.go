package judge

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// maxListens limits the listens of recent versions. Further ones are not tracked.
	maxListens = 100_000
	// maxAttempting limits the clients in [watch.attempts].
	maxAttempting = 1000
	// silentAfter is how long a member must have been silent before its listeners count as gone, and are expected at
	// other members.
	silentAfter = 5 * second
)

// Listen is the state of one listener of a configuration that has a recent version. A later state of the same
// listener replaces it.
type Listen struct {
	Key catalog.Key `json:"key"`
	// Run identifies a run of the listener's member, and ID the listener within it.
	Run string `json:"run"`
	ID  uint64 `json:"id"`
	// IP and App are the address and the application name that the client reports.
	IP  string `json:"ip"`
	App string `json:"app,omitempty"`
	Origin
	// DataIDs lists all data IDs that the client listens to, as far as they are known.
	DataIDs []string `json:"dataIds,omitempty"`
	// MD5 identifies the content that the client has, and Since is when it got the content. Changed is
	// true if the client was running before, and false if it has started with the content or come from
	// another member.
	MD5     catalog.MD5 `json:"md5"`
	Since   int64       `json:"since"`
	Changed bool        `json:"changed,omitempty"`
	// Rejected is true if the client could not apply the content, and goes on with an earlier one.
	Rejected bool `json:"rejected,omitempty"`
	// Born is when the listener was created. The saved state of v0.9.0 lacks it.
	Born int64 `json:"born,omitempty"`
	// Resumed is true if the client has only reconnected with the content.
	Resumed bool `json:"resumed,omitempty"`
	// Started is true if a gRPC client has read a configuration as it connected, as a new process does.
	Started bool `json:"started,omitempty"`
	// Left is when it stopped listening, or 0. Moved is true if its member redirected it.
	Left  int64 `json:"left,omitempty"`
	Moved bool  `json:"moved,omitempty"`
	// InNetwork is true if all instances of the client were last seen in networks in maintenance. The judge sets it.
	InNetwork bool `json:"inNetwork,omitempty"`
}

// born returns the earliest time at which the listener is known to have existed.
func (l *Listen) born() int64 { return min(cmp.Or(l.Born, l.Since), l.Since) }

// hasLeft reports whether the client has stopped listening by itself.
func (l *Listen) hasLeft() bool { return l.Left != 0 && !l.Moved }

// isSameClient reports whether two listeners belong to one [sameClient].
func (l *Listen) isSameClient(other *Listen) bool { return l.IP == other.IP && l.App == other.App }

type listenKey struct {
	run string
	id  uint64
}

// clientKey is the address and the application name that a client reports.
type clientKey struct{ ip, app string }

// watch holds the listeners of one configuration, and caches its tallies.
type watch struct {
	listens map[listenKey]*Listen
	// sorted is the result of [watch.inOrder], or nil after a change of listens.
	sorted []*Listen
	// attempts holds, for each client, the start times of its last attempts soon after a publication, oldest first. It
	// is not saved.
	attempts map[clientKey][]int64
	// hasFetchers is true if a client has switched to new content while it was running.
	hasFetchers bool
	// tallies has one tally for each live version, as counted at countedAt.
	tallies   []*Tally
	countedAt int64
}

// inOrder returns the listens, sorted so that those of one [sameClient] are adjacent. The caller must not change the slice.
func (w *watch) inOrder() []*Listen {
	if w.sorted == nil {
		w.sorted = slices.SortedFunc(maps.Values(w.listens), func(a, b *Listen) int {
			if a.IP != b.IP {
				return strings.Compare(a.IP, b.IP)
			}
			return cmp.Or(strings.Compare(a.App, b.App), cmp.Compare(a.Since, b.Since), strings.Compare(a.Run, b.Run), cmp.Compare(a.ID, b.ID))
		})
	}
	return w.sorted
}

// RecordListen records the state of a listener.
func (j *Judge) RecordListen(l Listen) {
	w := j.watches[l.Key]
	key := listenKey{l.Run, l.ID}
	isNew := w == nil || w.listens[key] == nil
	if l.Key.WrittenByFramework() || isNew && j.listens >= maxListens {
		return
	}
	if w == nil {
		w = &watch{listens: map[listenKey]*Listen{}, attempts: map[clientKey][]int64{}}
		j.watches[l.Key] = w
	}
	l.IP = registry.CanonicalIP(l.IP)
	if isNew {
		j.listens++
	} else if earlier := w.listens[key].DataIDs; len(earlier) > len(l.DataIDs) {
		l.DataIDs = earlier
	}
	if len(l.DataIDs) == 0 {
		l.DataIDs = []string{l.Key.DataID}
	}
	l.InNetwork = l.InNetwork || !isNew && w.listens[key].InNetwork
	j.updateNetwork(&l)
	j.linkListen(&l)
	w.listens[key], w.sorted = &l, nil
	w.hasFetchers = w.hasFetchers || l.Changed
	if l.Changed {
		j.revision++
	}
}

// HasLaterListen reports whether the recorded state of a listener is newer than l.
func (j *Judge) HasLaterListen(l *Listen) bool {
	w := j.watches[l.Key]
	if w == nil {
		return false
	}
	known := w.listens[listenKey{l.Run, l.ID}]
	return known != nil && (known.Since > l.Since || known.Since == l.Since && (known.Left > l.Left || known.Changed && !l.Changed))
}

// watchAttempt records an attempt in the watches of those of its configurations that were published just before it. It
// reports whether there are any.
func (j *Judge) watchAttempt(at *Attempt) (isWatched bool) {
	client := clientKey{at.IP, at.App}
	for _, key := range at.Keys {
		w := j.watches[key]
		if w == nil || j.Config == nil || w.attempts[client] == nil && len(w.attempts) >= maxAttempting {
			continue
		}
		starts := w.attempts[client]
		if c := j.Config(key); c != nil && at.Since-c.Newest().StoredAt() <= detectionTime && !slices.Contains(starts, at.Since) {
			w.attempts[client] = append(starts[max(len(starts)+1-loopRestarts, 0):], at.Since)
			isWatched = true
		}
	}
	return isWatched
}

// RecordAnswer records that a run of a member has answered a poll, which confirms the reported state of its listeners.
func (j *Judge) RecordAnswer(run string, at int64) { j.answeredAt[run] = max(j.answeredAt[run], at) }

// goneAt returns when a listener stopped listening, or 0 if it still listens. If its member has been silent for
// silentAfter, goneAt returns when that member was last heard from.
func (j *Judge) goneAt(l *Listen) int64 {
	if heard := max(j.answeredAt[l.Run], l.Since); l.Left == 0 && j.Now-heard > silentAfter {
		return heard
	}
	return l.Left
}

func (j *Judge) sweepWatches() {
	for key, w := range j.watches {
		c := j.Config(key)
		watched := c.IsRecent(j.Now)
		j.listens -= len(w.listens)
		maps.DeleteFunc(w.listens, func(_ listenKey, l *Listen) bool {
			// The minute allows for a member that reports a listener before this one has the version.
			isUnwatched := !watched && j.Now-max(l.Since, l.Left) > minute
			isLongGone := l.Left != 0 && !l.Changed && j.Now-l.Left > recentTime
			return isUnwatched || isLongGone
		})
		j.listens += len(w.listens)
		if len(w.sorted) != len(w.listens) {
			w.sorted = nil
		}
		if len(w.listens) == 0 {
			delete(j.watches, key)
		}
	}
}

// tallies returns the tallies of the live versions of a configuration. It reuses the cached ones if they are younger
// than delay.
func (j *Judge) tallies(key catalog.Key, w *watch, delay int64) []*Tally {
	c := j.Config(key)
	if !c.IsRecent(j.Now) {
		w.tallies = nil
		return nil
	}
	if age := j.Now - w.countedAt; age >= 0 && age < delay {
		return w.tallies
	}
	w.countedAt = j.Now
	w.tallies = nil
	for _, v := range liveVersions(c) {
		t := j.count(c, v, w)
		j.updateSuspicion(t)
		w.tallies = append(w.tallies, t)
	}
	return w.tallies
}

// maxTallyAge returns how long rounds may reuse the tallies of w. The time grows with the number of listeners, because
// counting takes about a microsecond for each. The delay is harmless, because a problem is sent only after 10 s.
func (j *Judge) maxTallyAge(w *watch) int64 {
	counted := len(w.listens)
	if !w.hasFetchers {
		counted = j.listens // all such watches are counted together, while clients reconnect
	}
	return min(second/2+2*int64(counted), 5*second)
}
