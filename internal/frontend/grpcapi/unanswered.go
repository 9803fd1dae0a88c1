package grpcapi

import (
	"slices"
	"strings"
	"sync"
)

// unanswered lists the requests that were sent on a stream and have no answer, including those that have timed out.
// The Node.js SDK answers without a request ID. Such an answer belongs to the oldest request of its type.
type unanswered struct {
	mu       sync.Mutex
	requests []sentRequest // oldest first
	// forgotten counts the requests that were dropped from the list, by subject. Their answers must not count for
	// later requests.
	forgotten map[string]int
}

type sentRequest struct {
	id      uint64
	subject string // see [subjectOf]
}

// maxUnanswered bounds the list for a client that does not answer.
const maxUnanswered = 4096

// subjectOf returns what the types of a request and of its response have in common.
func subjectOf(messageType string) string {
	if subject, _, isFuzzy := strings.Cut(messageType, "FuzzyWatch"); isFuzzy {
		return subject // SDKs answer both requests of a fuzzy watch with one type
	}
	return strings.TrimSuffix(strings.TrimSuffix(messageType, "Request"), "Response")
}

// add notes a request that is about to be sent.
func (u *unanswered) add(requestType string, id uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.requests) == maxUnanswered {
		if u.forgotten == nil {
			u.forgotten = map[string]int{}
		}
		u.forgotten[u.requests[0].subject]++
		u.removeAt(0)
	}
	u.requests = append(u.requests, sentRequest{id, subjectOf(requestType)})
}

// remove notes the answer to the request with an ID.
func (u *unanswered) remove(id uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if n := slices.IndexFunc(u.requests, func(r sentRequest) bool { return r.id == id }); n >= 0 {
		u.removeAt(n)
	}
}

// takeOldest notes an answer without an ID, and returns the ID of its request, or 0 if that is unknown.
func (u *unanswered) takeOldest(responseType string) (id uint64) {
	subject := subjectOf(responseType)
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.forgotten[subject] > 0 {
		u.forgotten[strings.Clone(subject)]-- // an assignment also stores the key, which is request memory
		return 0
	}
	if n := slices.IndexFunc(u.requests, func(r sentRequest) bool { return r.subject == subject }); n >= 0 {
		id = u.requests[n].id
		u.removeAt(n)
	}
	return id
}

// removeAt removes a request. The memory of a burst is released with its last request.
func (u *unanswered) removeAt(n int) {
	const keptCapacity = 16
	switch {
	case len(u.requests) == 1 && cap(u.requests) > keptCapacity:
		u.requests = nil
	case n == 0 && len(u.requests) > 2*keptCapacity:
		u.requests = u.requests[1:]
	default:
		u.requests = slices.Delete(u.requests, n, n+1)
	}
}
