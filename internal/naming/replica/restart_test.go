package replica

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// restartLog has the commands with which the providers of a member start, lose it, and return to its next run.
type restartLog struct{ start, loss, again []testEntry }

// newRestartLog returns the log for Dubbo providers with 20 interfaces each. A service has 20 instances.
func newRestartLog(t testing.TB, instances int) (log restartLog) {
	encode := func(c registry.Command, at int64) testEntry {
		data, err := registry.EncodeReplicated(c)
		if err != nil {
			t.Fatal(err)
		}
		return testEntry{data, at}
	}
	register := func(n int, epoch uint64, at int64) testEntry {
		process := n / 20
		ip := fmt.Sprintf("10.0.%d.%d", process/256, process%256)
		metadata := registry.NewMetadata(map[string]string{"methods": strings.Repeat("createOrder,", 60), "pod": ip})
		return encode(&registry.Register{
			Meta:    registry.Meta{Cause: testCause, Date: registry.Date{Proposed: at}},
			Service: registry.ServiceKey{Namespace: "public", Group: "DEFAULT_GROUP", Name: fmt.Sprint("providers:org.example.Service", process/20*20+n%20)},
			Owner: registry.Owner{
				Kind: registry.OwnerConnection, Client: registry.ClientID(fmt.Sprintf("%d_%s_1", at, ip)), Run: registry.MemberRun{Member: "other", Epoch: epoch},
			},
			Instance: registry.Instance{IP: ip, Port: 20880, Cluster: registry.DefaultCluster, Metadata: metadata, Healthy: true, Enabled: true, Weight: 1},
		}, at)
	}
	for n := range instances {
		log.start = append(log.start, register(n, 1, 1_000_000))
		log.again = append(log.again, register(n, 2, 1_020_000))
	}
	lost := &registry.MemberLost{Run: registry.MemberRun{Member: "other", Epoch: 1}, State: registry.RunDetached}
	lost.Date.Proposed = 1_010_000
	log.loss = []testEntry{encode(lost, 1_010_000)}
	return log
}

// allocatedBy returns the bytes that a member allocates to apply entries.
func (m *testMember) allocatedBy(entries []testEntry) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, e := range entries {
		if result := m.replica.Apply(e.command, 0, e.at); result.Err != nil {
			m.cluster.t.Fatal(result.Err)
		}
	}
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestReturnAllocatesLessThanStart(t *testing.T) {
	const instances = 2000
	log := newRestartLog(t, instances)
	m := newTestCluster(t, 1).members[0]
	start := m.allocatedBy(log.start) / instances
	loss := m.allocatedBy(log.loss) / instances
	again := m.allocatedBy(log.again) / instances
	t.Logf("bytes for each instance: %d at its start, %d at the loss of its member, and %d at its return", start, loss, again)
	if loss > 100 || again >= start {
		t.Error("want at most 100 bytes at the loss, and less at the return than at the start")
	}
	if old := m.store.ClientStates(registry.MemberRun{Member: "other", Epoch: 1}); len(old) != instances/20 || m.store.HasInstances(old[0].ID) {
		t.Errorf("the %d former connections have not all lost their instances", len(old))
	}
	m.expectListsCommitted()
}

// BenchmarkRestart applies the loss of a member with 20,000 instances, and their return.
func BenchmarkRestart(b *testing.B) {
	log := newRestartLog(b, 20_000)
	for b.Loop() {
		b.StopTimer()
		m := newTestCluster(b, 1).members[0]
		m.allocatedBy(log.start)
		b.StartTimer()
		m.allocatedBy(log.loss)
		m.allocatedBy(log.again)
	}
}
