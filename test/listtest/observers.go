package listtest

import (
	"slices"
	"time"
)

// observer is what the record has said about a member or a listener.
type observer struct {
	Observer
	snapshot
	services []string // the keys of lists, in a fixed order
	ended    bool

	// Only a simulation knows these of a member.
	serves         bool      // at the last Check
	before         *snapshot // at the Check before; nil unless it served then
	isolated       bool
	ready, current time.Time
	led            time.Time              // when it last had a leader
	missing        map[*request]time.Time // since when it has lacked the entries of connected providers

	// Only a simulation knows these of a listener.
	subscription *Subscription
	subscribed   time.Time // since when that has carried messages
}

// snapshot is the state of an observer at one moment.
type snapshot struct {
	log   Log
	lists map[string]list
}

type list struct {
	entries []Entry
	since   time.Time // zero if the observer has got no list yet
}

func (s *snapshot) entriesOf(p *provider) (own []Entry) {
	for _, e := range s.lists[p.Service].entries {
		if e.Provider == p.Name {
			own = append(own, e)
		}
	}
	return own
}

// hasApplied reports whether a request was acknowledged, and the member has applied the log beyond it.
func (s *snapshot) hasApplied(r *request) bool {
	return !r.acknowledged.IsZero() && r.index > 0 && s.log.Applied >= r.index
}

func (j *Judge) observer(name string) *observer {
	o := j.byName[name]
	if o == nil {
		o = &observer{Observer: Observer{Name: name}, snapshot: snapshot{lists: map[string]list{}}}
		j.byName[name] = o
		j.observers = append(j.observers, o)
	}
	return o
}

// judged returns the observers whose lists callers can get at present.
func (j *Judge) judged() (some []*observer) {
	for _, o := range j.observers {
		if o.serves || o.subscription != nil || j.cluster == nil && !o.ended {
			some = append(some, o)
		}
	}
	return some
}

func (o *observer) hold(service string, l list) {
	if _, known := o.lists[service]; !known {
		o.services = append(o.services, service)
	}
	o.lists[service] = l
}

func (f Observer) apply(j *Judge) {
	o := j.observer(f.Name)
	o.Observer = f
	for _, service := range f.Services {
		o.hold(service, o.lists[service])
	}
	if f.Machine == "" {
		return
	}
	if former := j.machines[f.Machine]; former != nil {
		former.ended = true
	}
	j.machines[f.Machine] = o
}

func (f List) apply(j *Judge) {
	o := j.observer(f.Observer)
	before := o.lists[f.Service].entries
	o.hold(f.Service, list{f.Entries, j.now})
	j.checkSteady(o, f.Service)
	if o.Ordered {
		j.checkLosses(o, f.Service, before, f.Entries)
		j.checkReturns(o, f.Service, before, f.Entries)
	}
}

func (f Subscription) apply(j *Judge) {
	o := j.observer(f.Listener)
	o.subscription = &f
	o.subscribed = time.Time{}
}

// cluster is the last [Cluster], with what follows from the earlier ones.
type cluster struct {
	Cluster
	elected   time.Time
	majority  time.Time
	disturbed time.Time // when Disturbed was last true
	// backlog is when a member that serves clients was last late. Deadlines pause until the others learn that this has ended.
	backlog time.Time
	// withQuorum has the seconds in which a leader could remove entries. leaderStarted is the latest start of such a leader.
	withQuorum    []time.Time
	leaderStarted time.Time
}

func (f Cluster) apply(j *Judge) {
	if j.cluster == nil {
		j.cluster = &cluster{}
	}
	c := j.cluster
	if f.Leader != c.Leader {
		c.elected = j.now
	}
	c.Cluster = f
	if f.Disturbed {
		c.disturbed = j.now
	}
	j.track(&c.majority, f.Majority)
	for _, o := range j.observers {
		o.ended = true
	}
	for _, m := range f.Members {
		o := j.observer(m.Name)
		o.ended = false
		o.isolated = m.Isolated
		j.track(&o.ready, m.Ready)
		j.track(&o.current, m.Current)
		if m.HasLeader {
			o.led = j.now
		}
		if m.Late && j.mayBeLate(m) && j.now.Sub(o.led) < quietTime {
			c.backlog = j.now
		}
		// A new leader first waits for the others.
		decides := m.Leads && j.lasts(o.current, giveUpTime) && j.lasts(c.elected, giveUpTime)
		isNewSecond := len(c.withQuorum) == 0 || j.lasts(c.withQuorum[len(c.withQuorum)-1], time.Second)
		if decides && isNewSecond && j.now.Sub(c.backlog) >= FollowTime {
			c.withQuorum = append(c.withQuorum, j.now)
			c.leaderStarted = latest(c.leaderStarted, m.Started)
		}
	}
}

// mayBeLate reports whether a fault explains a member's backlog. Otherwise the backlog pauses no deadline, because a member that
// never commits a removal would excuse itself for ever.
func (j *Judge) mayBeLate(m Member) bool {
	c := j.cluster
	return c.Degraded || m.Isolated || !j.lasts(latest(c.Changed, c.elected, c.majority, m.Started), RecoveryTime)
}

// countedSince returns how much of the time after a moment counts for deadlines.
func (c *cluster) countedSince(from time.Time) time.Duration {
	first, _ := slices.BinarySearchFunc(c.withQuorum, from.Add(time.Second), time.Time.Compare)
	return time.Duration(len(c.withQuorum)-first) * time.Second
}

// sample takes over the logs and connections of a simulation.
func (j *Judge) sample(f Check) {
	if j.cluster == nil {
		return
	}
	for _, o := range j.observers {
		o.log, o.serves = f.Logs[o.Name]
		if !o.serves {
			o.before = nil
		}
		j.track(&o.subscribed, o.subscription != nil && slices.Contains(f.Carrying, o.subscription.Conn))
	}
	j.unsettled = slices.DeleteFunc(j.unsettled, func(r *request) bool {
		if r.member.serves && !r.member.log.Provisional {
			j.settle(r, r.member.log.Applied)
		} else if r.member.ended {
			j.settle(r, 0)
		}
		return !r.settled.IsZero()
	})
	for _, p := range j.providers {
		r := p.last()
		isConnected := r != nil && r.member != nil && !r.acknowledged.IsZero() && r.Conn == p.conn && slices.Contains(f.Carrying, p.conn)
		j.track(&p.connected, isConnected)
		if isConnected && r.index > 0 && j.lasts(r.member.current, 0) {
			p.safeAt = j.now
			p.safeRequest = len(p.requests) - 1
		}
	}
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
