package catalog

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func encode(t testing.TB, c Command) []byte {
	t.Helper()
	data, err := Encode(c)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func snapshot(t testing.TB, c *Catalog) string {
	t.Helper()
	var b bytes.Buffer
	if write := c.Snapshot(Whole); write != nil {
		if err := write(&b); err != nil {
			t.Fatal(err)
		}
	}
	return b.String()
}

func restored(t testing.TB, text string) *Catalog {
	t.Helper()
	c := New()
	if text != "" {
		install, err := c.Restore(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		install()
	}
	return c
}

// model is the catalog without history: the live versions of each key and release.
type model struct {
	live map[release]modelVersion
	last map[Key]int64
	base map[Key]string // the normal content when the gray release began
}

type release struct {
	key  Key
	gray string
}

type modelVersion struct {
	number  int64
	content string
}

func (m model) set(r release, content string) {
	if old, ok := m.live[r]; content == old.content || !ok && content == "" {
		return
	}
	m.last[r.key]++
	m.live[r] = (modelVersion{m.last[r.key], content})
	if content == "" {
		delete(m.live, r)
	}
}

// write returns the model after a write, or false if the write is refused. before supplies the
// versions for rollbacks.
func (m model) write(w *Write, before *Catalog) (model, bool) {
	next := model{maps.Clone(m.live), maps.Clone(m.last), maps.Clone(m.base)}
	for _, c := range w.Changes {
		r := release{c.Key.Canonical(), c.Gray.Name() + c.GrayName}
		normal := release{r.key, ""}
		current, exists := next.live[r]
		if c.IfVersion != nil && *c.IfVersion != current.number || c.IfMD5 != "" && exists && c.IfMD5 != Sum(current.content).String() {
			return m, false
		}
		switch c.Action {
		case Publish:
			if r.gray != "" && !exists {
				next.base[r.key] = next.live[normal].content
			}
			next.set(r, c.Content)
		case Delete:
			next.set(release{r.key, "tag_a"}, "")
			if r.gray == "" {
				next.set(normal, "")
			}
		case Promote:
			if !exists {
				return m, false
			}
			if replaced, ok := next.live[normal]; ok && replaced.content != current.content && replaced.number != c.Overwrite && !w.Legacy {
				config := before.Get(c.Key)
				baseIsPruned := config.NormalBefore(config.firstOfRelease(config.Live(r.gray))) == nil
				if baseIsPruned || replaced.content != next.base[r.key] {
					return m, false
				}
			}
			next.set(normal, current.content)
			next.set(r, "")
		case Rollback:
			v := before.Get(c.Key).Version(c.ToVersion)
			if v == nil || v.Op == Deleted {
				return m, false
			}
			next.set(normal, v.Content)
		}
	}
	return next, next.bytes() <= max(w.Limits.Bytes, m.bytes())
}

func (m model) bytes() (n int64) {
	for _, v := range m.live {
		n += int64(len(v.content))
	}
	return n
}

func randomWrite(r *rand.Rand, now int64) *Write {
	content := func() string { return strings.Repeat("é\r\n\x00\"", 1+r.IntN(4)) }
	w := &Write{At: now - r.Int64N(50), Author: Author{User: fmt.Sprint(r.IntN(3))}, Limits: Limits{Bytes: 60 + r.Int64N(100), Versions: 5 + r.IntN(20)}}
	w.Legacy = r.IntN(4) == 0
	for _, i := range r.Perm(6)[:1+r.IntN(3)] {
		c := Change{Key: Key{[]string{"", "dev"}[i%2], "G", fmt.Sprint(i / 2)}}
		switch r.IntN(12) {
		case 0:
			c.Action = Delete
		case 1:
			c.Action = Delete
			c.GrayName = "tag_a"
		case 2:
			c.Action = Promote
			c.GrayName = "tag_a"
			c.Overwrite = r.Int64N(now/30 + 1)
		case 3:
			c.Action = Rollback
			c.ToVersion = 1 + r.Int64N(now/30+1)
		case 4, 5:
			c.Content = content()
			c.Gray = &Rule{Tag: "a"}
		case 6:
			c.Content, c.IfMD5 = content(), Sum(content()).String()
		case 7:
			c.Content = content()
			c.IfVersion = new(r.Int64N(3))
		default:
			c.Content = content()
		}
		w.Changes = append(w.Changes, c)
	}
	return w
}

// TestModel applies random commands to a catalog, to a copy that gets them in parts and is often
// restored from its snapshot, and to a model.
func TestModel(t *testing.T) {
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 0))
		c := New()
		twin := New()
		m := model{map[release]modelVersion{}, map[Key]int64{}, map[Key]string{}}
		both := func(cmd Command) Applied {
			twin.Apply(encode(t, cmd))
			if r.IntN(20) == 0 {
				twin = restored(t, snapshot(t, twin))
			}
			return c.Apply(encode(t, cmd))
		}
		for step := range int64(300) {
			now := 100 + 10*step
			if r.IntN(25) == 0 {
				prune := &Prune{Before: now - r.Int64N(500), Versions: 5 + r.IntN(20), Bytes: 2000 + r.Int64N(30000), Legacy: r.IntN(4) == 0}
				needed := c.NeedsPruning(prune)
				usage := c.Usage()
				both(prune)
				if needed != (c.Usage() != usage) || c.NeedsPruning(prune) {
					t.Fatalf("seed %d: pruning was needed: %v; usage went from %+v to %+v", seed, needed, usage, c.Usage())
				}
				maps.DeleteFunc(m.last, func(k Key, _ int64) bool { return c.Get(k) == nil })
			}
			w := randomWrite(r, now)
			next, ok := m.write(w, c)
			planned, _ := c.Plan(w)
			var cmd Command = w
			if r.IntN(10) == 0 {
				commit := &Commit{Upload: "u"}
				for piece := range slices.Chunk(encode(t, w), 50) {
					both(&Part{Upload: "u", Index: commit.Parts, MaxStaged: 1 << 20, Data: piece})
					commit.Parts++
				}
				cmd = commit
			}
			applied := both(cmd)
			if ok != (applied.Err == nil) || !slices.EqualFunc(planned, applied.Outcomes, func(a, b Outcome) bool { return a.Op == b.Op }) {
				t.Fatalf("seed %d, step %d: %+v gave %+v; the model accepts it: %v; the plan was %+v", seed, step, w, applied, ok, planned)
			}
			if ok {
				m = next
			}
			if err := compare(c, m); err != nil {
				t.Fatalf("seed %d, step %d: %+v: %v", seed, step, w, err)
			}
		}
		if a, b := snapshot(t, c), snapshot(t, twin); a != b || c.Usage() != twin.Usage() {
			t.Fatalf("seed %d: the snapshots differ:\n%s\n%s", seed, a, b)
		}
	}
}

// compare checks the live versions against the model, and the indexes against the versions.
func compare(c *Catalog, m model) error {
	live := map[release]modelVersion{}
	counts := map[string]int{}
	var usage Usage
	all := c.List("", "")
	ids := map[int64]bool{}
	for _, config := range all {
		usage.replace(nil, config)
		for _, gray := range []string{"", "tag_a"} {
			if v := config.Live(gray); v != nil {
				live[release{config.Key, gray}] = modelVersion{v.Number, v.Content}
			}
		}
		if config.Current != nil {
			counts[config.Key.Namespace]++
		}
		for _, v := range config.Versions {
			ids[v.ID], ids[v.ConfigID] = true, true
			if c.ByID(v.ID) != config || c.ByID(v.ConfigID) != config {
				return fmt.Errorf("version %d of %s is not found by its IDs", v.Number, config.Key)
			}
		}
		if !slices.Contains(c.List(config.Key.Namespace, ""), config) {
			return fmt.Errorf("%s is indexed wrongly", config.Key)
		}
	}
	if len(c.byID) != len(ids) {
		return fmt.Errorf("%d IDs are indexed, and %d exist", len(c.byID), len(ids))
	}
	sorted := slices.IsSortedFunc(all, func(a, b *Config) int { return a.Key.Compare(b.Key) })
	if !maps.Equal(live, m.live) || !maps.Equal(counts, c.Counts()) || usage != c.Usage() || !sorted || len(all) != len(m.last) {
		return fmt.Errorf("live versions %v, want %v; counts %v, want %v; usage %+v, want %+v; sorted: %v", live, m.live, c.Counts(), counts, c.Usage(), usage, sorted)
	}
	return nil
}

func FuzzApply(f *testing.F) {
	r := rand.New(rand.NewPCG(1, 0))
	for range 8 {
		f.Add(encode(f, randomWrite(r, 100)))
	}
	f.Add(encode(f, &Part{Upload: "u", MaxStaged: 10, Data: []byte("x")}))
	f.Add(encode(f, &Prune{Before: 5, Bytes: 1}))
	f.Add(encode(f, &Erase{Key: named("0"), Versions: []int64{1}}))
	f.Add(encode(f, &Erase{}))
	f.Fuzz(func(t *testing.T, data []byte) {
		c := New()
		publish(t, c, Key{"", "G", "0"}, "1", 1)
		publish(t, c, Key{"", "G", "0"}, "2", 2)
		before := c.Usage()
		if applied := c.Apply(data); applied.Err != nil && c.Usage() != before {
			t.Errorf("a refused command had an effect: %v", applied.Err)
		}
		restored(t, snapshot(t, c))
	})
}

func FuzzRestore(f *testing.F) {
	c := New()
	r := rand.New(rand.NewPCG(1, 0))
	for range 8 {
		c.Apply(encode(f, randomWrite(r, 100)))
	}
	f.Add(snapshot(f, c))
	f.Fuzz(func(t *testing.T, text string) {
		c := New()
		if install, err := c.Restore(strings.NewReader(text)); err == nil {
			install()
			c.Apply(encode(t, &Prune{Before: 1 << 60, Bytes: 1}))
			c.List("public", "")
		}
	})
}
