package configs

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// ListenStatus describes one listened key of one listener of this member. The server knows what a
// client has fetched, not what the application has applied.
type ListenStatus struct {
	// Key is canonical.
	Key catalog.Key `json:"key"`
	// Listener identifies the listener at its member.
	Listener uint64 `json:"listener,omitempty"`
	// ClientID is empty for a long poll. The other fields are those of [catalog.Client].
	ClientID string `json:"clientId,omitempty"`
	Address  string `json:"address"`
	App      string `json:"app,omitempty"`
	Program  string `json:"program,omitempty"`
	GRPC     bool   `json:"grpc,omitempty"`

	// MD5 identifies the content that the client has; empty if it has none. Since is when this member
	// first saw that content at the client, in milliseconds.
	MD5   string `json:"md5,omitempty"`
	Since int64  `json:"since"`
	// Version is the number of the version with that content. It is 0 if the client has none,
	// or one that the server does not have.
	Version int64 `json:"version,omitempty"`
	// Wanted is the number of the version that the client gets, or 0, and Gray the name of its gray
	// release. Current says whether the client has that content.
	Wanted  int64  `json:"wanted,omitempty"`
	Gray    string `json:"gray,omitempty"`
	Current bool   `json:"current,omitempty"`
	// Looping is set if the client keeps listening with other content than it is given.
	Looping bool `json:"looping,omitempty"`
	// Refused is set if the client may not read the key. It is then never current.
	Refused bool `json:"refused,omitempty"`
	// Rejected is set if the client has read the version that it gets, and could not apply it.
	Rejected bool `json:"rejected,omitempty"`
	// Idle is set for a client whose last poll has ended in the last few seconds.
	Idle bool `json:"idle,omitempty"`
	// Paused is when that poll has ended. Began is the time of a listener's first poll, if that was just as recent. Both are in milliseconds.
	Paused int64 `json:"paused,omitempty"`
	Began  int64 `json:"began,omitempty"`
	// Member is set by [Store.Report] in a cluster: the address that the client uses.
	Member string `json:"-"`
	// Started is set for a connection of a process that has not just reconnected.
	Started bool `json:"started,omitempty"`
	// Answered is nil unless [ListenQuery.ProbedWithin] concerns the listen.
	Answered *bool `json:"answered,omitempty"`

	hasStep bool // the client has the content of a gray release for a percentage
	prober  Prober
}

// ListenQuery selects listens. Empty fields select everything.
type ListenQuery struct {
	// Key selects one configuration, or without a data ID one namespace.
	Key     catalog.Key `json:"key,omitzero"`
	Address string      `json:"address,omitempty"`
	Looping bool        `json:"looping,omitempty"`
	// Of selects the listeners of an application.
	Of *Clients `json:"of,omitempty"`
	// Refusals asks a report for [Report.Refusals].
	Refusals bool `json:"refusals,omitempty"`
	// Namesakes asks a report about one key for [Report.Namesakes].
	Namesakes bool `json:"namesakes,omitempty"`
	// ProbedWithin asks a report whether the listed clients with the content of a step have answered a probe that is at
	// most this old. The others are probed.
	ProbedWithin time.Duration `json:"probedWithin,omitempty"`
	// After selects the connections with a greater ID, and makes a report list them in that order.
	After string `json:"after,omitempty"`
	// Limit is the maximum number of results; 0 means no limit.
	Limit int `json:"limit,omitempty"`
}

// Clients selects the clients that have a name, and the clients at some addresses.
type Clients struct {
	App string `json:"app"`
	// Addresses is sorted.
	Addresses []string `json:"addresses"`
}

// has reports whether c, which may be nil to select all, selects a client.
func (c *Clients) has(client *catalog.Client) bool {
	if c == nil || c.App != "" && client.App == c.App {
		return true
	}
	_, found := slices.BinarySearch(c.Addresses, client.Address)
	return found
}

// ListenStatuses returns the listens on this member, ordered by key and address. It does not sync.
func (s *Store) ListenStatuses(q ListenQuery) []ListenStatus {
	var statuses []ListenStatus
	s.eachListen(q, func(h ListenStatus) {
		if q.Limit == 0 || len(statuses) < q.Limit {
			statuses = append(statuses, h)
		}
	})
	slices.SortFunc(statuses, compareListens)
	return statuses
}

func compareListens(a, b ListenStatus) int {
	return cmp.Or(a.Key.Compare(b.Key), strings.Compare(a.Address, b.Address), strings.Compare(a.ClientID, b.ClientID))
}

// eachListen calls visit, with the table's lock, for the listens that q selects.
func (s *Store) eachListen(q ListenQuery, visit func(ListenStatus)) {
	t := &s.table
	selects := func(l *Listener) bool {
		return (q.Address == "" || q.Address == l.client.Address) && (!q.Looping || t.looping > 0) && q.Of.has(&l.client) &&
			(q.After == "" || l.client.ID > q.After)
	}
	add := func(e *entry) {
		if selects(e.listener) && (!q.Looping || e.reports == loopReports) && (q.Key.Namespace == "" || q.Key.Namespace == e.topic.key().Canonical().Namespace) {
			visit(s.listenStatus(e))
		}
	}
	if q.Key.DataID != "" {
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, tp := range t.spellings(q.Key.Canonical()) {
			for e := cmp.Or(tp, &topic{}).first; e != nil; e = e.next {
				add(e)
			}
		}
		return
	}
	for _, l := range t.allListeners() {
		t.mu.Lock()
		if selects(l) {
			for _, e := range l.entries {
				add(e)
			}
		}
		t.mu.Unlock()
	}
}

func (s *Store) listenStatus(e *entry) ListenStatus {
	l := e.listener
	h := ListenStatus{
		Key: e.topic.key().Canonical(), Listener: l.id, ClientID: l.client.ID, Address: l.client.Address, App: l.client.App, Program: l.client.Program, GRPC: l.client.GRPC,
		Since: e.since, Looping: e.reports == loopReports, Idle: l.poll != nil && !l.poll.idleSince.IsZero(),
		Started: l.client.GRPC && !l.hasResumed(), prober: l.prober,
	}
	if h.Idle {
		h.Paused = s.opts.Now().Add(-time.Since(l.poll.idleSince)).UnixMilli()
	}
	if l.poll != nil && time.Since(l.poll.began) < refusedLinger {
		h.Began = s.opts.Now().Add(-time.Since(l.poll.began)).UnixMilli()
	}
	c := s.catalog.Get(h.Key)
	wanted := c.Choose(&l.client)
	known := l.storedMD5In(c, wanted, e, e.known)
	h.MD5 = c.ShownMD5(known).String()
	if wanted != nil {
		h.Wanted = wanted.Number
		h.Gray = wanted.GrayName()
	}
	h.Current = wanted.Sum() == known
	if h.Current {
		h.Version = h.Wanted
	} else if v := c.WithMD5(known); v != nil {
		h.Version = v.Number
	}
	_, h.Rejected = s.rejectionOf(e)
	if e.flags&refused != 0 {
		h.Refused = true
		h.Current = false
	}
	h.hasStep = h.Current && h.Gray != "" && wanted.Gray.Percent > 0
	return h
}
