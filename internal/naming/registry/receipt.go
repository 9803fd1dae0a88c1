package registry

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Receipt is the progress of the pushes to one subscriber.
type Receipt struct {
	// Revision is the newest revision that the subscriber acknowledged, 0 for none. At is
	// when, in wall-clock milliseconds. Took is the time since the change, 0 when the
	// push reported no change.
	Revision, At int64
	Took         time.Duration
	// Failed is the newest revision that could not be pushed, and Reason says why; 0 for
	// none.
	Failed     int64
	Reason     string
	ReasonCode phrase.Code
}

// acknowledgement and pushFailure are the two halves of a [Receipt].
type (
	acknowledgement struct {
		revision, at int64
		took         time.Duration
	}
	pushFailure struct {
		revision int64
		reason   string
		code     phrase.Code
	}
)

// Receipt returns the progress of the pushes to s.
func (s *Subscriber) Receipt() Receipt {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := Receipt{Revision: s.acknowledged.revision, At: s.acknowledged.at, Took: s.acknowledged.took}
	if f := s.failure; f != nil {
		r.Failed = f.revision
		r.Reason = f.reason
		r.ReasonCode = f.code
	}
	return r
}

// Acknowledge records that s acknowledged a revision. It returns false when s had
// acknowledged it, or a later one, before.
func (s *Subscriber) Acknowledge(revision, at int64, took time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if revision <= s.acknowledged.revision {
		return false
	}
	s.acknowledged = acknowledgement{revision, at, took}
	return true
}

// PushFailed records that a revision could not be pushed to s. It returns false when that
// is known, or s has acknowledged the revision or a later one. The text of reason must be a
// constant.
func (s *Subscriber) PushFailed(revision int64, reason phrase.Phrase) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if revision <= s.acknowledged.revision || s.failure != nil && revision <= s.failure.revision {
		return false
	}
	s.failure = &pushFailure{revision, reason.Text, reason.Code}
	return true
}
