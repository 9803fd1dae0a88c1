package configs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/members"
)

const (
	// callListeners is the path of the call that asks another member for its listens.
	callListeners = "config-listeners"
	// MaxReported is the largest number of listens in a [Report]. They must fit in one answer of a
	// member.
	MaxReported = 10_000
	// maxCounted limits the applications and gray releases that a member counts one by one.
	maxCounted = 1000
	// reportSyncWait is half of the time that members have to answer.
	reportSyncWait = time.Second
)

// Count counts listens, and how many of them are up to date.
type Count struct {
	Total   int `json:"total"`
	Current int `json:"current"`
}

func (c Count) plus(o Count) Count { return Count{c.Total + o.Total, c.Current + o.Current} }

// Report describes the listens on all members.
type Report struct {
	// ListenStatuses begins with the listens that loop, are refused or are behind. It may have fewer than Total.
	ListenStatuses []ListenStatus `json:"holders"`
	Count
	// Apps and Releases split the count by ListenStatus.App and ListenStatus.Gray.
	Apps     map[string]Count `json:"apps"`
	Releases map[string]Count `json:"releases"`
	// Refusals has [Store.Refusals] of each member, if the query asks for them.
	Refusals []RefusedRead `json:"refusals,omitempty"`
	// Namesakes has listens that wait for the same data ID in a namespace or group that lacks it, if the query asks for them.
	Namesakes []ListenStatus `json:"namesakes,omitempty"`
	// Moving has the listens of one member that have Paused or Began, so that the member that asks can count each client once.
	Moving []ListenStatus `json:"moving,omitempty"`
	// Missing has the members whose listeners are unknown, because they did not answer or could not
	// sync. Stopped has those that are down, and so have no listeners.
	Missing []members.Reply `json:"-"`
	Stopped []members.Reply `json:"-"`
	// CanProbe is always set, because a member of v1.4 starts no rollout otherwise.
	CanProbe bool `json:"canProbe,omitempty"`
}

var errReportBehind = errors.New("it has replication lag, so it may not have the newest version")

// Report syncs and returns the listens on all members. q.Limit is at most [MaxReported].
func (s *Store) Report(ctx context.Context, q ListenQuery) Report {
	q.Limit = min(cmp.Or(q.Limit, MaxReported), MaxReported)
	current := s.Sync(ctx)
	r := s.localReport(q)
	if s.opts.Members == nil {
		r.dropMovedPolls()
		r.keepFirst(q)
		return r
	}
	self := s.opts.Members.Address()
	r.setMember(self)
	if !current {
		r.Missing = append(r.Missing, members.Reply{Server: self, Err: errReportBehind})
	}
	question, _ := json.Marshal(reportQuestion{ListenQuery: q, Packed: true}) // it has only strings and numbers
	for _, reply := range s.opts.Members.Ask(ctx, callListeners, question) {
		if reply.Stopped {
			r.Stopped = append(r.Stopped, reply)
			continue
		}
		var other Report
		if reply.Err == nil {
			other, reply.Err = unpackReport(reply.Answer)
		}
		if reply.Err != nil {
			r.Missing = append(r.Missing, reply)
			continue
		}
		other.setMember(reply.Server)
		r.ListenStatuses = append(r.ListenStatuses, other.ListenStatuses...)
		r.Moving = append(r.Moving, other.Moving...)
		r.Count = r.plus(other.Count)
		r.Refusals = append(r.Refusals, other.Refusals...)
		r.Namesakes = append(r.Namesakes, other.Namesakes...)
		for name, n := range other.Apps {
			r.Apps[name] = r.Apps[name].plus(n)
		}
		for name, n := range other.Releases {
			r.Releases[name] = r.Releases[name].plus(n)
		}
	}
	r.dropMovedPolls()
	r.keepFirst(q)
	return r
}

func (r *Report) setMember(member string) {
	for _, list := range [...][]ListenStatus{r.ListenStatuses, r.Moving} {
		for i := range list {
			list[i].Member = member
		}
	}
}

// answerReport answers the question of another member's [Store.Report].
func (s *Store) answerReport(ctx context.Context, question []byte) ([]byte, error) {
	var q reportQuestion
	if err := json.Unmarshal(question, &q); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, reportSyncWait)
	defer cancel()
	if !s.Sync(ctx) {
		return nil, errReportBehind
	}
	q.Limit = min(max(q.Limit, 1), MaxReported)
	r := s.localReport(q.ListenQuery)
	if q.Packed {
		return json.Marshal(packReport(r))
	}
	return json.Marshal(r)
}

// localReport returns the first listens of this member, in no order.
func (s *Store) localReport(q ListenQuery) Report {
	r := Report{Apps: map[string]Count{}, Releases: map[string]Count{}, CanProbe: true}
	count := func(counts map[string]Count, name string, n Count) {
		if _, known := counts[name]; known || len(counts) < maxCounted {
			counts[name] = counts[name].plus(n)
		}
	}
	if q.Refusals {
		r.Refusals = s.Refusals()
	}
	if q.Namesakes {
		r.Namesakes = s.namesakes(q.Key)
	}
	var listed [3]int
	s.eachListen(q, func(h ListenStatus) {
		n := h.count()
		if (h.Paused != 0 || h.Began != 0) && len(r.Moving) < maxMoving {
			r.Moving = append(r.Moving, h)
		}
		r.Count = r.plus(n)
		count(r.Apps, h.App, n)
		count(r.Releases, h.Gray, n)
		listed[h.rank()]++
		if listed[h.rank()] <= q.Limit || q.After != "" {
			r.ListenStatuses = append(r.ListenStatuses, h)
		}
	})
	if len(r.ListenStatuses) > q.Limit {
		r.keepFirst(q)
	}
	if q.ProbedWithin > 0 {
		probe(r.ListenStatuses, q.ProbedWithin)
	}
	return r
}

func (h *ListenStatus) count() Count {
	if h.Current {
		return Count{Total: 1, Current: 1}
	}
	return Count{Total: 1}
}

// rank orders listens by how much they need attention.
func (h *ListenStatus) rank() int {
	switch {
	case h.Looping, h.Refused, h.Rejected:
		return 0
	case !h.Current:
		return 1
	}
	return 2
}

// keepFirst sorts the listens, and drops those beyond the limit. They are large, so it sorts pointers.
func (r *Report) keepFirst(q ListenQuery) {
	order := make([]*ListenStatus, len(r.ListenStatuses))
	for i := range order {
		order[i] = &r.ListenStatuses[i]
	}
	slices.SortFunc(order, func(a, b *ListenStatus) int {
		switch {
		case q.After != "":
			return cmp.Compare(a.ClientID, b.ClientID)
		case a.rank() != b.rank():
			return cmp.Compare(a.rank(), b.rank())
		case q.Key.DataID != "" && a.Address != b.Address: // all have the same key
			return cmp.Compare(a.Address, b.Address)
		}
		return compareListens(*a, *b)
	})
	r.ListenStatuses = make([]ListenStatus, min(len(order), q.Limit))
	for i := range r.ListenStatuses {
		r.ListenStatuses[i] = *order[i]
	}
}
