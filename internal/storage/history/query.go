package history

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/jsonstring"
	"github.com/rollcall-registry/rollcall/internal/base/wildcard"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// The limits of one query.
const (
	DefaultLimit = 100
	MaxLimit     = 10_000
	// queryBudget is the number of uncompressed bytes that one query reads before it returns its
	// results and a cursor. Reading them takes a few tens of milliseconds.
	queryBudget = 32 << 20
)

// Filter selects records. A zero field matches all records. Without Kinds and DataID, records of kind
// [Lost] always match, because the missing records might have matched. With OnlyTrails, they match in spite of Kinds.
type Filter struct {
	Namespace, Group, Service string
	Cluster                   string
	IP                        string // in any spelling; in a trail, the address of the caller
	Port                      int32
	ClientID                  registry.ClientID // the connection that owned the instance
	Subscriber                netip.AddrPort    // the receiver of a push
	Actor                     string            // the user who caused it
	Kinds                     []registry.EventKind
	Since, Until              time.Time // by the wall clock, both included, to the millisecond; see [Record.isWithin]
	// Services is sorted, and limits the records of services to these names.
	Services []string `json:",omitempty"`
	// Application widens Services by the records of instances whose metadata names this application.
	Application string `json:",omitempty"`
	// DataIDs limits the records about configurations to these names.
	DataIDs []string `json:",omitempty"`
	// Configs adds the records about configurations: the changes in Namespace and Group unless
	// Service is set, and the fetches by the address IP. Without IP, fetches are added only if Kinds, Actor
	// or DataID asks for them. DataID leaves out all other records, except for the exports and backups that may have had it.
	Configs bool   `json:",omitempty"`
	DataID  string `json:",omitempty"`
	// Trails adds the records that only the trails still have. It also adds those of [AccessKinds], if Kinds,
	// Actor or DataID asks for them. OnlyTrails selects among all records of the trails, and no others.
	Trails, OnlyTrails bool `json:",omitempty"`
	// Visible, if set, must also accept the kind of a record and its service or configuration.
	Visible func(registry.EventKind, registry.ServiceKey) bool `json:"-"`
	// After and Before limit the sequence numbers, both exclusive.
	After, Before uint64
	// OldestFirst returns the oldest records first. The default is newest first.
	OldestFirst bool
	// Limit is the maximum number of records per page, up to MaxLimit. 0 means
	// DefaultLimit.
	Limit int
	// MaxBytes ends a page when its records have this size in the log. 0 means no such limit.
	MaxBytes int `json:",omitempty"`
	// MetadataKey, if set, reduces the metadata of instances to this entry. Its value is empty if the metadata
	// has only other entries. Metadata is most of the cost of a record.
	MetadataKey string `json:",omitempty"`
	// Uncounted, if set, returns the repeats of a record that no later record counts yet. The results include them.
	Uncounted func(seq uint64) Repeat `json:"-"`

	caller netip.Addr // see [Filter.forTrail]
}

// Page is a page of results.
type Page struct {
	Records []Record
	// Truncated reports that there may be more records. To continue, pass Cursor as Before,
	// or as After with OldestFirst.
	Truncated bool
	Cursor    uint64
	// Damaged is the number of damaged lines that were skipped.
	Damaged int
	// Gaps and Coverage are added by the owner of the trails.
	Gaps     []Gap
	Coverage *Coverage
}

// Gap says that a trail may lack records that a query has asked for.
type Gap struct {
	Trail string `json:"trail"`
	// IsFull is true if the trail has deleted its oldest records, and false if it has never stored some.
	IsFull bool `json:"isFull,omitempty"`
	// Until is the wall time at which the gap ends.
	Until int64 `json:"until"`
}

// Query returns a page of the records that match f. The work per call is limited, so a
// truncated page can have few records or none. Only a few queries run at a time; others
// wait until ctx ends.
func (l *Log) Query(ctx context.Context, f Filter) (Page, error) {
	select {
	case l.slots <- struct{}{}:
		defer func() { <-l.slots }()
	case <-ctx.Done():
		return Page{}, ctx.Err()
	}
	if f.Trails || f.OnlyTrails {
		return l.queryWithTrails(ctx, f)
	}
	return l.query(ctx, f)
}

func (f *Filter) limit() int { return cmp.Or(min(max(f.Limit, 0), MaxLimit), DefaultLimit) }

func (l *Log) query(ctx context.Context, f Filter) (Page, error) {
	if l.isTrail {
		f = f.forTrail()
	}
	limit := f.limit()
	m := newMatcher(&f)
	var page Page
	room := cmp.Or(f.MaxBytes, math.MaxInt)
	s := scan{after: f.After, before: f.Before, backwards: !f.OldestFirst, budget: queryBudget, wants: f.indexTest()}
	since, until := f.window(0)
	s.since, s.until = f.window(l.countDelay)
	if s.before == 0 {
		s.before = math.MaxUint64
	}
	s.visit = func(line []byte, h head) bool {
		if !m.maybe(line, h) {
			return true
		}
		rec, err := parseReduced(line, f.MetadataKey)
		if err != nil {
			page.Damaged++
			return true
		}
		if f.Uncounted != nil {
			rec.addRepeats(f.Uncounted(rec.Seq), since)
		}
		if rec.isWithin(since, until) && f.matches(&rec) && !f.foldBackup(page.Records, &rec) {
			page.Records = append(page.Records, rec)
			room -= len(line)
		}
		return len(page.Records) < limit && room > 0
	}
	end, err := l.scan(ctx, s)
	page.Truncated = end.stopped
	page.Cursor = end.last
	page.Damaged += end.damaged
	return page, err
}

// window returns Since and Until in milliseconds since the epoch, with a margin before and after.
func (f *Filter) window(margin time.Duration) (since, until int64) {
	since, until = math.MinInt64, math.MaxInt64
	if !f.Since.IsZero() {
		since = f.Since.Add(-margin).UnixMilli()
	}
	if !f.Until.IsZero() {
		until = f.Until.Add(margin).UnixMilli()
	}
	return since, until
}

// addRepeats adds the repeats that no later record counts yet. A record from before since then stands only for them.
func (r *Record) addRepeats(later Repeat, since int64) {
	switch {
	case later.Count == 0:
	case r.Event.At.Wall < since:
		r.Repeat = later
	default:
		r.Repeat = Repeat{Count: 1 + later.Count, First: later.First, Last: later.Last}
	}
}

// isWithin reports whether a record may stand for something that happened between two times, both included.
func (r *Record) isWithin(since, until int64) bool {
	if r.Repeat.Of != 0 && r.Repeat.Last != 0 {
		return r.Repeat.Last >= since && r.Repeat.First <= until
	}
	return r.Event.At.Wall >= since && r.Event.At.Wall <= until
}

// wantsLost reports whether the records of kind [Lost] match, whatever else f selects.
func (f *Filter) wantsLost() bool { return len(f.Kinds) == 0 || f.OnlyTrails }

// matches applies the filter, except for the time and the sequence numbers.
func (f *Filter) matches(r *Record) bool {
	e := &r.Event
	switch {
	case IsAccess(e.Kind) && !f.OnlyTrails && !(f.Trails && f.asksFor(e.Kind)), !f.matchesCaller(e):
		return false
	case IsAboutConfig(e.Kind):
		return f.matchesConfig(r)
	case f.DataID != "":
		return r.mayHaveHad(f.Namespace) && f.Service == "" && f.IP == "" && f.ClientID == "" && (f.Actor == "" || f.Actor == e.Cause.Actor) &&
			(len(f.Kinds) == 0 || slices.Contains(f.Kinds, e.Kind)) && (f.Visible == nil || f.Visible(e.Kind, e.Service))
	case e.Kind == Lost && f.wantsLost():
		return true
	}
	isInEveryNamespace := f.mayLackNamespace(e.Kind) && e.Service.Namespace == "" // such as a wrong password
	return (f.Namespace == "" || f.Namespace == e.Service.Namespace || isInEveryNamespace || concernsPermissionIn(e, f.Namespace)) &&
		(f.Group == "" || f.Group == e.Service.Group) &&
		(f.Service == "" || f.Service == e.Service.Name) && f.matchesServices(e) &&
		(f.Actor == "" || f.Actor == e.Cause.Actor) &&
		(f.ClientID == "" || f.ClientID == e.Owner.Client) &&
		(!f.Subscriber.IsValid() || e.Subscriber != nil && f.Subscriber == e.Subscriber.Addr) &&
		(len(f.Kinds) == 0 || slices.Contains(f.Kinds, e.Kind)) &&
		f.matchesInstance(e.Instance) && (f.Visible == nil || f.Visible(e.Kind, e.Service))
}

// mayLackNamespace reports whether a record of this kind matches every namespace if it has none.
func (f *Filter) mayLackNamespace(kind Kind) bool {
	return f.OnlyTrails || kind == AccessRefused || IsAccess(kind)
}

// concernsPermissionIn reports whether e is the change of a permission that covers a namespace. Such a record has no
// namespace of its own, because only administrators may see it.
func concernsPermissionIn(e *registry.Event, namespace string) bool {
	if e.Kind != AccountChanged {
		return false
	}
	detail := phrase.Decode[struct {
		Values struct{ Resource, Namespace string }
	}](e.DetailCode)
	if detail == nil || detail.Values.Resource == "" {
		return detail != nil && detail.Values.Namespace == namespace
	}
	pattern, _, hasParts := strings.Cut(detail.Values.Resource, ":")
	return !hasParts || wildcard.Match(cmp.Or(pattern, registry.DefaultNamespace), namespace) // * and follow cover all
}

func (f *Filter) matchesServices(e *registry.Event) bool {
	_, found := slices.BinarySearch(f.Services, e.Service.Name)
	if !found && f.Application != "" && e.Instance != nil {
		name, _ := e.Instance.Metadata.Get(registry.ApplicationKey)
		found = name == f.Application
	}
	return found || len(f.Services) == 0
}

func (f *Filter) matchesInstance(i *registry.Instance) bool {
	if f.Cluster == "" && f.IP == "" && f.Port == 0 {
		return true
	}
	return i != nil &&
		(f.Cluster == "" || f.Cluster == i.Cluster) &&
		(f.Port == 0 || f.Port == i.Port) &&
		(f.IP == "" || registry.CanonicalIP(f.IP) == registry.CanonicalIP(i.IP))
}

// matcher rejects most lines by comparing bytes, before they are parsed. It may accept
// lines that do not match, for example if metadata contains the text of a member.
type matcher struct {
	filter    *Filter
	kinds     []string // as JSON text without quotes
	needles   [][]byte
	namespace []byte // a needle that some kinds may lack
	ip        string // canonical; empty for any
	caller    []byte // a needle for all kinds
	// services and dataIDs have the names in the form of [asWritten]. They are empty for any.
	services, dataIDs map[string]bool
	// application is a needle for the records of other services. It is empty if none of them matches.
	application []byte

	configs      bool // records about configurations may match, if they have configNeedle
	configNeedle []byte
	onlyConfigs  bool
}

func newMatcher(f *Filter) *matcher {
	m := &matcher{filter: f, ip: registry.CanonicalIP(f.IP), configs: len(f.configKinds()) > 0, onlyConfigs: f.DataID != ""}
	if ip, err := netip.ParseAddr(f.IP); err == nil {
		m.configNeedle = appendAddr([]byte(`"`+fieldFrom+`":`), ip.Unmap())
	} else {
		m.configNeedle = appendNonEmpty(nil, `"`+fieldConfigID+`":`, f.DataID)
	}
	if f.caller.IsValid() {
		m.caller = f.caller.AppendTo(nil)
	}
	for _, k := range f.Kinds {
		text := jsonstring.Append(nil, string(k))
		m.kinds = append(m.kinds, string(text[1:len(text)-1]))
	}
	m.services = setAsWritten(f.Services)
	m.dataIDs = setAsWritten(f.DataIDs)
	for _, c := range []struct{ field, text string }{ // the most selective first
		{fieldService, f.Service},
		{fieldClient, string(f.ClientID)},
		{fieldActor, f.Actor},
		{fieldCluster, f.Cluster},
		{fieldGroup, f.Group},
	} {
		if c.text != "" {
			m.needles = append(m.needles, appendText(nil, `"`+c.field+`":`, c.text))
		}
	}
	if f.Application != "" {
		m.application = jsonstring.Append(nil, f.Application)
	}
	m.namespace = appendNonEmpty(nil, `"`+fieldNamespace+`":`, f.Namespace)
	if f.Subscriber.IsValid() {
		m.needles = append(m.needles, appendText(nil, `"`+fieldSubscriber+`":`, f.Subscriber.String()))
	}
	if f.Port != 0 {
		m.needles = append(m.needles, appendNonZero(nil, `"`+fieldPort+`":`, int64(f.Port)))
	}
	return m
}

func setAsWritten(texts []string) map[string]bool {
	set := make(map[string]bool, len(texts))
	for _, text := range texts {
		set[string(asWritten(text))] = true
	}
	return set
}

func (m *matcher) maybe(line []byte, h head) bool {
	if m.filter.wantsLost() && string(h.kind) == string(Lost) {
		return true
	}
	if len(m.kinds) > 0 && !slices.Contains(m.kinds, string(h.kind)) {
		return false
	}
	if !bytes.Contains(line, m.caller) {
		return false
	}
	if IsAboutConfig(Kind(h.kind)) {
		return m.configs && (len(m.dataIDs) == 0 || m.maybeDataID(line)) && bytes.Contains(line, m.configNeedle)
	}
	if m.onlyConfigs {
		return isBulk(Kind(h.kind))
	}
	if m.ip != "" && !m.maybeIP(line) || len(m.services) > 0 && !m.maybeService(line) {
		return false
	}
	for _, needle := range m.needles {
		if !bytes.Contains(line, needle) {
			return false
		}
	}
	return bytes.Contains(line, m.namespace) || m.filter.mayLackNamespace(Kind(h.kind)) || Kind(h.kind) == AccountChanged
}

func (m *matcher) maybeDataID(line []byte) bool {
	name, _ := cutText(line, `,"`+fieldConfigID+`":"`)
	return m.dataIDs[string(name)]
}

func (m *matcher) maybeService(line []byte) bool {
	name, _ := cutText(line, `,"`+fieldService+`":"`)
	return m.services[string(name)] || len(m.application) > 0 && bytes.Contains(line, m.application)
}

// maybeIP finds the address in line and compares it in canonical form. No earlier member of
// a record is an object, so the first match is the member of the record.
func (m *matcher) maybeIP(line []byte) bool {
	ip, _ := cutText(line, `,"`+fieldIP+`":"`)
	if string(ip) == m.ip {
		return true
	}
	return bytes.ContainsAny(ip, `:\`) && registry.CanonicalIP(string(ip)) == m.ip
}
