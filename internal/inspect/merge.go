package inspect

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// historyPage is a page of the history of one member. E is the type of its entries.
type historyPage[E any] struct {
	Entries []E           `json:"entries"`
	Gaps    []history.Gap `json:"gaps,omitempty"`
	// Coverage is set in the first page of a query of the audit trail.
	Coverage *history.Coverage `json:"coverage,omitempty"`
	// Cursor is the last record that was looked at; 0 if there was none.
	Cursor  uint64 `json:"cursor"`
	More    bool   `json:"more"` // there may be entries after the page
	Damaged int    `json:"damaged,omitempty"`
}

// historyKind is one of the two kinds of histories.
type historyKind[E any] struct {
	history History
	visible func(registry.EventKind, registry.ServiceKey) bool // see [history.Filter]
	wire    func([]history.Record, *pageQuestion) []E
	mark    func(*E) mark
	ask     func(*pageQuestion) *question
	// withApplications sets [pageQuestion.WithApplications] in [historyKind.readAll].
	withApplications bool
}

// mark identifies an entry among those of all members.
type mark struct {
	seq  uint64
	time int64
	// change is the same for the entries with which several members recorded one change; nil
	// for an entry that only one member can have.
	change any
	// members is the list in the entry.
	members *[]string
}

// change identifies a change that all members apply.
type change struct {
	time                   int64
	kind, cause, detail    string
	service                opsv1.Service
	ip                     string
	port                   int32
	cluster, owner, client string
}

func (in *Inspector) changes() historyKind[opsv1.Event] {
	local := localKinds()
	return historyKind[opsv1.Event]{
		history: in.cfg.Changes, visible: in.entryFilter(), wire: wireSelected,
		ask: func(q *pageQuestion) *question { return &question{History: q} },
		mark: func(e *opsv1.Event) mark {
			m := mark{seq: e.Seq, time: e.Time, members: &e.Members}
			if slices.Contains(local, registry.EventKind(e.Kind)) {
				return m
			}
			c := change{
				time: e.Time, kind: e.Kind, cause: e.Cause.Text, detail: e.Detail, service: e.Service, owner: e.Owner, client: e.Client,
			}
			if e.Instance != nil {
				c.ip = e.Instance.IP
				c.port = e.Instance.Port
				c.cluster = e.Instance.Cluster
			}
			m.change = c
			return m
		},
	}
}

// localKinds returns the kinds of entries that only one member can record, because they are
// about that member and its clients.
func localKinds() []registry.EventKind {
	return append(history.AccessKinds(),
		registry.Subscribed, registry.Unsubscribed, history.AccessRefused, history.ConfigFetched, history.Started, history.Stopped, history.Lost,
	)
}

func (in *Inspector) pushes() historyKind[opsv1.Push] {
	return historyKind[opsv1.Push]{
		history: in.cfg.Pushes, visible: in.entryFilter(),
		wire: func(records []history.Record, _ *pageQuestion) []opsv1.Push { return wirePushes(records) },
		ask:  func(q *pageQuestion) *question { return &question{Pushes: q} },
		mark: func(p *opsv1.Push) mark { return mark{seq: p.Seq, time: p.Time, members: &p.Members} },
	}
}

// read returns a page of this member's history, whose ID is self.
func (c *historyKind[E]) read(ctx context.Context, q pageQuestion, self string) (historyPage[E], error) {
	if q.Position.End {
		return c.end(ctx)
	}
	q.Position.narrow(&q.Filter, self)
	q.Filter.Visible = c.visible
	page, err := c.history.Query(ctx, q.Filter)
	return historyPage[E]{
		Entries: c.wire(page.Records, &q), Cursor: page.Cursor, More: page.Truncated, Damaged: page.Damaged, Gaps: page.Gaps, Coverage: page.Coverage,
	}, err
}

// readForPeer is read for another member. It shortens the page if it is too large.
func (c *historyKind[E]) readForPeer(ctx context.Context, q *pageQuestion, self string) (historyPage[E], error) {
	if c.history == nil {
		return historyPage[E]{}, ErrNoPushes
	}
	page, err := c.read(ctx, *q, self)
	size := 0
	for i := range page.Entries {
		text, err := json.Marshal(&page.Entries[i])
		if err != nil {
			return page, err
		}
		size += len(text) + 1
		if size > maxAnswer/2 && i > 0 {
			page.Entries = page.Entries[:i]
			page.More = true
			page.Cursor = c.mark(&page.Entries[i-1]).seq
			break
		}
	}
	return page, err
}

// end returns an empty page at the end of this member's history.
func (c *historyKind[E]) end(ctx context.Context) (historyPage[E], error) {
	newest, err := c.history.Query(ctx, history.Filter{Limit: 1, Configs: true})
	if err != nil || len(newest.Records) == 0 {
		return historyPage[E]{Cursor: newest.Cursor}, err
	}
	return historyPage[E]{Cursor: newest.Records[0].Seq}, nil
}

// lookahead is the number of entries that are read from each member beyond a page. Each member
// has its own entries between the changes, so the further entries tell which members have recorded
// the last changes of the page.
const lookahead = 100

// merged is a page of the histories of all members.
type merged[E any] struct {
	entries    []E
	more       bool
	position   Position
	own        uint64 // where this member's history continues
	damaged    int
	trails     trailReports
	unanswered []opsv1.Unanswered
}

// readAll reads a page of the histories of all members and merges them in the order of
// time. It does not ask the members in except.
func (c *historyKind[E]) readAll(ctx context.Context, in *Inspector, f history.Filter, from Position, except ...opsv1.Unanswered) (merged[E], error) {
	limit := f.Limit
	if limit <= 0 {
		limit = history.DefaultLimit
	}
	f.Limit = limit + lookahead
	self := in.self()
	q := pageQuestion{Filter: f, Position: from, WithApplications: c.withApplications}
	own, err := c.read(ctx, q, self.ID)
	if err != nil {
		return merged[E]{}, err
	}
	others, missing := askOthers[historyPage[E]](ctx, in, c.ask(&q), except...)
	m := merger[E]{kind: c, oldestFirst: f.OldestFirst, rows: map[any][]int{}}
	m.add(self, own, from)
	for _, p := range others {
		m.add(p.PeerName, p.answer, from)
	}
	m.run(limit)
	out := merged[E]{entries: m.out, unanswered: missing, position: Position{Seqs: maps.Clone(from.Seqs), Time: from.Time}}
	out.trails.isPartial = len(missing) > 0
	if out.position.Seqs == nil {
		out.position.Seqs = map[string]uint64{}
	}
	for i := range m.sources {
		s := &m.sources[i]
		out.damaged += s.page.Damaged
		out.trails.add(s.page.Gaps, s.page.Coverage, s.page.Damaged)
		out.more = out.more || s.page.More || s.at < len(s.marks)
		if seq := s.next(f.OldestFirst); seq != 0 || len(s.marks) > 0 {
			out.position.Seqs[s.ID] = seq
		}
	}
	if n := len(m.out); n > 0 {
		out.position.Time = c.mark(&m.out[n-1]).time
	}
	out.own = out.position.Seqs[self.ID]
	return out, nil
}

// source is the page of one member while it is merged.
type source[E any] struct {
	PeerName
	page  historyPage[E]
	marks []mark
	at    int    // number of entries that are merged
	from  uint64 // where the page began
	// ahead counts the entries for each change that are not merged.
	ahead map[any]int
}

// time returns the time of the next entry.
func (s *source[E]) time() int64 { return s.marks[s.at].time }

// take merges the next entry.
func (s *source[E]) take() *E {
	s.ahead[s.marks[s.at].change]--
	s.at++
	return &s.page.Entries[s.at-1]
}

// next returns the position of the first entry that is not merged, as a cursor. For an empty
// page, 0 means that the page did not tell.
func (s *source[E]) next(oldestFirst bool) uint64 {
	switch {
	case s.at < len(s.marks) && s.at > 0:
		return s.marks[s.at-1].seq
	case s.at < len(s.marks) && oldestFirst:
		return s.marks[0].seq - 1 // without a position, the member would continue at the page's last time, which may be later
	case s.at < len(s.marks):
		return s.marks[0].seq + 1
	case oldestFirst:
		return max(s.page.Cursor, s.from)
	case s.page.More:
		return s.page.Cursor
	default:
		return 1 // nothing is before the first entry
	}
}

// merger merges the pages of several members.
type merger[E any] struct {
	kind        *historyKind[E]
	oldestFirst bool
	sources     []source[E]
	out         []E
	rows        map[any][]int // by change: the entries in out
}

func (m *merger[E]) add(member PeerName, page historyPage[E], from Position) {
	s := source[E]{PeerName: member, page: page, from: from.Seqs[member.ID], ahead: map[any]int{}}
	for i := range page.Entries {
		s.marks = append(s.marks, m.kind.mark(&page.Entries[i]))
		s.ahead[s.marks[i].change]++
	}
	m.sources = append(m.sources, s)
}

// run merges up to limit entries. It stops early at the end of a member's page if that member has more
// entries, because these may precede the entries of other members.
func (m *merger[E]) run(limit int) {
	for {
		for i := range m.sources {
			m.skipRecorded(&m.sources[i])
		}
		next := m.next()
		if next == nil || len(m.out) >= limit {
			return
		}
		mark := next.marks[next.at]
		*mark.members = []string{next.Server}
		if mark.change != nil {
			m.rows[mark.change] = append(m.rows[mark.change], len(m.out))
		}
		m.out = append(m.out, *next.take())
	}
}

// next returns the member whose next entry comes first, or nil if that is not known or there
// are no more entries. Entries are ordered by time, but a change waits until all members that
// recorded it have arrived there, so that no page ends between their records. A change has the
// leader's time, so a member may record it after a later entry of its own.
func (m *merger[E]) next() (first *source[E]) {
	firstWaits := false
	for i := range m.sources {
		s := &m.sources[i]
		if s.at == len(s.marks) {
			if s.page.More {
				return nil
			}
			continue
		}
		waits := m.isLater(s)
		if first == nil || firstWaits && !waits || firstWaits == waits && m.precedes(s.time(), first.time()) {
			first, firstWaits = s, waits
		}
	}
	return first
}

func (m *merger[E]) precedes(a, b int64) bool {
	if m.oldestFirst {
		return a < b
	}
	return a > b
}

// isLater reports whether another member has the next change of s, but after other entries.
func (m *merger[E]) isLater(s *source[E]) bool {
	change := s.marks[s.at].change
	return change != nil && slices.ContainsFunc(m.sources, func(o source[E]) bool {
		return o.at < len(o.marks) && o.marks[o.at].change != change && o.ahead[change] > 0
	})
}

// skipRecorded skips the next entries of a member as long as their changes are in out already,
// and adds the member to those changes.
func (m *merger[E]) skipRecorded(s *source[E]) {
	for s.at < len(s.marks) {
		rows := m.rows[s.marks[s.at].change]
		row := slices.IndexFunc(rows, func(n int) bool {
			return !slices.Contains(*m.kind.mark(&m.out[n]).members, s.Server)
		})
		if row < 0 {
			return
		}
		members := m.kind.mark(&m.out[rows[row]]).members
		*members = append(*members, s.Server)
		s.take()
	}
}
