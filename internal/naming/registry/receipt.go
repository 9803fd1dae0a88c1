package registry

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Receipt is the delivery status of the pushes to one subscriber.
type Receipt struct {
	// Revision is the newest revision that the subscriber has acknowledged, or 0. At is the time of that
	// acknowledgement, in wall-clock milliseconds. Took is the time from the change to the acknowledgement, or 0 if the
	// push reported no change.
	Revision, At int64
	Took         time.Duration
	// Failed is the newest revision that could not be pushed, or 0. Reason and ReasonCode say why.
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

// Receipt returns the delivery status of the pushes to s.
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

// Acknowledge records that s has acknowledged a revision. It returns false, and records nothing, if s has already
// acknowledged that revision or a later one.
func (s *Subscriber) Acknowledge(revision, at int64, took time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if revision <= s.acknowledged.revision {
		return false
	}
	s.acknowledged = acknowledgement{revision, at, took}
	return true
}

// PushFailed records that a revision could not be pushed to s. It returns false, and records nothing, if that revision
// or a later one has already failed or been acknowledged. The text of reason must be a constant.
func (s *Subscriber) PushFailed(revision int64, reason phrase.Phrase) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if revision <= s.acknowledged.revision || s.failure != nil && revision <= s.failure.revision {
		return false
	}
	s.failure = &pushFailure{revision, reason.Text, reason.Code}
	return true
}
