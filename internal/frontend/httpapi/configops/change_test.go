package configops

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Ignoring one of these parameters would do more than the caller has asked for.
func TestMisplacedParametersChangeNothing(t *testing.T) {
	r := newRigInMemory(t)
	const k = "?namespace=dev&dataId=a"
	r.send(200, "PUT /config"+k, "old")
	const apply = `{"changes":[{"namespace":"dev","group":"DEFAULT_GROUP","dataId":"a","content":"new"}]}`
	r.send(400, "DELETE /config"+k+"&gray=beta", "")
	r.send(400, "POST /configs/apply?namespace=dev&prune=true", apply)
	r.send(400, "POST /configs/apply?namespace=dev", apply+`{"dryRun":true}`)
	r.send(400, "POST /configs/apply?namespace=dev", strings.Replace(apply, "new", "\xff", 1))
	r.send(400, "POST /configs/import?namespace=dev&policy=keep", r.send(200, "GET /configs/export?namespace=dev", ""))
	r.send(400, "GET /configs/export?namespace=*", "")
	r.send(200, "POST /configs/apply?namespace=dev", "\ufeff"+strings.Replace(apply, `"content"`, `"keepExisting":true,"content"`, 1))
	equal(t, "content", r.send(200, "GET /config"+k+"&raw=true", ""), "old")
}

func TestPruneKeepsToItsNamespaceAndGroup(t *testing.T) {
	r := newRigInMemory(t)
	for _, k := range []string{"dev&group=g&dataId=gone", "dev&group=h&dataId=kept", "prod&group=g&dataId=kept"} {
		r.send(200, "PUT /config?source=git&namespace="+k, "x")
	}
	r.send(200, "POST /configs/apply?namespace=dev", `{"source":"git","prune":true,"pruneGroup":"g","changes":[{"namespace":"dev","group":"g","dataId":"new","content":"x"}]}`)
	equal(t, "left", r.names("GET /configs?namespace=*"), []string{"dev/g/new", "dev/h/kept", "prod/g/kept"})
}

func TestOneOfTwoReleases(t *testing.T) {
	r := newRigInMemory(t)
	const k = "?namespace=dev&dataId=a"
	r.send(200, "PUT /config"+k, "normal\n")
	started := call[opsv1.ConfigOutcome](r, 200, "PUT /config/gray"+k+"&percent=10&dataKey=key&diff=true", "some\n")
	if !strings.HasSuffix(started.Diff, "-normal\n+some\n") {
		t.Errorf("the difference of a new release is %q", started.Diff)
	}
	r.send(200, "PUT /config/gray"+k+"&tag=blue", "blue\n")
	r.send(200, "PUT /config/gray"+k+"&percent=50", "") // only the rule changes
	promoted := call[opsv1.ConfigOutcome](r, 200, "POST /config/promote"+k+"&gray="+started.Gray, "")
	c := call[opsv1.Config](r, 200, "GET /config"+k, "")
	equal(t, "promoted", []any{promoted.Before, promoted.Diff, c.Content, c.DataKey, len(c.Releases)}, []any{int64(1), "", "some\n", "key", 1})
}

func TestQueueOfEventsIsBounded(t *testing.T) {
	q := &queue{ready: make(chan struct{}, 1)}
	for _, step := range []struct {
		sizes  []int // of the writes
		kept   int
		missed bool
	}{{[]int{maxQueued, 1}, 1, true}, {[]int{maxQueued - 1, 1}, 2, false}, {[]int{1}, 1, false}} {
		for _, size := range step.sizes {
			q.add(make([]catalog.Event, size))
		}
		if writes, missed := q.take(); len(writes) != step.kept || missed != step.missed {
			t.Errorf("writes of %v: %d are kept, and missed is %v", step.sizes, len(writes), missed)
		}
	}
}
