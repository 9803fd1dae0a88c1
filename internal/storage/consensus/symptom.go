package consensus

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// SymptomKind classifies a [Symptom]. Members of later versions may report other kinds.
type SymptomKind string

// The kinds of symptoms.
const (
	// SymptomDisk means that the member's disk is full, fails or hangs.
	SymptomDisk SymptomKind = "disk"
	// SymptomApply means that the member does not apply committed entries.
	SymptomApply SymptomKind = "apply"
	// SymptomCopying means that the member lacks data and is getting it from the leader: it is new,
	// has restarted, or has fallen behind.
	SymptomCopying SymptomKind = "copying"
	// SymptomLog means that the member has committed entries that the leader lacks. It stops.
	SymptomLog SymptomKind = "log"
	// SymptomDigest means that the member's durable state differs from that of others.
	SymptomDigest SymptomKind = "digest"
	// SymptomJoin means that the member and the others refuse each other, for example because
	// of another secret. A member that reaches nobody does not have this symptom.
	SymptomJoin SymptomKind = "join"
	// SymptomOtherCluster means that servers of another cluster are in the join list of the member, answer at the
	// address of another member, or keep connecting to it.
	SymptomOtherCluster SymptomKind = "other-cluster"
	// SymptomLink means that the member reaches the leader, but the leader does not reach it.
	SymptomLink SymptomKind = "link"
	// SymptomReplaced means that a server with another ID answers at the member's address.
	SymptomReplaced SymptomKind = "replaced"
)

// Symptom is a sign that the log of one member does not work. Package cluster turns symptoms into the
// problems that operators see. The zero value means that none is known.
type Symptom struct {
	Kind SymptomKind `json:"kind"`
	// Text has the cause and the remedy, for operators. It does not name the member.
	Text string `json:"text"`
}

// Symptom returns the most serious symptom of this member of a cluster. It may be called before
// the log is ready. The lack of a leader is not a symptom of a member, see [Log.Leader].
func (l *Log) Symptom() Symptom {
	if c := l.runningCluster(); c != nil {
		return c.symptom()
	}
	return Symptom{}
}

// symptom implements [Log.Symptom].
func (c *cluster) symptom() Symptom {
	if p := c.symptoms.fatal.Load(); p != nil {
		return *p
	}
	if err := c.disk.get(); err != nil {
		return Symptom{SymptomDisk, err.Error()}
	}
	if err := c.stalled(); err != nil && !c.symptoms.advancing.Load() {
		return Symptom{SymptomApply, err.Error()}
	}
	var link, copying Symptom
	switch contact, refusal := c.directLeader(), c.refusalOfLeader(); {
	case contact == "" && refusal.Kind != "":
		link = refusal
	case contact == "" && c.awaitsDNS():
		copying = Symptom{SymptomCopying, awaitsDNSText}
	case contact == "":
		link = c.symptoms.lasting(&c.symptoms.link)
	case !c.serving.Load() && c.symptoms.late.Load() || c.symptoms.behind.Load():
		copying = c.copyingSymptom()
	}
	_, differs := c.digests.get()
	called := c.symptoms.lasting(&c.symptoms.called)
	refused := c.joinSymptom()
	if refused.Kind != "" {
		refused = cmp.Or(called, refused) // the cause of the refusals
	}
	return cmp.Or(refused, differs, link, copying, c.symptoms.lasting(&c.symptoms.listed), called, c.symptoms.lasting(&c.symptoms.visitor))
}

// IsRefused reports whether other servers refuse this member, which has not joined them since its start. Its symptom
// is then [SymptomJoin] or [SymptomOtherCluster], unless it has a more serious one.
func (l *Log) IsRefused() bool {
	c := l.runningCluster()
	return c != nil && c.joinSymptom().Kind != ""
}

// symptomOf returns the symptom of any member. The member's own report takes precedence over what others have
// noticed, unless the member has stopped reporting.
func (c *cluster) symptomOf(m Member) Symptom {
	if m.ID == c.cfg.ID {
		return c.symptom()
	}
	heard, recent := c.reachable(m.ID)
	if heard.epoch < m.Epoch || !recent && heard.symptom.Kind == SymptomCopying {
		heard.symptom = Symptom{}
	}
	noticed := cmp.Or(c.noticed(m.ID), c.symptoms.noticedByLeader(m.ID))
	if recent {
		return cmp.Or(heard.symptom, noticed)
	}
	return cmp.Or(noticed, heard.symptom)
}

const (
	// lastingAfter is how long a failure must recur before it is a symptom.
	lastingAfter = 2 * time.Second
	// recurWithin is the longest pause between the failures of one symptom. It exceeds the timeout
	// of a connection attempt.
	recurWithin = 8 * time.Second
)

// symptoms holds the failures from which a member derives symptoms. It is safe for concurrent use.
type symptoms struct {
	fatal atomic.Pointer[Symptom] // for which the member stops
	// [watcher.checkProgress] sets these.
	late      atomic.Bool // the member lacks an entry that was committed at the previous check
	behind    atomic.Bool // it has lacked one for maxDelayedChecks
	advancing atomic.Bool // it has applied or received data within maxDelayedChecks

	mu       sync.Mutex // guards the fields below
	refusal  failures   // of this member's calls to others
	visitor  failures   // connections of another cluster
	listed   failures   // answers of another cluster in the join list
	called   failures   // answers of another cluster to this member's reports and Raft messages
	link     failures
	dials    map[string]failures // of the library's connections, by member
	leader   map[string]Symptom  // what the leader has noticed, by member
	leaderAt time.Time
}

// failures is a series of failures of one kind.
type failures struct {
	symptom       Symptom // of the latest one
	since, latest time.Time
}

func (f *failures) add(p Symptom) {
	now := time.Now()
	if p.Kind != f.symptom.Kind || now.Sub(f.latest) > recurWithin {
		f.since = now
	}
	f.symptom = p
	f.latest = now
}

// lasting returns the symptom if the failures have recurred for a while and have not ended.
func (f failures) lasting() Symptom {
	if f.latest.Sub(f.since) < lastingAfter || time.Since(f.latest) > recurWithin {
		return Symptom{}
	}
	return f.symptom
}

// note adds a failure to a field of p.
func (p *symptoms) note(f *failures, symptom Symptom) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f.add(symptom)
}

// lasting returns the symptom in a field of p.
func (p *symptoms) lasting(f *failures) Symptom {
	p.mu.Lock()
	defer p.mu.Unlock()
	return f.lasting()
}

func (p *symptoms) setNoticed(byMember map[string]Symptom) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.leader = byMember
	p.leaderAt = time.Now()
}

func (p *symptoms) noticedByLeader(id string) Symptom {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.leaderAt) > silentAfter {
		return Symptom{}
	}
	return p.leader[id]
}

const (
	checkLink        = "check that the other members can connect to its cluster port (firewall, cluster-advertise, DNS)"
	checkCredentials = "all members need the same cluster-secret-file and cluster-ca. " + SkippedRoundAdvice
)

// noteRefusal records the error of a call if it shows that the other server does not accept this one.
func (c *cluster) noteRefusal(err error) {
	if _, refused := errors.AsType[*peer.HandshakeError](err); !refused {
		return
	}
	text := err.Error()
	if errors.Is(err, peer.ErrSecret) {
		text += "; " + checkCredentials
	}
	c.symptoms.note(&c.symptoms.refusal, Symptom{SymptomJoin, text})
}

// joinSymptom returns why others refuse this member, if it has not joined them since its start.
func (c *cluster) joinSymptom() Symptom {
	if c.reportAccepted.Load() || c.isStartRecorded() {
		return Symptom{}
	}
	return c.symptoms.lasting(&c.symptoms.refusal)
}

// noteDial records the result of connecting to a member.
func (c *cluster) noteDial(id string, err error) {
	c.symptoms.mu.Lock()
	defer c.symptoms.mu.Unlock()
	if err == nil {
		delete(c.symptoms.dials, id)
		return
	}
	if c.symptoms.dials == nil {
		c.symptoms.dials = map[string]failures{}
	}
	f := c.symptoms.dials[id]
	if c.hasSplitOff(err) {
		f.add(Symptom{SymptomOtherCluster, "it " + splitOffText})
	} else {
		f.add(dialSymptom(err))
	}
	c.symptoms.dials[id] = f
}

// dialSymptom returns what it means for a member if connections to it keep failing with err.
func dialSymptom(err error) Symptom {
	_, replaced := errors.AsType[*peer.WrongMemberError](err)
	_, refused := errors.AsType[*peer.HandshakeError](err)
	switch {
	case replaced:
		return Symptom{SymptomReplaced, err.Error() + ". That server can replace the member only while a majority of the other voters is running. Start those voters. " +
			"If they are permanently lost, use `rollcall members recover`"}
	case errors.Is(err, peer.ErrOtherCluster):
		return Symptom{SymptomReplaced, err.Error() + ". If that server has lost its data, move its new data directory away and start the server with --join"}
	case errors.Is(err, peer.ErrSecret):
		return Symptom{SymptomJoin, err.Error() + "; " + checkCredentials}
	case refused:
		return Symptom{SymptomJoin, err.Error()}
	}
	return Symptom{SymptomLink, "it reaches the leader, but the leader cannot connect to it (" + err.Error() + "); " + checkLink}
}

// noticed returns the symptom that this member infers from its failed connections to another member. A member that
// is simply down has none. While this member itself cannot join, refusals count as its own symptom and not as the
// other's.
func (c *cluster) noticed(id string) Symptom {
	heard, recent := c.reachable(id)
	cannotJoin := c.joinSymptom().Kind != ""
	c.symptoms.mu.Lock()
	defer c.symptoms.mu.Unlock()
	f := c.symptoms.dials[id]
	if f.symptom.Kind == SymptomJoin && cannotJoin {
		return Symptom{}
	}
	if f.symptom.Kind == SymptomLink && (!recent || heard.since.IsZero() || f.latest.Sub(heard.since) < silentAfter || heard.at.Sub(f.since) < lastingAfter) {
		return Symptom{}
	}
	return f.lasting()
}

// noticedAll returns the results of noticed for all members.
func (c *cluster) noticedAll() map[string]Symptom {
	all := map[string]Symptom{}
	for _, m := range c.fsm.members.list() {
		if p := c.noticed(m.ID); p.Kind != "" && !m.Removed {
			all[m.ID] = p
		}
	}
	return all
}

// stopFor stops the member because of a symptom.
func (c *cluster) stopFor(p Symptom) {
	c.symptoms.fatal.CompareAndSwap(nil, &p)
	c.stop(errors.New(p.Text))
}

// reportFatal reports to the leader the symptom that is stopping this member, if there is one.
func (c *cluster) reportFatal(ctx context.Context) {
	if c.symptoms.fatal.Load() == nil || c.leads() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	_ = c.reportOnce(ctx) // otherwise the others show the member as down
}
