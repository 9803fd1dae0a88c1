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
	// Refusal is nil unless the subscriber has refused a push, and has acknowledged none since.
	Refusal *RefusedList
}

// RefusedList says that a subscriber could not apply a list. It is immutable.
type RefusedList struct {
	// Revision is that of the last refused list. Since is the time of the first, in wall-clock milliseconds.
	Revision, Since int64
	// Address is where the client runs.
	Address string
	// StaleAddrs has each host:port that the client still calls although that list does not offer it. It is nil if the
	// client has not said which.
	StaleAddrs []string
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
		refusal  *RefusedList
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
		r.Refusal = f.refusal
	}
	return r
}

// Acknowledge records that s has acknowledged a revision, which is 0 if the service does not exist. That ends an
// earlier refusal. It returns false, and records nothing else, if s has already acknowledged that revision or a later one.
func (s *Subscriber) Acknowledge(revision, at int64, took time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.failure; f != nil && f.refusal != nil && (revision == 0 || revision >= f.refusal.Revision) {
		f.refusal = nil
	}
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
	if s.failure == nil {
		s.failure = new(pushFailure)
	}
	s.failure.revision, s.failure.reason, s.failure.code = revision, reason.Text, reason.Code
	return true
}

// Refuse records that s could not apply a list, unless it has acknowledged that revision or refused a later one.
func (s *Subscriber) Refuse(r RefusedList) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Revision != 0 && r.Revision <= s.acknowledged.revision {
		return
	}
	if s.failure == nil {
		s.failure = new(pushFailure)
	}
	if before := s.failure.refusal; before != nil {
		if r.Revision != 0 && r.Revision < before.Revision {
			return
		}
		r.Since = before.Since
	}
	s.failure.refusal = &r
}

// PushRefused is the reason why a push has failed that the client has refused.
func PushRefused() phrase.Phrase {
	return phrase.New("push-refused", "the client refused the list", "客户端拒绝了该列表")
}
