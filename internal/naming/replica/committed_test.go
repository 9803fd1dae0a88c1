package replica

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// replay is a state that reads the log of a test cluster, and has no clients.
type replay struct {
	state *State
	// snapshots has the snapshot after each number of entries.
	snapshots []string
}

// snapshotAt returns the snapshot of a state that has applied only the first entries of the log.
func (c *testCluster) snapshotAt(applied int) string {
	r := &c.replay
	if r.state == nil {
		r.state = NewState(registry.NewStore(registry.DefaultConfig(), noEvents{}), bubbleClock{c.start})
		r.snapshots = []string{snapshotText(c.t, r.state)}
	}
	for n := len(r.snapshots); n <= applied; n++ {
		r.state.Apply(c.log[n-1].command, uint64(n), c.log[n-1].at)
		r.snapshots = append(r.snapshots, snapshotText(c.t, r.state))
	}
	return r.snapshots[applied]
}

// unreadHealth matches a field that no reader of a snapshot uses: the health of the owner takes precedence.
var unreadHealth = regexp.MustCompile(`"healthy":\w+,"enabled"`)

func snapshotText(t testing.TB, r *State) string {
	var text strings.Builder
	if err := r.Snapshot()(&text); err != nil {
		t.Fatal(err)
	}
	return unreadHealth.ReplaceAllString(text.String(), `"enabled"`)
}

// expectSnapshotsOfTheLog checks that the snapshot of each member is that of a replay of the same entries. A member
// without provisional changes must also list the same registrations, apart from those of its closed connections and
// those that wait for a repair.
func (c *testCluster) expectSnapshotsOfTheLog() {
	c.t.Helper()
	for _, m := range c.members {
		got := snapshotText(c.t, m.replica.State)
		want := c.snapshotAt(m.applied)
		if got != want && !c.t.Failed() {
			c.t.Errorf("after %d entries, the snapshot of %s is\n%s\nwant that of a replay:\n%s", m.applied, m.run.Member, got, want)
		}
		if m.replica.provisional.count == 0 && !c.t.Failed() {
			m.expectListsCommitted()
		}
	}
}

func (m *testMember) awaitsRepair(id registry.ClientID) bool {
	r := m.replica
	return r.hasClient(id) && (r.pendingRepairs[id] != nil || !r.isVerified && len(r.differences(id)) > 0)
}

func (m *testMember) expectListsCommitted() {
	describe := func(list []registry.Registration) (text string) {
		for _, r := range list {
			if !m.replica.isClosed(r.Owner) && !m.awaitsRepair(r.Owner.Client) {
				text += fmt.Sprintln(r.Owner, r.Instance.Metadata, r.Instance.Healthy, r.Changed)
			}
		}
		return text
	}
	for _, ref := range slices.Concat(m.store.Instances(), m.replica.committed.Instances()) {
		got := describe(m.store.Registrations(ref))
		want := describe(m.replica.committed.Registrations(ref))
		if got != want {
			m.cluster.t.Errorf("%s lists\n%swant the committed registrations\n%s", m.run.Member, got, want)
		}
	}
}

func TestSnapshotLacksClosedConnectionOfALostMember(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, leader *testMember, k registry.InstanceKey) {
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		m.linked = false
		m.Close(testCause, "client")
		leader.decide(&registry.MemberLost{Meta: leader.meta(testCause), Run: m.run, State: registry.RunLost})
		m.catchUp()
		if got := m.committedGeneration(k); got != 0 {
			t.Errorf("the snapshot has generation %d of an instance that the log has removed", got)
		}
	})
}

// tickPeriod is the time after which a [registry.Tick] repeats.
const tickPeriod = 1 << 32 * 16 * time.Millisecond

func TestAgeOfARegistrationNeverDecides(t *testing.T) {
	const day = 24 * time.Hour
	ends := map[string]func(m *testMember, k registry.InstanceKey){
		"still registered": func(*testMember, registry.InstanceKey) {},
		"deregistered":     (*testMember).deregisterHTTP,
		"expired":          func(m *testMember, k registry.InstanceKey) { m.declareExpired(k, true) },
	}
	for _, age := range []time.Duration{390 * day, 400 * day, 700 * day, tickPeriod - time.Second, tickPeriod, tickPeriod + time.Second, 3650 * day} {
		for name, end := range ends {
			for _, when := range []string{"young", "old"} {
				t.Run(age.String()+"/"+name+" when "+when, func(t *testing.T) {
					withTwoMembers(t, func(_ *testing.T, m, other *testMember, k registry.InstanceKey) {
						m.registerHTTP(registration(k, generation(1)))
						time.Sleep(20 * time.Second)
						if when == "young" {
							end(m, k)
						}
						time.Sleep(age - 20*time.Second)
						if when == "old" {
							end(m, k)
						}
						other.installFrom(m)
						m.registerHTTP(registration(k, generation(2)))
						other.catchUp()
						m.cluster.expect(k, 2)
						other.deregisterHTTP(k)
						m.catchUp()
						m.cluster.expect(k, 0)
					})
				})
			}
		}
	}
}

func (m *testMember) deregisterHTTP(k registry.InstanceKey) {
	m.cluster.t.Helper()
	if err := m.Deregister(m.cluster.t.Context(), testCause, orders, k, true); err != nil {
		m.cluster.t.Fatal(err)
	}
}

// A snapshot of v0.4.0 may have a tombstone whose tick seems to lie in the future.
func TestTombstoneOfAnEarlierReleaseBlocksNothing(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		const snapshot = `{"left":{"ns":"public","group":"DEFAULT_GROUP","service":"orders","instance":{"ip":"10.0.0.1","port":1,"cluster":"DEFAULT"},"at":2000000000}}` + "\n"
		install, err := m.replica.Restore(strings.NewReader(snapshot))
		if err != nil {
			t.Fatal(err)
		}
		install()
		m.registerHTTP(registration(key("10.0.0.2", 2, "DEFAULT")))
		if text := snapshotText(t, m.replica.State); strings.Contains(text, `"left"`) {
			t.Errorf("the next snapshot still has the tombstone:\n%s", text)
		}
		install()
		m.registerHTTP(registration(k, generation(1)))
		if got := m.generation(k); got != 1 {
			t.Errorf("the member lists generation %d, want 1", got)
		}
	})
}
