package syntax

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// model is a generated file with the values that it is meant to have.
type model struct {
	random  *rand.Rand
	text    strings.Builder
	values  map[string]string
	parents []string // with a final dot, or empty
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func (m *model) generate(typ, parent, margin string) {
	m.parents = append(m.parents, parent)
	for i := range 1 + m.random.IntN(3) {
		key := fmt.Sprintf(pick(m.random, "k%d", "max-size%d", "键%d", "a%d.b"), i)
		note := fmt.Sprintf("# 注%d", m.text.Len())
		m.text.WriteString(pick(m.random, "", "", "\n", note+"\n", margin+note+"\n"))
		end := pick(m.random, "\n", "  \n", " "+note+"\n")
		switch {
		case len(margin) < 6 && m.random.IntN(3) == 0:
			if typ == asYAML {
				m.text.WriteString(margin + key + ":" + end)
			}
			m.generate(typ, parent+key+".", margin+pick(m.random, "  ", "    "))
		case m.random.IntN(5) == 0:
			m.generateList(typ, parent, key, margin)
		case typ == asYAML:
			v := pick(m.random, [][2]string{{"1", "1"}, {"中 文", "中 文"}, {"'a''#'", "a'#"}, {`"\"\t"`, "\"\t"}, {"", ""}, {"&x z", "z"}}...)
			m.text.WriteString(margin + key + ": " + v[0] + end)
			m.values[parent+key] = v[1]
		default:
			v := pick(m.random, [][2]string{{"1", "1"}, {`中\u6587 `, "中文 "}, {`a\\`, `a\`}, {"", ""}}...)
			m.text.WriteString(margin + parent + key + pick(m.random, "=", " = ", ": ", " ") + v[0] + "\n")
			m.values[parent+key] = v[1]
		}
	}
}

// generateList writes a list of single values, or of mappings that have a further list.
func (m *model) generateList(typ, parent, key, margin string) {
	items := []string{"[0]", "[1]"}
	dash := "\n" + margin + pick(m.random, "", "  ")
	written := pick(m.random, " [v, 'v']", dash+"- v"+dash+`- "v"`)
	if m.random.IntN(2) == 0 {
		items = []string{"[0].id", "[0].f[0]", "[1].id"}
		written = pick(m.random, " [{id: v, f: [v]}, {id: v}]", dash+"- id: v"+dash+"  f:"+dash+"  - v"+dash+"- {id: v}")
	}
	if typ == asYAML {
		m.text.WriteString(margin + key + ":" + written + "\n")
	}
	for _, item := range items {
		m.values[parent+key+item] = "v"
		if typ == asProperties {
			m.text.WriteString(parent + key + item + "=v\n")
		}
	}
}

// TestRandomEdits compares edited files with a model. None of its edits may be refused.
func TestRandomEdits(t *testing.T) {
	notes := regexp.MustCompile(`# 注\d+`)
	pieces := strings.Split("0123|1.10|no|a: b #c|\\|中文|'|\"| |\n|\t|=|:|${a}|😀|\u2028|\x01|*|&|-|[|,|7|x|@a@|~|", "|")
	for seed := range uint64(400) {
		m := &model{random: rand.New(rand.NewPCG(seed, 0)), values: map[string]string{}}
		typ := pick(m.random, asYAML, asYAML, asProperties)
		m.generate(typ, "", "")
		text := pick(m.random, "", byteOrderMark) + strings.TrimSuffix(m.text.String(), pick(m.random, "", "\n"))
		f := mustRead(t, typ, strings.ReplaceAll(text, "\n", pick(m.random, "\n", "\r\n")))
		for i := range 6 {
			absent := fmt.Sprint(pick(m.random, m.parents...), pick(m.random, "new", "new.deep", "40"), i)
			name := pick(m.random, absent, pick(m.random, slices.Sorted(maps.Keys(m.values))...))
			m.values[name] = pick(m.random, pieces...) + pick(m.random, "", pick(m.random, pieces...))
			after, err := f.Add(name, m.values[name])
			if err != nil {
				t.Fatalf("seed %d: %s=%q in %q: %v", seed, name, m.values[name], f.Content(), err)
			}
			checkEdit(t, f, after.Content(), name, m.values[name])
			f = mustRead(t, typ, after.Content())
			if !maps.Equal(valuesOf(f), m.values) || !slices.Equal(notes.FindAllString(f.text, -1), notes.FindAllString(text, -1)) {
				t.Fatalf("seed %d: got %q, want the values %q and the comments of %q", seed, f.Content(), m.values, text)
			}
		}
		for len(f.Keys()) > 1 {
			name := pick(m.random, f.Keys()...).Name
			after, err := deleteUnused(f, name)
			if err != nil {
				t.Fatalf("seed %d: delete %s in %q: %v", seed, name, f.Content(), err)
			}
			checkDeletion(t, f, after.Content(), name)
			f = mustRead(t, typ, after.Content())
			maps.DeleteFunc(m.values, func(key, _ string) bool { return key == name || strings.HasPrefix(key, name+"[") })
			if !maps.Equal(valuesOf(f), m.values) {
				t.Fatalf("seed %d: without %s: got %q, want the values %q", seed, name, f.Content(), m.values)
			}
		}
	}
}

func valuesOf(f *File) map[string]string {
	values := map[string]string{}
	for _, e := range f.entries {
		values[e.name] = e.value
	}
	return values
}

// otherValues returns the names and values of a file in their order, except those at or below a name.
func otherValues(f *File, name string) (values []string) {
	id := KeyID(name)
	for _, e := range f.entries {
		if e.id != id && !(isBelow(e.id, id) && keyOf(e.id) == id) {
			values = append(values, fmt.Sprintf("%q=%q %t in document %d", e.name, e.value, e.rewritten, e.document))
		}
	}
	return values
}

// checkDeletion checks that content is before without some lines, and lacks exactly one key.
func checkDeletion(t *testing.T, before *File, content, name string) {
	t.Helper()
	after := mustRead(t, before.typ, content)
	rest := slices.Collect(strings.Lines(after.text))
	for line := range strings.Lines(before.text) {
		if len(rest) > 0 && rest[0] == line {
			rest = rest[1:]
		}
	}
	want := otherValues(before, name)
	if len(rest) > 0 || before.mark != after.mark || len(after.entries) != len(want) || !slices.Equal(otherValues(after, name), want) {
		t.Fatalf("deleting %q turns %q into %q", name, before.Content(), content)
	}
}

// checkEdit checks that a key has its value in content, and that all else is as in before.
func checkEdit(t *testing.T, before *File, content, name, value string) {
	t.Helper()
	fail := func(what string) {
		t.Helper()
		t.Fatalf("%q=%q turns %q into %q: %s", name, value, before.Content(), content, what)
	}
	after := mustRead(t, before.typ, content)
	if got, err := after.Get(name); err != nil || got.Text != value || got.Rewritten {
		fail("the key has another value")
	}
	c := CompareKeys(before, after)
	keys := slices.Concat(c.OnlyInSource, c.OnlyInTarget)
	for _, pair := range slices.Concat(c.Different, c.OtherSpelling, c.OtherParent) {
		keys = append(keys, pair.Target)
	}
	for _, key := range keys {
		if id := KeyID(key); id != KeyID(name) && !isBelow(KeyID(name), id) { // its list, or its formerly empty parent
			fail(key + " has changed")
		}
	}
	if InList(name) && !slices.Equal(otherValues(before, name), otherValues(after, name)) {
		fail("another value has changed")
	}
	old, now := differingLines(before.text, after.text)
	_, entries, err := before.find(name)
	switch {
	case before.mark != after.mark:
		fail("the byte-order mark has changed")
	case err != nil && len(old) > 0, err == nil && (len(old) > 1 || len(now) != len(old)):
		fail("other lines have changed")
	case err == nil && len(old) == 1:
		for _, n := range []*yaml.Node{entries[0].yaml.key, entries[0].yaml.node} {
			if n != nil && strings.HasSuffix(old[0], n.LineComment) && !strings.HasSuffix(now[0], n.LineComment) {
				fail("the comment has changed")
			}
		}
	}
}

// differingLines returns the lines of two texts between their common beginning and their common end.
func differingLines(first, second string) (a, b []string) {
	split := func(text string) (lines []string) {
		for line := range strings.Lines(text) {
			lines = append(lines, strings.TrimRight(line, "\r\n"))
		}
		return lines
	}
	a, b = split(first), split(second)
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return a, b
}

func FuzzEditKey(f *testing.F) {
	f.Add(true, "\uFEFFa: &x # 注\r\n  b: '1' # c\r\nc: {d: , e: *x}", "a.f", "0123")
	f.Add(true, "a:\n- b: |\n    x\nc:\n  <<: {d: @v@}\n---\n? e\n: \"x\"\nf:", "f.g[h]", "a: b #c")
	f.Add(false, "# c\na.b = \\u4e2d\\\n  x\nc[0]:1\n#---\nd", "a.c", " \\中")
	f.Add(true, "r:\n# c\n- id: &i a # c\n  f: [x, {y: *i}]\n-\nm:\n  # c\n  n:\n    o: |+\n      x\n\nz: ${m}", "r[0].f[0]", "a,b")
	f.Add(false, "l[0]=a\n! c\nm=1\nl[1].n=b\\\n#c\nz=${m:1}", "l[1].n", "2")
	f.Fuzz(func(t *testing.T, isYAML bool, content, name, value string) {
		typ := asProperties
		if isYAML {
			typ = asYAML
		}
		before, err := ReadKeys(typ, "", content)
		if err != nil {
			return
		}
		keys := append([]Key{{Name: name}}, before.Keys()...)
		for _, e := range before.entries[:min(len(before.entries), 8)] {
			if after, err := before.Set(e.name, value); err == nil {
				checkEdit(t, before, after.Content(), e.name, value)
			}
		}
		for _, key := range keys[:min(len(keys), 8)] {
			if after, err := before.Delete(key.Name); err == nil {
				checkDeletion(t, before, after.Content(), key.Name)
			}
			if after, err := before.Add(key.Name, value); err == nil {
				checkEdit(t, before, after.Content(), key.Name, value)
			}
			if copied, err := mustRead(t, typ, "# empty\n").Copy(before, key.Name); err == nil {
				c := CompareKeys(before, copied)
				if len(otherValues(copied, key.Name)) > 0 || len(c.OnlyInTarget)+len(c.Different)+len(c.OtherSpelling) > 0 {
					t.Fatalf("the copy of %q from %q is %q", key.Name, content, copied.Content())
				}
			}
		}
	})
}
