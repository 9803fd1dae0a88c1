package judge

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func heapSize() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// The shape is that of the memory figure in docs/performance.md: services with 10 plain HTTP instances each.
func TestMemoryPerInstance(t *testing.T) {
	const instances, limit = 100_000, 180
	changes := make([]Change, instances)
	for i := range changes {
		changes[i] = Change{Kind: registry.InstanceRegistered, At: day, Service: serviceNamed(fmt.Sprint("service-", i/10)), Instance: &registry.Instance{
			IP: fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255), Port: 80, Cluster: registry.DefaultCluster, Healthy: true, Enabled: true, Weight: 1,
		}}
	}
	before := heapSize()
	j := New()
	for i := range changes {
		j.Apply(&changes[i])
	}
	size := (heapSize() - before) / instances
	t.Logf("%d bytes for each instance", size)
	if size > limit {
		t.Errorf("got %d bytes for each instance, want at most %d", size, limit)
	}
	runtime.KeepAlive(j)
	runtime.KeepAlive(changes)
}
