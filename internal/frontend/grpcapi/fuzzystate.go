package grpcapi

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

// Limits of Nacos: services in one message, and services that a pattern may match.
const (
	fuzzyBatch = 10
	maxMatches = 500
)

// The same limits for a few watches of large registries; see maxLarge.
const (
	largeBatch   = 200
	largeMatches = 100_000
)

// fuzzyState decides what a fuzzy watcher is sent next. It compares the services (or
// configurations) that the client knows with those that exist, so it stays small however often they change.
// One message is in flight at a time. The state sends nothing itself and is not safe for
// concurrent use. The zero value is a watch that has not begun.
type fuzzyState struct {
	// active: the client's request has been answered, and the watch not cancelled.
	active   bool
	inFlight bool
	// paused: the last message was refused or could not be sent. The next one waits for
	// [fuzzyState.resume].
	paused bool
	// initial holds the messages that are sent before any change: the difference between what
	// the client knew and what existed when the watch began, in batches, and a message that marks the end.
	initial []fuzzyMessage
	known   map[string]bool // services that the client knows
	changed map[string]bool // services that may differ from known, and whether they exist
	// enlarge is called when more than maxMatches services match. It reports whether the
	// watch may have the limits of a large one; nil means no.
	enlarge func() bool
	large   bool // enlarge has agreed
	batch   int  // names in one initial message of a watch that is not large; 0 means fuzzyBatch
	// singleRemovals: the client ignores removals in a batch, so each is repeated as a change.
	singleRemovals bool
}

// fuzzyMessage is one message to a fuzzy watcher: a part of the initial list, or one
// change.
type fuzzyMessage struct {
	isSync bool
	sync   grpcv2.FuzzySync // without the pattern
	change grpcv2.FuzzyChange
}

// begin starts a watch. matching are the services that match its pattern now, known those
// that the client already has; known may be request memory. If initializing is set, the
// client waits for a message that marks the end of the initial list. begin returns true if
// more services match than the client is sent. Changes may have been noted before.
func (s *fuzzyState) begin(matching, known []string, initializing bool) (tooMany bool) {
	s.init()
	exists := make(map[string]bool, len(matching))
	for _, key := range matching {
		exists[key] = true
	}
	var vanished, missing []grpcv2.FuzzyChange
	for _, key := range known {
		if s.known[key] {
			continue
		}
		key = strings.Clone(key)
		s.known[key] = true
		if _, noted := s.changed[key]; !exists[key] && !noted {
			vanished = append(vanished, grpcv2.FuzzyChange{Service: key, Change: grpcv2.DeleteService})
		}
	}
	for _, key := range matching {
		if s.known[key] {
			continue
		}
		if s.full(len(s.known) - len(vanished) + len(missing)) {
			tooMany = true
			break
		}
		missing = append(missing, grpcv2.FuzzyChange{Service: key, Change: grpcv2.AddService})
	}
	s.setInitial(append(missing, vanished...), initializing)
	return tooMany
}

func (s *fuzzyState) setInitial(difference []grpcv2.FuzzyChange, initializing bool) {
	kind := grpcv2.SyncDiff
	if initializing {
		kind = grpcv2.SyncInit
	}
	size := cmp.Or(s.batch, fuzzyBatch)
	if s.large {
		size = largeBatch
	}
	batches := (len(difference) + size - 1) / size
	s.initial = nil
	for batch := range slices.Chunk(difference, size) {
		s.initial = append(s.initial, fuzzyMessage{
			isSync: true, sync: grpcv2.FuzzySync{Kind: kind, Changes: batch, Batch: len(s.initial) + 1, Batches: batches},
		})
	}
	if initializing {
		s.initial = append(s.initial, fuzzyMessage{isSync: true, sync: grpcv2.FuzzySync{Kind: grpcv2.SyncFinish, Batch: 1, Batches: 1}})
	}
}

// full reports whether a client that was sent n services is sent no more.
func (s *fuzzyState) full(n int) bool {
	if n < maxMatches {
		return false
	}
	if !s.large && s.enlarge != nil {
		s.large = s.enlarge()
	}
	return !s.large || n >= largeMatches
}

func (s *fuzzyState) init() {
	if s.known == nil {
		s.known = map[string]bool{}
		s.changed = map[string]bool{}
	}
}

// note records that a service exists now, or no longer does.
func (s *fuzzyState) note(key string, exists bool) {
	s.init()
	s.changed[key] = exists
}

// replace records that exactly these exist now.
func (s *fuzzyState) replace(keys []string) {
	s.init()
	for key := range s.changed {
		s.changed[key] = false
	}
	for key := range s.known {
		s.changed[key] = false
	}
	for _, m := range s.initial {
		for _, c := range m.sync.Changes {
			s.changed[c.Service] = false
		}
	}
	for _, key := range keys {
		s.changed[key] = true
	}
}

// next returns the message to send now; ok is false if there is none. The caller must
// report its end with finished or unsent.
func (s *fuzzyState) next() (m fuzzyMessage, ok bool) {
	if !s.active || s.inFlight || s.paused {
		return m, false
	}
	switch {
	case len(s.initial) > 0:
		m = s.initial[0]
		ok = true
	case s.large:
		m, ok = s.nextChanges()
	default:
		m.change, ok = s.nextChange()
	}
	s.inFlight = ok
	return m, ok
}

// nextChange returns a difference between what the client knows and what exists.
func (s *fuzzyState) nextChange() (change grpcv2.FuzzyChange, ok bool) {
	for key, exists := range s.changed {
		switch {
		case exists == s.known[key], exists && s.full(len(s.known)):
			delete(s.changed, key)
		case exists:
			return grpcv2.FuzzyChange{Service: key, Change: grpcv2.AddService}, true
		default:
			return grpcv2.FuzzyChange{Service: key, Change: grpcv2.DeleteService}, true
		}
	}
	return change, false
}

// nextChanges returns several new services in one message if there are any, otherwise the
// same as nextChange. Clients acknowledge each message before the next one, so thousands of
// new services would otherwise take minutes.
func (s *fuzzyState) nextChanges() (m fuzzyMessage, ok bool) {
	var added []grpcv2.FuzzyChange
	for key, exists := range s.changed {
		if len(added) == largeBatch || s.full(len(s.known)+len(added)) {
			break
		}
		if exists && !s.known[key] {
			added = append(added, grpcv2.FuzzyChange{Service: key, Change: grpcv2.AddService})
		}
	}
	if len(added) < 2 {
		m.change, ok = s.nextChange()
		return m, ok
	}
	return fuzzyMessage{isSync: true, sync: grpcv2.FuzzySync{Kind: grpcv2.SyncDiff, Changes: added, Batch: 1, Batches: 1}}, true
}

// finished records how the message in flight ended. Without an answer, it is sent again at
// once. After a refusal the watch pauses, because some clients may refuse every message.
func (s *fuzzyState) finished(m fuzzyMessage, how outcome) {
	s.inFlight = false
	s.paused = how == refused
	switch {
	case how != accepted:
	case m.isSync:
		for _, c := range m.sync.Changes {
			if c.Change == grpcv2.AddService || !s.singleRemovals {
				s.learn(c)
			} else if _, noted := s.changed[c.Service]; !noted {
				s.changed[c.Service] = false
			}
		}
		if len(s.initial) > 0 {
			s.initial = s.initial[1:]
		}
	default:
		s.learn(m.change)
	}
}

// learn records that the client has acknowledged a change.
func (s *fuzzyState) learn(c grpcv2.FuzzyChange) {
	if c.Change == grpcv2.AddService {
		s.known[c.Service] = true
	} else {
		delete(s.known, c.Service)
	}
}

// unsent records that the message in flight could not be sent.
func (s *fuzzyState) unsent() { s.inFlight, s.paused = false, true }

// resume ends a pause.
func (s *fuzzyState) resume() { s.paused = false }
