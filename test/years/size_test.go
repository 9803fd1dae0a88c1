package years

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"io"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// sizes has the largest sizes that were seen during a year, by name.
type sizes struct {
	// stored has the bytes of snapshots and files.
	stored map[string]int
	// reachable has the elements of all maps and slices in a field, and the objects of a type.
	reachable map[string]int
}

// The fingerprints of revoked credentials and their owners are meant to grow, so that no backup brings one back. Package auth
// keeps the last 10,000, which is more than ten years of this test revoke. The same holds for the last 100,000 deletions.
var (
	revokedList  = regexp.MustCompile(`"(revoked|formerOwners|deleted)":(\[[^]]*]|"[^"]*")`)
	revokedField = regexp.MustCompile(`^auth\.(Directory\.revoked|document\.Revoked|records\.FormerOwners)$|^catalog\.state\.deleted$`)
)

func newSizes() sizes { return sizes{stored: map[string]int{}, reachable: map[string]int{}} }

// measure adds the present sizes of all members, which must be at rest.
func (s sizes) measure(c *testCluster) {
	raise := func(largest map[string]int, name string, size int) { largest[name] = max(largest[name], size) }
	for _, d := range c.members[leader].table {
		snapshot := revokedList.ReplaceAll(c.written(d.FSM.Snapshot()), nil)
		raise(s.stored, "snapshot of "+cmp.Or(d.Section, "the registry"), len(snapshot))
	}
	saved, err := gzip.NewReader(bytes.NewReader(c.members[restarting].disk.data))
	c.must(err)
	judge, err := io.ReadAll(saved)
	c.must(err)
	raise(s.stored, "saved judge", len(judge))
	for _, m := range c.members {
		for name, n := range countReachable(m.components) {
			if !revokedField.MatchString(name) {
				raise(s.reachable, m.run.Member+": "+name, n)
			}
		}
	}
}

// expectNoGrowth compares the sizes with those of eight years before.
func (s sizes) expectNoGrowth(t *testing.T, before sizes) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(s.stored)) {
		t.Logf("%s: %d bytes in year two, %d in year ten", name, before.stored[name], s.stored[name])
		// Counters get one more digit. A leak adds a line in each of at least 24 steps.
		if allowed := before.stored[name] + 128; s.stored[name] > allowed {
			t.Errorf("the %s has grown from %d to %d bytes", name, before.stored[name], s.stored[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.reachable)) {
		// Random hashes move a few elements between shards. A leak adds at least one each year.
		if s.reachable[name] >= before.reachable[name]+8 {
			t.Errorf("%s has grown from %d to %d", name, before.reachable[name], s.reachable[name])
		}
	}
}

// countReachable counts what can be reached from the fields of a struct; see [sizes]. Unlike the size of the heap, the
// counts name what has grown, and caches of a fixed size do not blur them. Closures are not followed.
func countReachable(root any) map[string]int {
	c := counter{counts: map[string]int{}, seen: map[object]bool{}}
	c.walkFields(reflect.ValueOf(root))
	return c.counts
}

type counter struct {
	counts map[string]int
	seen   map[object]bool
}

type object struct {
	address uintptr
	typ     reflect.Type
}

// isNew reports whether a pointer or a map is seen for the first time.
func (c *counter) isNew(v reflect.Value) bool {
	o := object{v.Pointer(), v.Type()}
	if v.IsNil() || c.seen[o] {
		return false
	}
	c.seen[o] = true
	return true
}

// walk counts a value in the field with the given name.
func (c *counter) walk(v reflect.Value, field string) {
	switch v.Kind() {
	case reflect.Pointer:
		if c.isNew(v) {
			c.counts[v.Type().String()]++
			c.walk(v.Elem(), field)
		}
	case reflect.Interface:
		c.walk(v.Elem(), field)
	case reflect.Map:
		if c.isNew(v) {
			c.counts[field] += v.Len()
			for entries := v.MapRange(); entries.Next(); {
				c.walk(entries.Key(), field)
				c.walk(entries.Value(), field)
			}
		}
	case reflect.Slice:
		c.counts[field] += v.Len()
		c.walkElements(v, field)
	case reflect.Array:
		c.walkElements(v, field)
	case reflect.Struct:
		c.walkStruct(v, field)
	default: // it refers to nothing that can be counted
	}
}

func (c *counter) walkElements(v reflect.Value, field string) {
	if isFlat(v.Type().Elem()) {
		return
	}
	for i := range v.Len() {
		c.walk(v.Index(i), field)
	}
}

// walkStruct follows the structs of Rollcall and of containers, but not those of this test.
func (c *counter) walkStruct(v reflect.Value, field string) {
	switch t := v.Type(); {
	case t.PkgPath() == "sync/atomic" && strings.HasPrefix(t.Name(), "Pointer["):
		target := t.Field(0).Type.Elem().Elem() // the field is a [0]*T
		c.walk(reflect.NewAt(target, v.FieldByName("v").UnsafePointer()), field)
	case t.PkgPath() == "", strings.Contains(t.PkgPath(), "/internal/"), strings.HasPrefix(t.PkgPath(), "container/"):
		c.walkFields(v)
	}
}

func (c *counter) walkFields(v reflect.Value) {
	for i := range v.NumField() {
		c.walk(v.Field(i), v.Type().String()+"."+v.Type().Field(i).Name)
	}
}

// isFlat reports whether the values of a type refer to nothing that is counted.
func isFlat(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.UnsafePointer, reflect.Interface, reflect.Map, reflect.Slice:
		return false
	case reflect.Array:
		return isFlat(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			if !isFlat(t.Field(i).Type) {
				return false
			}
		}
		return true
	default:
		return true
	}
}

func TestCountReachable(t *testing.T) {
	byName := map[string][]int{"a": {1, 2}}
	v := &struct {
		byName, same map[string][]int
		hidden       atomic.Pointer[[]string]
	}{byName: byName, same: byName}
	v.hidden.Store(&[]string{"b", "c", "d", "e"})
	total := 0
	for _, n := range countReachable(struct{ v any }{v}) {
		total += n
	}
	// Two pointers, one entry of the map with two numbers, and four strings.
	if total != 9 {
		t.Errorf("counted %d, want 9", total)
	}
}
