package judge

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
)

// The steps of a rollout count the ends of connections. They do not ask whether a client has restarted or reconnected,
// switched to the content or started with it, listened or only read. The only comparison is with the controls, which are
// the clients of the same application that have the old content:
//
//  1. A client that ends twice in a row stops the rollout, unless a control has done so too.
//  2. Each end, and the return after it, begins the hold again, unless a control has ended too. For a client that the
//     tally counts as failed, it always does.
//  3. Clients that have only ended at the same moments as half of the controls, and are back, stop no rollout.
//  4. After an end that begins the hold again, a client is absent until it is back or replaced. That leaves out the
//     clients that have switched to the content, because the tally and the roll of the step follow those.

const (
	// churnTime is how long before a rollout a single end of a control may be.
	churnTime = 2 * minute
	// togetherTime is how far apart the ends may be that one event causes, such as the reload of a proxy.
	togetherTime = 2 * second
)

// controlEnds says how the controls of one application have ended.
type controlEnds struct{ once, repeatedly bool }

// countEnds applies the first two rules to the step v of c, and returns the endings that begin its hold again, the latest
// first. It needs the failures of the tally.
func (n *counter) countEnds(c *catalog.Config, v *catalog.Version, w *watch) (counted []*Ending) {
	t, all := n.tally, n.endings[c.Key]
	if all == nil || c.Current == nil || n.resolution(c, v) != nil {
		return nil
	}
	if all.unrecorded >= t.Version.Published {
		t.ReturnedAt = max(t.ReturnedAt, all.unrecorded)
	}
	inNetwork, newest := map[clientKey]bool{}, map[clientKey]*Listen{}
	for _, l := range w.listens {
		client := clientKey{l.IP, l.App}
		if l.InNetwork {
			inNetwork[client] = true
		}
		if l.MD5 == v.MD5 && (newest[client] == nil || newest[client].born() < l.born()) {
			newest[client] = l
		}
	}
	own, controls := n.splitEndings(c, all, inNetwork)
	failed := map[clientKey]bool{}
	for _, g := range t.Groups {
		for _, f := range g.Failures {
			failed[clientKey{f.IP, f.App}] = failed[clientKey{f.IP, f.App}] || !f.mayReturn
		}
	}
	hasEnded := map[string]bool{}
	for _, e := range own {
		control, l := controls[e.Name], newest[e.client()]
		isLoop := e.Repeated != 0 && !control.repeatedly
		if e.Repeated != 0 && control.repeatedly {
			t.LoopsAlike++
		}
		if !isLoop && control.once && !failed[e.client()] {
			continue
		}
		end := Failure{IP: e.IP, App: e.App, Fetched: e.Born, At: e.Last}
		t.ReturnedAt = max(t.ReturnedAt, e.Last)
		if l != nil {
			t.ReturnedAt = max(t.ReturnedAt, l.born())
			name, _ := application.OfClient(n.client(l))
			n.noteForeign(l, name)
			end.App = cmp.Or(name, e.App)
		}
		if !hasEnded[e.Name] && (l == nil || l.born() < e.Last) { // the latest end of an application has the latest replacement
			t.ReturnedAt = max(t.ReturnedAt, n.replacedAt(e, newest))
		}
		hasEnded[e.Name] = true
		t.Ends, counted = append(t.Ends, end), append(counted, e)
		if isLoop && n.Now-e.Repeated >= togetherTime { // or else the ends of the controls may be on their way
			t.Loops = append(t.Loops, end)
		}
	}
	return counted
}

// awaitReturns applies the fourth rule to the step v. ends is the result of [counter.countEnds].
//
// A job does not come back, so the rule needs an application that listens now or did when the rollout began, and whose
// clients do not end at a usual age.
func (n *counter) awaitReturns(v *catalog.Version, ends []*Ending, listens []*Listen) {
	if len(ends) == 0 {
		return
	}
	t := n.tally
	byClient, ended := map[clientKey][]*Listen{}, map[clientKey]*Ending{}
	for _, e := range ends {
		ended[e.client()] = e
	}
	isLasting, starts := map[string]bool{}, map[string][]int64{}
	for _, l := range listens {
		client := clientKey{l.IP, l.App}
		byClient[client] = append(byClient[client], l)
		isReturn := ended[client] != nil && l.born() > ended[client].First // that replaces no other client
		for _, name := range n.namesOf(l) {
			isLasting[name] = isLasting[name] || n.goneAt(l) == 0 || l.born() < t.Version.Published
			if l.MD5 == v.MD5 && !l.Resumed && !isReturn {
				starts[name] = append(starts[name], l.born())
			}
		}
	}
	for _, e := range t.Excused {
		isLasting[e.App] = isLasting[e.App] && e.Reason != endedAtUsualAge
	}
	for _, times := range starts {
		slices.Sort(times)
	}
	for _, e := range slices.Backward(ends) {
		accountsFor := func(l *Listen) bool {
			hasSwitched := l.Changed && l.MD5 == v.MD5 && l.Since > e.Born
			return hasSwitched || n.goneAt(l) == 0 || n.goneAt(l) > e.Last+clockSlack
		}
		if !isLasting[e.Name] || slices.ContainsFunc(byClient[e.client()], accountsFor) {
			continue
		}
		times := starts[e.Name]
		if i, _ := slices.BinarySearch(times, e.Last+1); i < len(times) {
			t.ReturnedAt, starts[e.Name] = max(t.ReturnedAt, times[i]), times[i+1:]
			continue
		}
		t.Absent = append(t.Absent, AwaitedClient{IP: e.IP, App: e.App, Since: e.Last})
	}
}

// namesOf returns the names that an ending of a listener's application may have. If only its instance names the
// application, a process that ends before it registers has none.
func (n *counter) namesOf(l *Listen) []string {
	name, _ := application.OfClient(n.client(l))
	if name == "" || application.IsName(l.App) {
		return []string{name}
	}
	return []string{name, ""}
}

// replacedAt returns when the first client of the same application has started after an ending, or 0. Some supervisors give
// each process a new address.
func (n *counter) replacedAt(e *Ending, listens map[clientKey]*Listen) (at int64) {
	for _, l := range listens {
		if l.born() < e.Last || at != 0 && l.born() >= at || l.Resumed || l.InNetwork {
			continue
		}
		if name, _ := application.OfClient(n.client(l)); name == e.Name {
			at = l.born()
		}
	}
	return at
}

// splitEndings returns the endings with the step of the tally, the latest first, and those of the controls of each
// application. It leaves out networks in maintenance.
func (n *counter) splitEndings(c *catalog.Config, all *endings, inNetwork map[clientKey]bool) (own []*Ending, controls map[string]controlEnds) {
	step, normal := &n.tally.Version, publicationOf(c, c.Current)
	controls = map[string]controlEnds{}
	for _, e := range all.byClient {
		switch before, known := step.Published-e.Last, controls[e.Name]; {
		case inNetwork[e.client()] || n.isInNetwork(c.Key.Namespace, e.IP):
		case e.Publication == step.Publication:
			own = append(own, e)
		case e.Publication == normal, !e.IsStep && !n.isSuspected(e.Publication): // a bad content that was taken back excuses nothing
			repeatedly := known.repeatedly || e.Repeated != 0 && before <= repeatTime
			controls[e.Name] = controlEnds{once: known.once || repeatedly || before <= churnTime, repeatedly: repeatedly}
		}
	}
	slices.SortFunc(own, func(a, b *Ending) int {
		return cmp.Or(cmp.Compare(b.Last, a.Last), strings.Compare(a.IP, b.IP), strings.Compare(a.App, b.App))
	})
	return own, controls
}

// discountSharedEnds applies the third rule to the failing applications of the step v. listens is sorted like the result
// of [Judge.listensSince].
//
// A client that reads before it listens looks like a new process, so it fails if its proxy reloads. It stays failed, so
// that its return begins the hold again.
func (n *counter) discountSharedEnds(v *catalog.Version, listens []*Listen) {
	for _, g := range n.tally.Groups {
		if !g.Failing {
			continue
		}
		canaries, controls := map[clientKey][]*Listen{}, map[clientKey]bool{}
		var ends []int64 // of the controls
		for _, l := range listens {
			if client := (clientKey{l.IP, l.App}); l.MD5 == v.MD5 {
				canaries[client] = append(canaries[client], l)
			} else if name, _ := application.OfClient(n.client(l)); name == g.Name {
				controls[client] = true
				if l.hasLeft() {
					ends = append(ends, l.Left)
				}
			}
		}
		slices.Sort(ends)
		isShared := func(at int64) bool {
			from, _ := slices.BinarySearch(ends, at-togetherTime)
			to, _ := slices.BinarySearch(ends, at+togetherTime)
			return to > from && 2*(to-from) >= len(controls)
		}
		own := slices.DeleteFunc(slices.Clone(g.Failures), func(f Failure) bool {
			isDisconnection := !f.Rejected && (f.Departure == nil || f.Departure.How == Disconnected)
			return isDisconnection && isShared(f.At) && n.isBackFrom(canaries[clientKey{f.IP, f.App}], isShared)
		})
		g.Failing = 2*len(own) >= g.Fetched
	}
}

// isBackFrom reports whether a client has only ended at moments that isShared accepts, and listens or is expected back.
func (n *counter) isBackFrom(listens []*Listen, isShared func(at int64) bool) (isBack bool) {
	for _, l := range listens {
		if l.hasLeft() && !isShared(l.Left) {
			return false
		}
		isBack = isBack || n.goneAt(l) == 0 || n.Now-n.goneAt(l) < reconnectGrace
	}
	return isBack
}
