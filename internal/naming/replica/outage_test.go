package replica

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// wanderer is the only client of an instance. It has lost its member, and goes back and forth between the other two.
type wanderer struct {
	t        *testing.T
	cluster  *testCluster
	random   *rand.Rand
	member   *testMember
	id       registry.ClientID
	protocol string // of its last registration
	hasLeft  bool
}

func (w *wanderer) logf(format string, args ...any) {
	w.t.Logf("%v: %s", time.Since(w.cluster.start), fmt.Sprintf(format, args...))
}

func (w *wanderer) pause(limit time.Duration) {
	time.Sleep(50*time.Millisecond + time.Duration(w.random.Int64N(limit.Milliseconds()))*time.Millisecond)
}

func (w *wanderer) anyMember() *testMember {
	return w.cluster.members[w.random.IntN(len(w.cluster.members))]
}

func (w *wanderer) moveTo(next *testMember) {
	if w.member != nil {
		w.member.Detach(testCause, w.id, naming.Absence{Wait: time.Minute, Why: registry.WaitAfterFault})
	}
	w.member = next
	w.id = registry.ClientID(fmt.Sprint(time.Now().UnixMilli(), "_a"))
	w.logf("the client moves to %s", next.run.Member)
	next.Open(w.id)
	if !w.hasLeft {
		w.register()
	}
}

func (w *wanderer) register() {
	w.logf("the client registers %s", w.protocol)
	w.hasLeft = false
	slot := naming.Slot{Service: orders, Client: w.id, Instances: []registry.Instance{entry(w.protocol)}}
	if _, err := w.member.Publish(w.t.Context(), testCause, slot); err != nil {
		w.t.Fatal(err)
	}
}

func (w *wanderer) act() {
	switch n := w.random.IntN(6); {
	case n < 3:
		w.moveTo(w.anyMember())
	case w.hasLeft:
		w.register()
	case n < 5:
		w.protocol += "+"
		w.register()
	default:
		w.logf("the client deregisters")
		w.hasLeft = true
		w.member.mustLeave(w.t, w.id, entry(w.protocol))
	}
}

// endOutage lets the members take the steps after an outage in a random order.
func (w *wanderer) endOutage(dead registry.MemberRun) {
	for range 10 {
		w.pause(200 * time.Millisecond)
		m := w.anyMember()
		m.linked = true
		switch w.random.IntN(8) {
		case 0:
			w.act()
		case 1, 2, 3:
			w.logf("%s checks for duplicates", m.run.Member)
			m.replica.checkDuplicates(w.t.Context())
		case 4:
			w.logf("%s gives up on the lost member", m.run.Member)
			m.decide(&registry.MemberLost{Meta: m.meta(testCause), Run: dead, State: registry.RunDetached})
		default:
			w.logf("%s proposes", m.run.Member)
			next := m.replica.nextProposal()
			m.replica.finishProposal(next, m.ProposeAll(w.t.Context(), next.commands))
		}
	}
}

func TestOnlyTheLastEntryOutlastsAnOutage(t *testing.T) {
	for seed := range uint64(300) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *testCluster) {
				w := &wanderer{t: t, cluster: c, random: rand.New(rand.NewPCG(seed, 0)), protocol: "v"}
				dead := c.members[0]
				w.moveTo(dead)
				c.members = c.members[1:]
				c.members[0].catchUp()
				for _, m := range c.members {
					m.linked = false
				}
				w.pause(time.Second)
				w.moveTo(w.anyMember())
				for range w.random.IntN(8) {
					w.pause(5 * time.Second)
					w.act()
				}
				w.pause(registry.TombstoneTTL + 10*time.Second)
				w.endOutage(dead.run)
				c.settle()
				leader := c.members[0]
				leader.decide(&registry.MemberLost{Meta: leader.meta(testCause), Run: dead.run, State: registry.RunDetached})
				c.settle()
				want := w.protocol
				if w.hasLeft {
					want = ""
				}
				for _, m := range c.members {
					expectProtocols(t, m.rig(t), want)
				}
			})
		})
	}
}
