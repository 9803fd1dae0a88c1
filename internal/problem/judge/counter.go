package judge

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// sameClient has the listeners with one IP address and name. The server cannot tell them apart, so a new one
// may be an old one with a new connection.
type sameClient struct {
	fetchers  []*Listen // changed to the content while they ran
	newcomers []*Listen // started with the content, or came from another member
	stranded  []*Listen // were last seen with other content, at a member that is lost
}

// counter counts the clients of one version.
type counter struct {
	*Judge
	tally     *Tally
	window    int64 // how long after its fetch the departure of a client counts
	groups    map[string]*Group
	claimed   map[*instance]bool // the departures that are matched; each explains only one client
	unmatched map[*app]byAddress // see [counter.instancesOf]
}

// count returns the tally of a live version of c.
//
// Say that four clients fetch the version, so Fetched is 4. Two then lose their instances: Failed is 2, which is
// half, so their group is failing. The member of the third is lost. If a listener with the same address and name
// joins at another member, that is the same client; otherwise Missing becomes 1, and Failed stays 2.
func (j *Judge) count(c *catalog.Config, v *catalog.Version, w *watch) *Tally {
	t := &Tally{Version: j.describe(c, v)}
	n := counter{Judge: j, tally: t, window: blameWindow, groups: map[string]*Group{}, claimed: map[*instance]bool{}, unmatched: map[*app]byAddress{}}
	if v.Gray != nil && v.Gray.Percent > 0 {
		n.window = rolloutBlameWindow
	}
	began := t.Version.Published - clockSlack
	listens := j.listensSince(w, began)
	var s sameClient
	for i, l := range listens {
		switch {
		case l.MD5 == v.MD5 && l.Since >= began && l.Changed:
			s.fetchers = append(s.fetchers, l)
		case l.MD5 == v.MD5 && l.Since >= began:
			s.newcomers = append(s.newcomers, l)
		case l.MD5 == v.MD5: // it had the same content before this publication
		case l.Left == 0 && j.goneAt(l) != 0 && len(c.Gray) == 0:
			s.stranded = append(s.stranded, l)
		default:
			t.Others++
			if l.hasLeft() {
				t.OthersFailed++
			}
		}
		if i+1 == len(listens) || listens[i+1].IP != l.IP || listens[i+1].App != l.App {
			n.countSameClient(&s)
			s = sameClient{fetchers: s.fetchers[:0], newcomers: s.newcomers[:0], stranded: s.stranded[:0]}
		}
	}
	n.conclude(j.resolution(c, v) != nil)
	return t
}

// listensSince returns the listens that had not gone before a time. Those of one [sameClient] are next to
// each other.
func (j *Judge) listensSince(w *watch, since int64) (listens []*Listen) {
	for _, l := range w.listens {
		gone := j.goneAt(l)
		if gone == 0 || gone >= since {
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

func (n *counter) countSameClient(s *sameClient) {
	// A lost member has probably delivered the content, unless its client has come to another one for it.
	for _, l := range s.stranded[min(len(s.fetchers), len(s.stranded)):] {
		assumed := *l
		assumed.Since = n.tally.Version.Published
		s.fetchers = append(s.fetchers, &assumed)
	}
	for _, l := range slices.Concat(s.fetchers, s.newcomers) {
		if n.goneAt(l) == 0 {
			n.tally.Listening++
		}
	}
	for _, l := range s.fetchers {
		n.countFetcher(l, s)
	}
	for _, l := range s.newcomers {
		if !l.Resumed && cmp.Or(n.goneAt(l), n.Now)-l.Since >= youngTime {
			name, _ := application.OfClient(n.client(l))
			n.group(name).isProven = true
		}
	}
}

// client describes a listener with the applications that were at its address when it got its content.
func (n *counter) client(l *Listen) application.Client {
	return n.clientAt(l.IP, l.App, l.DataIDs, func(inst *instance) bool { return wasThere(inst, l) })
}

// wasThere reports whether an instance can be the process of a listener. A drained one may still run.
func wasThere(inst *instance, l *Listen) bool {
	d := inst.Left
	return d == nil || d.At >= l.Since-clockSlack || d.How == Stopped && d.At >= l.Since-recentTime
}

// countFetcher counts a client that changed to the content while it ran. It has failed if an instance
// has left with it, or if it has stopped listening and not come back.
func (n *counter) countFetcher(l *Listen, s *sameClient) {
	name, basis := application.OfClient(n.client(l))
	gone := n.goneAt(l)
	// A client that goes on listening may deregister and register again, as some versions of Spring do.
	lives := slices.ContainsFunc(n.hosts.at(l.IP), func(inst *instance) bool {
		return inst.isRunning() && inst.app.Key.Name == name && (inst.Started <= l.Since || gone == 0)
	})
	var departed *instance
	if l.hasLeft() || !lives {
		departed = n.claim(l, name)
	}
	g := n.group(name)
	g.Fetched++

	switch {
	case departed != nil && departed.Left.How == Stopped && departed.Left.WasAwaited: // the client had gone before the stop
		n.countGone(l, s, g, false)
	case departed != nil && departed.Left.How == Stopped: // an operator's stop is no failure
	case departed != nil:
		a := departed.app
		hasOutlived := basis == application.ByAddress && gone == 0
		g.fail(Failure{
			IP: l.IP, App: l.App, Fetched: l.Since, At: departed.Left.At, Departure: departed.Left, Service: a.serviceKey(a.mainService()),
			app: a, isWeak: hasOutlived || departed.Left.Unconfirmed || n.isHostLost(departed, l.Key),
			mayReturn: departed.Left.How == Disconnected && departed.Left.Waited == 0 && n.mayBeReconnecting(l, departed.Left.At),
		})
	case gone != 0:
		n.countGone(l, s, g, lives)
	case !lives:
		n.countWaits(l, g)
	}
}

// countGone counts a client that has stopped listening, although no instance has left with it.
func (n *counter) countGone(l *Listen, s *sameClient, g *Group, hasInstance bool) {
	last, restarts := n.follow(l, s, hasInstance)
	if restarts >= loopRestarts {
		g.fail(Failure{IP: l.IP, App: l.App, Fetched: l.Since, At: n.goneAt(l), app: n.appNamed(l.Key.Namespace, l.App)})
		return
	}
	if n.countWaits(l, g) {
		return
	}
	gone := n.goneAt(last)
	hasLeft := last.hasLeft()
	switch {
	case gone == 0, gone-l.Since > n.window: // it is back, or left too late to blame the content
	case hasInstance && n.Now-gone > noticeTime && (hasLeft || !n.Unsettled):
		// Its instance runs, or it would have timed out by now. Timeouts wait while a member is lost.
	case hasLeft:
		mayReturn := hasInstance && n.isConnected(l.IP, g.Name) || n.mayBeReconnecting(l, gone)
		g.fail(Failure{IP: l.IP, App: l.App, Fetched: l.Since, At: gone, app: n.appNamed(l.Key.Namespace, l.App), mayReturn: mayReturn})
	case !hasInstance && n.appNamed(l.Key.Namespace, g.Name).hasExpiredWait(gone): // its instance had another address
		g.fail(Failure{IP: l.IP, App: l.App, Fetched: l.Since, At: gone, app: n.appNamed(l.Key.Namespace, g.Name), isWeak: true})
	case n.Now-gone > silentAfter:
		g.Missing++
	}
}

// mayBeReconnecting reports whether a client whose connection has ended at a time is still expected back. One that
// left right after its fetch is not.
func (n *counter) mayBeReconnecting(l *Listen, gone int64) bool {
	return gone-l.Since > reactionTime && n.Now-gone < graceTime
}

// isConnected reports whether an application has an instance of a connection at an address. A crash would have ended
// the instance at once, unless the server expects its client back.
func (n *counter) isConnected(ip, name string) bool {
	return slices.ContainsFunc(n.hosts.at(ip), func(inst *instance) bool { return inst.Up && inst.Clients != nil && inst.app.Key.Name == name })
}

// follow returns the newest listener of a client that has gone, and how often the client has started anew soon after its fetch.
func (n *counter) follow(l *Listen, s *sameClient, hasInstance bool) (last *Listen, restarts int) {
	last = l
	for next := n.successor(last, s, hasInstance); next != nil; next = n.successor(last, s, hasInstance) {
		if last.hasLeft() && next.Started && last.Left-l.Since <= n.window {
			restarts++
			n.tally.ReturnedAt = max(n.tally.ReturnedAt, next.Since)
		}
		last = next
	}
	if cmp.Or(n.goneAt(last), n.Now)-last.Since >= youngTime { // it has started well in the end
		return last, 0
	}
	return last, restarts
}

// successor removes and returns the newcomer that is the same client as a listener that has gone. It
// returns nil if there is none. A client whose instance has stayed may take any time to restart.
func (n *counter) successor(l *Listen, s *sameClient, hasInstance bool) *Listen {
	gone := n.goneAt(l)
	i := slices.IndexFunc(s.newcomers, func(next *Listen) bool {
		wasSentAway := !l.hasLeft()
		return gone != 0 && next.Since >= gone-returnTime && (wasSentAway || next.Resumed || hasInstance && next.Started || next.Since <= gone+returnTime)
	})
	if i < 0 {
		return nil
	}
	next := s.newcomers[i]
	s.newcomers = slices.Delete(s.newcomers, i, i+1)
	return next
}

// claim returns the instance of the listener's application that has left its address first after the fetch, and marks
// the instance as matched. It returns nil if there is none.
func (n *counter) claim(l *Listen, name string) (first *instance) {
	for _, inst := range n.hosts.at(l.IP) {
		d := inst.Left
		if d == nil || d.Unconfirmed && d.Waited == 0 || n.claimed[inst] || !wasThere(inst, l) || inst.app.Key.Name != name {
			continue
		}
		if inst.hasWaits() { // its client may still return
			continue
		}
		if d.At-l.Since <= n.window && (first == nil || d.At < first.Left.At) {
			first = inst
		}
	}
	if first != nil {
		n.claimed[first] = true
	}
	return first
}

func (g *Group) fail(f Failure) {
	g.Failed++
	g.Failures = append(g.Failures, f)
}

// conclude decides for each application whether it is failing. The content is cleared if a client has
// started well with it, if some clients were only stopped and the others have survived, or if an operator has resolved it.
func (n *counter) conclude(isResolved bool) {
	t := n.tally
	for _, g := range n.groups {
		t.add(g.Count)
		if g.Failed == 0 {
			continue
		}
		slices.SortStableFunc(g.Failures, func(a, b Failure) int { return cmp.Compare(a.At, b.At) })
		last := g.Failures[len(g.Failures)-1]
		hasStartedWell := last.app != nil && t.Version.Gray == "" && last.app.LastGoodStart > t.Version.Published
		isStop := last.Departure != nil && !last.Departure.IsLoss()
		haveSurvived := isStop && g.Fetched > g.Failed+g.Missing && n.Now-last.At >= blameWindow
		isCleared := g.isProven || hasStartedWell || haveSurvived || isResolved
		g.Failing = 2*g.Failed >= g.Fetched && !isCleared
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

// mainService returns the service that stands for the application: the one with its name, or else the first.
func (a *app) mainService() string {
	if len(a.Provides) == 0 || slices.ContainsFunc(a.Provides, func(p *providedService) bool { return p.Service == a.Key.Name }) {
		return a.Key.Name
	}
	return a.Provides[0].Service
}
