package config

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// repeatedWatch limits the observation after each return but the first, so that a rolling restart of the servers does not
// use up the time of a rollout.
const repeatedWatch = 30 * time.Second

// maxNamedClients limits the awaited clients that a message names.
const maxNamedClients = 10

// interruptions describes the clients that have fetched a content, and whose instances are or were awaited.
type interruptions struct {
	awaited int
	names   []string // of the first awaited clients
	// returns has the time of the latest return for each configuration, and for each follower site.
	returns map[string]int64
}

func (in *interruptions) addVerdict(v *opsv1.VersionVerdict) {
	in.awaited += v.Awaited
	for _, c := range v.AwaitedClients {
		in.names = append(in.names, clientName(c.App, c.Address))
	}
	in.addReturn(v.String(), v.Returned)
}

func (in *interruptions) addSite(site *opsv1.ConfigSite) {
	in.awaited += site.Awaited
	if site.Awaited > 0 {
		in.names = append(in.names, fmt.Sprintf("%d at site %s", site.Awaited, site.Site))
	}
	in.addReturn(site.Site, site.Returned)
}

func (in *interruptions) addReturn(source string, at int64) {
	if in.returns == nil {
		in.returns = map[string]int64{}
	}
	in.returns[source] = max(in.returns[source], at)
}

// String counts and names the awaited clients.
func (in *interruptions) String() string { return nameClients(in.awaited, in.names) }

func clientName(app, address string) string {
	if !application.IsName(app) {
		return address
	}
	return app + " " + address
}

// nameClients counts some clients, and names the first of them.
func nameClients(total int, names []string) string {
	if len(names) == 0 {
		return count(total, "client")
	}
	text := strings.Join(names[:min(len(names), maxNamedClients)], ", ")
	if len(names) > maxNamedClients {
		text += ", …"
	}
	return fmt.Sprintf("%s (%s)", count(total, "client"), table.Printable(text))
}

// observation times the watch of the clients that have fetched a content. It does not end while a client is awaited. It
// begins again when the server reports a return that may be a supervisor's restart of a crashed client.
type observation struct {
	*session
	length time.Duration
	// end is when the watch is over, and deadline is when the command gives up.
	end, deadline time.Time
	seen          interruptions // has only the returns that were noted
	isWaiting     bool
	hasBegunAgain bool
	waitedFor     string // the clients that were awaited last
}

// newObservation begins a watch. patience is how long the command waits for a clear verdict afterwards.
func (s *session) newObservation(length, patience time.Duration) *observation {
	end := time.Now().Add(length)
	return &observation{session: s, length: length, end: end, deadline: end.Add(patience)}
}

// update records the newest state of the clients.
func (o *observation) update(now *interruptions) {
	wasWaiting := o.isWaiting
	o.isWaiting = now.awaited > 0
	if o.isWaiting {
		o.waitedFor = now.String()
		if !wasWaiting {
			o.note("waiting up to %v for %s to reconnect", time.Until(o.deadline).Round(time.Second), now)
		}
		return
	}
	hasReturn := false
	for source, at := range now.returns {
		hasReturn = hasReturn || at > o.seen.returns[source]
		o.seen.addReturn(source, at)
	}
	if hasReturn && o.length > 0 {
		o.beginAgain()
	}
}

func (o *observation) beginAgain() {
	length := max(o.length, goneAfter) // a program that starts needs longer to fail than one that runs
	if o.hasBegunAgain {
		length = min(length, repeatedWatch)
	} else {
		o.hasBegunAgain = true
		o.deadline = o.deadline.Add(length)
	}
	o.extend(length)
	o.note("clients have reconnected or restarted; watching them for %v", time.Until(o.end).Round(time.Second))
}

// extend lets the watch last for at least d from now.
func (o *observation) extend(d time.Duration) { o.end = time.Now().Add(max(time.Until(o.end), d)) }

// isOver reports whether the clients have been watched for long enough.
func (o *observation) isOver() bool { return !o.isWaiting && !time.Now().Before(o.end) }

// checkDeadline returns an error if interrupted clients have kept the watch from ending in time.
func (o *observation) checkDeadline() error {
	switch {
	case o.isOver() || time.Now().Before(o.deadline):
		return nil
	case o.isWaiting:
		return fmt.Errorf("%s did not reconnect in time (--wait-timeout)", o.waitedFor)
	case o.hasBegunAgain:
		return fmt.Errorf("the connections of %s keep ending (--wait-timeout)", cmp.Or(o.waitedFor, "some clients"))
	}
	return nil
}

// interruptionsOf returns the interruptions among the clients of outcomes.
func interruptionsOf(verdicts []opsv1.VersionVerdict, outcomes []opsv1.ConfigOutcome) *interruptions {
	all := new(interruptions)
	for i := range verdicts {
		if isAbout(&verdicts[i], outcomes) {
			all.addVerdict(&verdicts[i])
		}
	}
	return all
}

// interruptions returns the interruptions among the clients of a rollout, at all sites.
func (r *rollout) interruptions() *interruptions {
	all := new(interruptions)
	for i := range r.status.Verdicts {
		if v := &r.status.Verdicts[i]; v.Gray == rolloutRelease {
			all.addVerdict(v)
		}
	}
	for _, site := range r.watchedSites() {
		all.addSite(&site)
	}
	return all
}

// beginWatch begins the observation of a step. Returns that an earlier step has seen do not count again.
func (r *rollout) beginWatch(length time.Duration) {
	next := r.newObservation(length, goneAfter+r.flags.waitTimeout)
	if r.watch != nil {
		next.seen = r.watch.seen
	}
	r.watch = next
	r.judgedAtEnd = nil
}

// isQuiet updates the observation of a step from r.status, and reports whether the step has passed it.
func (r *rollout) isQuiet() bool {
	r.watch.update(r.interruptions())
	if !r.watch.isOver() || r.lacksCanaries() {
		r.judgedAtEnd = nil
		return false
	}
	return r.haveSitesReported() && !r.result.undecided
}
