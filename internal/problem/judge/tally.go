package judge

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// trialTime is how long after a fetch the departure of a client counts against the content. The steps of
	// a rollout may be watched for longer.
	trialTime        = 2 * minute
	rolloutTrialTime = hour
	// noticeTime is how long the server may need to notice that an instance has died.
	noticeTime = 30 * second
	// returnTime is how long a client may need to connect again.
	returnTime = 10 * second
	// surviveTime is how long the other clients must keep running with a content to clear it.
	surviveTime = 5 * minute
	// clockSlack is how far the times of two members may differ.
	clockSlack = second
	// MaxFailures limits the failed clients that a [Tally] names.
	MaxFailures = 20
)

// Count counts the clients that changed to a content while they ran.
type Count struct {
	// Fetched counts all of them, and Failed those that left soon after, for any reason but an operator's stop.
	Fetched int `json:"fetched"`
	Failed  int `json:"failed"`
	// Missing counts those that lost their member and have not come back.
	Missing int `json:"missing,omitempty"`
}

func (c *Count) add(other Count) {
	c.Fetched += other.Fetched
	c.Failed += other.Failed
	c.Missing += other.Missing
}

// Tally says what became of the clients of a version.
type Tally struct {
	Version Version
	Count
	// Listening counts the clients that have the content now, including those that started with it.
	Listening int
	// Others counts the listeners with other content, and OthersFailed those of them that have left.
	Others, OthersFailed int
	// Groups has the applications with failed clients, the failing ones first.
	Groups []*Group
	// Harmful is true if the version is the suspected cause of an open problem.
	Harmful bool

	hasGone bool // a listener has gone, so time alone can change the tally
}

// IsFailing reports whether the clients of any application are failing.
func (t *Tally) IsFailing() bool {
	return slices.ContainsFunc(t.Groups, func(g *Group) bool { return g.Failing })
}

// AddAnonymous adds clients of which only the numbers are known.
func (t *Tally) AddAnonymous(c Count) {
	t.add(c)
	t.Listening += c.Fetched - c.Failed
	if c.Failed > 0 {
		t.Groups = append(slices.Clip(t.Groups), &Group{Count: c, Failing: 2*t.Failed >= t.Fetched})
	}
}

// Group counts the clients of one application.
type Group struct {
	// Name is empty for the clients whose application is not known.
	Name string
	Count
	// Failing is true if half of the clients have failed, and nothing has cleared the content.
	Failing bool
	// Failures has all failed clients, oldest first.
	Failures []Failure

	// These count the clients that started with the content: those that are young, those that stayed for longer,
	// and those that left young.
	young, proven, shortLived int
}

// Failure is a client that left after it had fetched a content.
type Failure struct {
	IP      string `json:"ip"`
	App     string `json:"app,omitempty"`
	Fetched int64  `json:"fetched"`
	At      int64  `json:"at"`
	// Departure describes its instance, which provided Service. Both are zero if no instance left with it.
	Departure *Departure          `json:"departure,omitempty"`
	Service   registry.ServiceKey `json:"service,omitzero"`

	app *app
}

// seat has the listeners with one address and name. They cannot be told apart, so any that comes can be one that
// has gone, after a new connection.
type seat struct {
	fetchers []*Listen
	// joiners have started with the content or come from another member. awaited were last seen with other
	// content, at a member that is lost.
	joiners, awaited []*Listen
}

// counter counts the clients of one version.
type counter struct {
	*Judge
	tally   *Tally
	window  int64
	groups  map[string]*Group
	claimed map[*instance]bool // each departure explains one client
	// unassigned has the addresses with running clients that may belong to several applications.
	unassigned map[string]bool
}

// count returns the tally of a live version of c. If run is not empty, it counts only the listeners of that run.
//
// Say that four clients fetch the version, so Fetched is 4. Two then lose their instances: Failed is 2, which is
// half, so their group is failing. The member of the third is lost. If a listener with the same address and name
// joins at another member, that is the same client; otherwise Missing becomes 1, and Failed stays 2.
func (j *Judge) count(c *catalog.Config, v *catalog.Version, w *watch, m *Moment, run string) *Tally {
	t := &Tally{Version: j.describe(c, v)}
	n := counter{Judge: j, tally: t, window: trialTime, groups: map[string]*Group{}, claimed: map[*instance]bool{}, unassigned: map[string]bool{}}
	if v.Gray != nil && v.Gray.Percent > 0 {
		n.window = rolloutTrialTime
	}
	began := t.Version.Published - clockSlack
	listens := j.listensSince(w, began, run)
	var s seat
	for i, l := range listens {
		switch {
		case l.MD5 == v.MD5 && l.Since >= began && l.Changed:
			s.fetchers = append(s.fetchers, l)
		case l.MD5 == v.MD5 && l.Since >= began:
			s.joiners = append(s.joiners, l)
		case l.MD5 == v.MD5:
		case l.Left == 0 && j.goneAt(l) != 0 && len(c.Gray) == 0:
			s.awaited = append(s.awaited, l)
		default:
			t.Others++
			if l.Left != 0 && !l.Moved {
				t.OthersFailed++
			}
		}
		if i+1 == len(listens) || listens[i+1].IP != l.IP || listens[i+1].App != l.App {
			n.countSeat(&s)
			s = seat{fetchers: s.fetchers[:0], joiners: s.joiners[:0], awaited: s.awaited[:0]}
		}
	}
	n.conclude(m.resolution(c, v) != nil)
	return t
}

// listensSince returns the listens of a run that had not gone before a time, seat by seat. An empty run stands
// for all.
func (j *Judge) listensSince(w *watch, since int64, run string) (listens []*Listen) {
	for _, l := range w.listens {
		gone := j.goneAt(l)
		if (run == "" || l.Run == run) && (gone == 0 || gone >= since) {
			listens = append(listens, l)
		}
	}
	slices.SortFunc(listens, func(a, b *Listen) int {
		if a.IP != b.IP {
			return strings.Compare(a.IP, b.IP)
		}
		return cmp.Or(strings.Compare(a.App, b.App), cmp.Compare(a.Since, b.Since), strings.Compare(a.Run, b.Run), cmp.Compare(a.ID, b.ID))
	})
	return listens
}

func (n *counter) group(name string) *Group {
	g := n.groups[name]
	if g == nil {
		g = &Group{Name: name}
		n.groups[name] = g
	}
	return g
}

func (n *counter) countSeat(s *seat) {
	// A lost member has probably delivered the content, unless its client has come to another one for it.
	for _, l := range s.awaited[min(len(s.fetchers), len(s.awaited)):] {
		assumed := *l
		assumed.Since = n.tally.Version.Published
		s.fetchers = append(s.fetchers, &assumed)
	}
	for _, l := range slices.Concat(s.fetchers, s.joiners) {
		if n.goneAt(l) == 0 {
			n.tally.Listening++
		} else {
			n.tally.hasGone = true
		}
	}
	// Those that are known to have left get the departures first.
	for _, hasLeft := range []bool{true, false} {
		for _, l := range s.fetchers {
			if (l.Left != 0 && !l.Moved) == hasLeft {
				n.countFetcher(l, s)
			}
		}
	}
	for _, l := range s.joiners {
		n.countJoiner(l)
	}
}

// client describes a listener with the applications that were at its address when it got its content.
func (n *counter) client(l *Listen) application.Client {
	c := application.Client{Named: l.App}
	for _, inst := range n.hosts.at(l.IP) {
		if wasThere(inst, l) {
			c.AtAddress = append(c.AtAddress, inst.app.Key.Name)
		}
	}
	return c
}

// wasThere reports whether an instance can be the process of a listener. A drained one may still run.
func wasThere(inst *instance, l *Listen) bool {
	d := inst.Left
	return d == nil || d.At >= l.Since-clockSlack || d.How == Stopped && d.At >= l.Since-stopMemory
}

func (n *counter) countFetcher(l *Listen, s *seat) {
	c := n.client(l)
	name, _ := application.OfClient(c)
	provided := application.ProvidedBy(c)
	gone := n.goneAt(l)
	lives := slices.ContainsFunc(n.hosts.at(l.IP), func(inst *instance) bool {
		return inst.Up && inst.app.Key.Name == provided && inst.Started <= l.Since
	})
	var departed *instance
	switch {
	case gone == 0 && lives:
	case len(c.AtAddress) > 0:
		departed = n.claim(l, n.hosts.at(l.IP), provided)
	case len(s.fetchers) > 1 || name != "":
		// Clients behind a proxy do not have the addresses of their instances.
		departed = n.claim(l, n.lastDeparted, name)
	case l.Left != 0:
		// A host may have several addresses. With neither a name nor an address, the times must be close.
		isApart := func(inst *instance) bool {
			return inst.Left == nil || max(inst.Left.At-l.Left, l.Left-inst.Left.At) > 2*second
		}
		departed = n.claim(l, slices.DeleteFunc(slices.Clone(n.lastDeparted), isApart), "")
	}
	if departed != nil && name == "" {
		name = departed.app.Key.Name
	}
	g := n.group(name)
	g.Fetched++

	switch {
	case departed != nil && departed.Left.How == Stopped:
	case departed != nil:
		service := departed.app.serviceKey(departed.app.mainService())
		g.fail(Failure{IP: l.IP, App: l.App, Fetched: l.Since, At: departed.Left.At, Departure: departed.Left, Service: service, app: departed.app})
	case gone == 0:
		n.unassigned[l.IP] = n.unassigned[l.IP] || name == ""
	default:
		n.countGone(l, s, g, lives && name == provided)
	}
}

// countGone counts a client that has stopped listening, although no instance has left with it.
func (n *counter) countGone(l *Listen, s *seat, g *Group, hasInstance bool) {
	last := l
	for next := n.successor(last, s); next != nil; next = n.successor(last, s) {
		last = next
	}
	gone := n.goneAt(last)
	hasLeft := last.Left != 0 && !last.Moved
	switch {
	case gone == 0, gone-l.Since > n.window:
	case hasInstance && n.now-gone > noticeTime && (hasLeft || !n.unsettled):
		// The instance would have timed out by now. Timeouts wait while a member is lost.
	case hasLeft:
		g.fail(Failure{IP: l.IP, App: l.App, Fetched: l.Since, At: gone})
	case n.now-gone > silentAfter:
		g.Missing++
	}
}

// successor takes the joiner from a seat that is the same client as one that has gone, or returns nil.
func (n *counter) successor(l *Listen, s *seat) *Listen {
	gone := n.goneAt(l)
	i := slices.IndexFunc(s.joiners, func(next *Listen) bool {
		wasSentAway := l.Left == 0 || l.Moved
		return gone != 0 && next.Since >= gone-returnTime && (wasSentAway || next.Since <= gone+returnTime)
	})
	if i < 0 {
		return nil
	}
	next := s.joiners[i]
	s.joiners = slices.Delete(s.joiners, i, i+1)
	return next
}

// claim returns the first of some instances that has left with a listener, or nil. If the name of the application
// is empty, or the addresses differ, only the time links them.
func (n *counter) claim(l *Listen, instances []*instance, name string) *instance {
	var first *instance
	for _, inst := range instances {
		d := inst.Left
		if d == nil || d.Doubtful || n.claimed[inst] || !wasThere(inst, l) || name != "" && inst.app.Key.Name != name {
			continue
		}
		window := n.window
		if d.How == TimedOut {
			window += noticeTime
		}
		isLinked := name != "" && inst.IP == l.IP || coincide(l, d) && (inst.IP == l.IP || inst.app.Key.Namespace == l.Key.Namespace)
		if isLinked && d.At-l.Since <= window && (first == nil || d.At < first.Left.At) {
			first = inst
		}
	}
	if first != nil {
		n.claimed[first] = true
	}
	return first
}

// coincide reports whether a listener and an instance ended as those of one process do. An orderly stop
// deregisters some seconds before it disconnects, and a timeout is noticed later.
func coincide(l *Listen, d *Departure) bool {
	switch after := d.At - l.Left; {
	case l.Left == 0 || l.Moved:
		return false
	case d.How == TimedOut:
		return after > -noticeTime && after < noticeTime
	case d.How == Disconnected:
		return after > -2*second && after < 2*second
	default:
		return after > -noticeTime && after < 2*second
	}
}

func (n *counter) countJoiner(l *Listen) {
	name, _ := application.OfClient(n.client(l))
	g := n.group(name)
	gone := n.goneAt(l)
	switch stay := cmp.Or(gone, n.now) - l.Since; {
	case stay >= stayTime:
		g.proven++
	case gone == 0:
		g.young++
	case l.Left != 0 && !l.Moved && stay >= second:
		// A starting client of 1.x adds its keys one by one, and each new list of keys is a new listener.
		g.shortLived++
	}
}

func (g *Group) fail(f Failure) {
	g.Failed++
	g.Failures = append(g.Failures, f)
}

// conclude decides for each application whether it is failing.
func (n *counter) conclude(isResolved bool) {
	t := n.tally
	for _, g := range n.groups {
		t.add(g.Count)
		if g.Failed == 0 {
			continue
		}
		slices.SortStableFunc(g.Failures, func(a, b Failure) int { return cmp.Compare(a.At, b.At) })
		last := g.Failures[len(g.Failures)-1]
		started := n.addUnassigned(g, last.app)
		haveSurvived := g.Fetched > g.Failed+g.Missing && n.now-last.At >= surviveTime
		g.Failing = 2*g.Failed >= g.Fetched && g.proven == 0 && !started && !haveSurvived && !isResolved
		t.Groups = append(t.Groups, g)
	}
	slices.SortFunc(t.Groups, func(a, b *Group) int {
		if a.Failing != b.Failing {
			if a.Failing {
				return -1
			}
			return 1
		}
		return cmp.Or(cmp.Compare(b.Failed, a.Failed), strings.Compare(a.Name, b.Name))
	})
}

// addUnassigned completes a group by the instances of its application, which may be nil. If applications share a
// host, only the listeners that have left are known to be theirs. It reports whether an instance has started well
// with the content.
func (n *counter) addUnassigned(g *Group, a *app) (hasStartedWell bool) {
	if a == nil {
		return false
	}
	published := n.tally.Version.Published
	for _, inst := range a.Instances {
		if inst.Up && inst.Started <= published && n.unassigned[inst.IP] {
			g.Fetched++
		}
	}
	return n.tally.Version.Gray == "" && a.WellStarted > published
}

// mainService returns the service that stands for the application: the one with its name, or else the first.
func (a *app) mainService() string {
	if len(a.Provides) == 0 || slices.ContainsFunc(a.Provides, func(p *provision) bool { return p.Service == a.Key.Name }) {
		return a.Key.Name
	}
	return a.Provides[0].Service
}
