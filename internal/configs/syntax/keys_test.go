package syntax

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const (
	asYAML       = "yaml"
	asProperties = "properties"
)

func mustRead(t *testing.T, typ, content string) *File {
	t.Helper()
	f, err := ReadKeys(typ, "", content)
	if err != nil {
		t.Fatalf("read %q: %v", content, err)
	}
	return f
}

func TestMisreadSourcesAreRefused(t *testing.T) {
	from := mustRead(t, asYAML, "password: !hush\nlamp:\n  on: 1\n")
	if got, err := from.Get("password"); err == nil {
		t.Errorf("a value that YAML takes for a tag is read as %q", got.Text)
	}
	if got, err := mustRead(t, asProperties, "a=1\n").Copy(from, "lamp.on"); err == nil {
		t.Errorf("a key that Spring renames is copied: %q", got.Content())
	}
}

func TestGetKey(t *testing.T) {
	for _, c := range []struct{ typ, content, key, want string }{
		{asYAML, "a:\n  b.c: 'it''s ${x}' # note", "a.b.c", "it's ${x}"},
		{asYAML, "max-size: 0123", "maxSize", "0123"},
		{asYAML, "a: ~", "a", ""},
		{asYAML, "a: |\n  x\n  y\n", "a", "x\ny\n"},
		{asYAML, "a: @v@\nb: p@ss@word", "b", "p@ss@word"},
		{asYAML, "a: &a {x: 1, y: 1}\nb: &b {y: 2}\nc: {<<: [*b, *a], x: 3}", "c.y", "2"},
		{asYAML, "a: &a {x: 1}\nc: {<<: *a, x: 3}", "c.x", "3"},
		{asYAML, "cors:\n  '[/**]': {age: 1}", "cors[/**].age", "1"},
		{asYAML, "v: &v '1'\na:\n- *v # note\n- b: no", "a", "- '1'\n- b: no"},
		{asYAML, "a: [{b: 1}]", "a[0].b", "1"},
		{asYAML, "a: []", "a", "[]"},
		{asProperties, `a\ b : \u4e2d\uD83D\uDE00\\n\t文 `, "a b", "中😀\\n\t文 "},
		{asProperties, "# c\\\na=x,\\\r\n  #y", "a", "x,#y"},
		{asProperties, "a[0]=x\nb=1\na[1]=y", "a", "a[0]=x\na[1]=y"},
	} {
		if got, err := mustRead(t, c.typ, c.content).Get(c.key); err != nil || got.Text != c.want {
			t.Errorf("%s of %q: got %q and %v, want %q", c.key, c.content, got.Text, err, c.want)
		}
	}
}

func TestUnreadableKeys(t *testing.T) {
	for _, c := range []struct{ typ, dataID, content, want string }{
		{"", "a.json", "{}", ErrNoKeys.Error()},
		{asProperties, "a.yaml", "a: 1", "the format is unclear"},
		{"text", "a.yml", "a: 1\na: 2", "invalid YAML at line 2"},
		{asYAML, "", "a: 1\nb: {{x}}", "line 2 has a mapping or a list in place of a key"},
		{asYAML, "", `a: "\uD83D\uDE00"`, "surrogate pair"},
		{asYAML, "", "<<: 1", "not a mapping"},
		{asProperties, "", `a=C:\users`, "invalid properties at line 1"},
		{asProperties, "", "a=\xd6\xd0", "UTF-8"},
	} {
		if _, err := ReadKeys(c.typ, c.dataID, c.content); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %v, want %q", c.content, err, c.want)
		}
	}
}

func TestSearchKey(t *testing.T) {
	f := mustRead(t, asYAML, "redis:\n  host-name: a\n  nodes:\n  - x\n  - y\nredisson: 1\n---\nredis.hostName: b\n")
	for name, want := range map[string]string{
		"redis.host_name": "[{redis.host-name 2} {redis.hostName 8}]",
		"redis":           "[{redis.host-name 2} {redis.nodes 3} {redis.hostName 8}]",
		"host-name":       "[]",
	} {
		if got := fmt.Sprint(f.Search(name)); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestCompareKeys(t *testing.T) {
	a := mustRead(t, asYAML, "pool: {max-size: '1', idle: 2}\npin: 0123\nsame: [{x: 1, z: 2}]\nlonger: [1, 2]\n'[A]': 1")
	b := mustRead(t, asProperties, "pool.maxSize=1\npin=0123\nsame[0].z=2\nsame[0].x=1\nlonger[0]=1\n[a]=1")
	want := Comparison{
		OnlyInSource: []string{"pool.idle", "[A]"}, OnlyInTarget: []string{"[a]"},
		OtherSpelling: []KeyPair{{Source: "pool.max-size", Target: "pool.maxSize"}},
		Different:     []KeyPair{{Source: "pin", Target: "pin"}, {Source: "longer", Target: "longer", SourceItems: 2, TargetItems: 1}},
	}
	if got := CompareKeys(a, b); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestSpellingsInComparisonAndCopy(t *testing.T) {
	for _, c := range []struct {
		source, target, key string
		want                Comparison
		refusal             string // of the copy; without one, the target stays as it is
	}{
		{"a.b: 1", "a: {b: 1}", "a.b", Comparison{}, ""},
		{"a.[b]: 1", "a:\n  '[b]': 1", "a[b]", Comparison{}, ""},
		{"m.tx-group: 1", "m.tx_group: 1", "m.tx-group", Comparison{OtherSpelling: []KeyPair{{Source: "m.tx-group", Target: "m.tx_group"}}}, "spelled differently"},
		{"m.tx-group: 1", "m.tx_group: 2", "m.tx_group", Comparison{OtherSpelling: []KeyPair{{Source: "m.tx-group", Target: "m.tx_group"}}}, "spelled differently"},
		{"myDb.k: 1", "my-db.k: 1", "myDb.k", Comparison{OtherParent: []KeyPair{{Source: "myDb.k", Target: "my-db.k"}}}, ""},
		{"sms_1_1: a\nsms_11: a", "sms_11: a", "sms_1_1", Comparison{OnlyInSource: []string{"sms_1_1"}}, "repeated"},
		{"a-b.k: 1\nab.k: 1", "ab.k: 1", "a-b.k", Comparison{OnlyInSource: []string{"a-b.k"}}, "repeated"},
		{"l: [{maxSize: 1}]", "l: [{max-size: 1}]", "l", Comparison{Different: []KeyPair{{"l", "l", 1, 1}}}, "does not change lists"},
		{"l: [{a: 1, b: [1, 2]}, 2]", "l: []", "l[1]", Comparison{Different: []KeyPair{{"l", "l", 2, 0}}}, "part of a list"},
	} {
		source, target := mustRead(t, asYAML, c.source), mustRead(t, asYAML, c.target)
		if got := CompareKeys(source, target); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%q and %q: got %+v, want %+v", c.source, c.target, got, c.want)
		}
		got, err := target.Copy(source, c.key)
		if c.refusal == "" && got != target || c.refusal != "" && !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("copy of %s from %q to %q: got the error %v, want %q", c.key, c.source, c.target, err, c.refusal)
		}
	}
}

func TestEditKey(t *testing.T) {
	for _, c := range []struct{ typ, content, key, value, want string }{
		{asYAML, "名字: 甲   # 注\n", "名字", "乙", "名字: 乙   # 注\n"},
		{asYAML, "a: 1", "a", "0123", `a: "0123"`},
		{asYAML, "a: 1.10", "a", "1.10", `a: "1.10"`},
		{asYAML, "a: b c", "a", "b c", "a: b c"},
		{asYAML, "a: 1", "a", "jdbc:mysql://db:3306/x?a=1&b=2", "a: jdbc:mysql://db:3306/x?a=1&b=2"},
		{asYAML, "a: 1", "a", `C:\temp`, `a: 'C:\temp'`},
		{asYAML, "a: 'x'", "a", "2", "a: '2'"},
		{asYAML, `a: "x\"" # "`, "a", "1\n2", `a: "1\n2" # "`},
		{asYAML, "a: # c\nb:", "a", "1", "a: 1 # c\nb:"},
		{asYAML, "a:\n  x\n", "a", "z", "a:\n  z\n"},
		{asYAML, "a: {😀: 1, b: 2}", "a.b", "x,y", `a: {😀: 1, b: "x,y"}`},
		{asYAML, "{a: , b: 2}", "a", "1", "{a: 1, b: 2}"},
		{asYAML, "a: &unused 1", "a", "2", "a: &unused 2"},
		{asYAML, "a: &x 1\nb: *x", "b", "2", "a: &x 1\nb: 2"},
		{asYAML, "a: @v@\nb: @w@", "a", "2", "a: 2\nb: @w@"},
		{asYAML, "a:\n    l:\n    - 1\n\n# z\nz: 1", "a.b.c", "1", "a:\n    l:\n    - 1\n    b:\n        c: 1\n\n# z\nz: 1"},
		{asYAML, "a: # c\nz: 1\n", "a.on", "1", "a: # c\n  \"on\": 1\nz: 1\n"},
		{asYAML, "level:\n  com.a: info", "level.com.a.b", "warn", "level:\n  com.a: info\n  com.a.b: warn\n"},
		{asYAML, "a:\n  b: 1\n---\nc: 1\n", "a.d", "1", "a:\n  b: 1\n  d: 1\n---\nc: 1\n"},
		{asYAML, "# sql\na: |\n  x", "b", "1", "b: 1\n# sql\na: |\n  x"},
		{asYAML, "# empty\n", "a.b", "1", "# empty\na:\n  b: 1\n"},
		{asYAML, "r:\n- id: a\n  uri: x # c\n- id: b\n  uri: x\n", "r[1].uri", "lb://orders", "r:\n- id: a\n  uri: x # c\n- id: b\n  uri: lb://orders\n"},
		{asYAML, "r:\n- f:\n  - Strip=1\n", "r[0].f[0]", "Strip=2", "r:\n- f:\n  - Strip=2\n"},
		{asYAML, "l: [a, 'b']", "l[0]", "x,y", `l: ["x,y", 'b']`},
		{asYAML, "l:\n-\n- b\n", "l[0]", "a", "l:\n- a\n- b\n"},
		{asProperties, "a = 1\n", "a", ` 中\`, `a = \ \u4E2D\\` + "\n"},
		{asProperties, "a 1", "a", "=x", `a \=x`},
		{asProperties, "a", "a", "1", "a=1"},
		{asProperties, "a[0].b=1", "a[0].b", "2", "a[0].b=2"},
		{asProperties, "a.b=1\n# z\nz=1", "a.c:d", "2", "a.b=1\na.c\\:d=2\n# z\nz=1"},
	} {
		for _, save := range []func(string) string{
			func(s string) string { return s },
			func(s string) string { return byteOrderMark + strings.ReplaceAll(s, "\n", "\r\n") },
		} {
			got, err := mustRead(t, c.typ, save(c.content)).Add(c.key, c.value)
			if err != nil {
				t.Errorf("%s in %q: %v", c.key, save(c.content), err)
			} else if got.Content() != save(c.want) {
				t.Errorf("%s in %q: got %q, want %q", c.key, save(c.content), got.Content(), save(c.want))
			}
		}
	}
}

func TestRefusedEdits(t *testing.T) {
	for _, c := range []struct{ typ, content, key, want string }{
		{asYAML, "max-size: hush", "maxSize", `"max-size" in line 1 is spelled differently`},
		{asYAML, "my-db:\n  a: hush", "myDb.b", `write "my-db.b"`},
		{asYAML, "a.b: hush\na: {b: hush}", "a.b", "in line 1 is repeated in line 2"},
		{asYAML, "a: hush\n---\na: hush", "a", "repeated in line 3"},
		{asYAML, "a: [hush]", "a", "is a list"},
		{asYAML, "a: [{b: [hush]}]", "a[0].b", "a list inside a list"},
		{asYAML, "a: [{b: []}, hush]", "a[0].b", `"a[0].b" in line 1 is a list`},
		{asYAML, "a:\n- x\n- b: |\n    hush", "a[1].b", `"a[1].b" in line 3 has a multi-line value`},
		{asYAML, "a:\n- &x hush\n- *x", "a[0]", `also changing the key "a[1]"`},
		{asYAML, "a:\n- b: hush", "a[0].c", "part of a list"},
		{asYAML, "a: [hush]", "a[1]", "part of a list"},
		{asYAML, "a: {b: hush}", "a", "is a mapping"},
		{asYAML, "a: {b: hush}", "a.c", "braces"},
		{asYAML, "a: hush", "a.b", "has a value"},
		{asYAML, "{a, b}", "a", "has no colon"},
		{asYAML, "a: !!str hush", "a", "tag"},
		{asYAML, "a: hush\n  hush", "a", "multi-line"},
		{asYAML, "a: 'hush\n  hush'", "a", "multi-line"},
		{asYAML, "a: |\n  hush", "a", "multi-line"},
		{asYAML, "a: &x hush\nb: *x", "a", `also changing the key "b"`},
		{asYAML, "a: &x\n  k: hush\nb:\n  <<: *x", "b.k", `also changing the key "a.k"`},
		{asYAML, "a: &x\n  k: hush\nb:\n  <<: *x", "a.new", `also changing the key "b.new"`},
		{asYAML, "404: hush", "404", "Spring renames"},
		{asYAML, "on:\n  a: hush", "on.b", "Spring renames"},
		{asYAML, "a: hush\t# c", "a", "tab"},
		{asYAML, "a: hush\rb: 1", "b", "line 1 has a line break"},
		{asYAML, "a: 1\n---\nspring.profiles: hush", "b", "line 3 limits a document"},
		{asYAML, "a: 1", "b..c", "not a valid key"},
		{asProperties, "a=hush\na=hush", "a", "repeated in line 2"},
		{asProperties, "a=hush\\\n hush", "a", "multi-line"},
		{asProperties, "a[]=hush", "a[]", "is a list"},
		{asProperties, "a=hush\\", "b", `also changing the key "a"`},
		{asProperties, "a=1\n#---\nspring.config.activate.on-profile=hush", "b", "line 3 limits a document"},
	} {
		_, err := mustRead(t, c.typ, c.content).Add(c.key, "new hush")
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s in %q: got %v, want %q and no value", c.key, c.content, err, c.want)
		}
	}
}

func TestCopyKey(t *testing.T) {
	targets := map[string]string{asYAML: "my-db:\n  a: 1\n", asProperties: "my-db.a=1\n"}
	for _, c := range []struct{ fromType, from, toType, added string }{
		{asYAML, "myDb: {k: 0123}", asYAML, "  k: 0123\n"},
		{asYAML, "v: &v '1' # c\nmy-db.k: *v", asYAML, "  k: '1'\n"},
		{asYAML, "my-db.k:", asYAML, "  k:\n"},
		{asYAML, "my-db.k: [no, '1']", asYAML, "  k: [no, '1']\n"},
		{asYAML, "my-db.k:\r\n- a: 010 # c\r\n  b:\r\n", asYAML, "  k:\n    - a: 010\n      b:\n"},
		{asYAML, "my-db.k: |\n    x\n    y\n", asYAML, "  k: |\n    x\n    y\n"},
		{asYAML, "my-db.k: '中'", asProperties, "my-db.k=\\u4E2D\n"},
		{asProperties, "my-db.k=no", asYAML, "  k: \"no\"\n"},
		{asProperties, "my-db.k[0]=中\r\nb=1\r\nmy-db.k[1]=x\\\r\n y", asProperties, "my-db.k[0]=中\nmy-db.k[1]=x\\\n y\n"},
	} {
		from := mustRead(t, c.fromType, c.from)
		got, err := mustRead(t, c.toType, targets[c.toType]).Copy(from, "my-db.k")
		if err != nil {
			t.Errorf("from %q: %v", c.from, err)
			continue
		}
		if want := targets[c.toType] + c.added; got.Content() != want {
			t.Errorf("from %q: got %q, want %q", c.from, got.Content(), want)
		}
		if again, err := got.Copy(from, "my-db.k"); again != got {
			t.Errorf("from %q: a second copy gave another file, or the error %v", c.from, err)
		}
	}
	if _, err := mustRead(t, asYAML, "a: 1").Copy(mustRead(t, asYAML, "a: 2"), "a"); !errors.Is(err, ErrPresent) {
		t.Errorf("a copy over another value: got %v, want %v", err, ErrPresent)
	}
}

// TestCopyKeepsTheTree has copies that Rollcall would read back correctly in other forms too, unlike Spring or a plain YAML library.
func TestCopyKeepsTheTree(t *testing.T) {
	const target = "props:\n  threads: 4\n"
	for _, c := range []struct{ from, key, added string }{
		{"d: &d {order: 1, id: x}\nl:\n- <<: *d\n  id: a\n", "l", "l:\n  - id: a\n    order: 1\n"},
		{"a: &a {x: 1}\nb: &b {<<: *a, z: 2}\nc: &c {z: 3}\nl: [{<<: [*c, *b]}]", "l", "l: [{z: 3, x: 1}]\n"},
		{"props:\n  sql.show: true\n", "props.sql.show", "  sql.show: true\n"},
		{"props:\n  sql: {log: 1}\n  sql.show: true\n", "props.sql.show", "  sql.show: true\n"},
		{"props:\n  sql.log: 1\n  sql: {show: true}\n", "props.sql.show", "  sql:\n    show: true\n"},
		{"a.b:\n  c:\n    d.e: [1]\n", "a.b.c.d.e", "a.b:\n  c:\n    d.e: [1]\n"},
		{"x: &x {worker.id: 1}\na:\n  b: {<<: *x}\n", "a.b.worker.id", "a:\n  b:\n    worker.id: 1\n"},
		{"cors:\n  '[/**]': {max.age: 1}\n", "cors[/**].max.age", "cors:\n  \"[/**]\":\n    max.age: 1\n"},
	} {
		got, err := mustRead(t, asYAML, target).Copy(mustRead(t, asYAML, c.from), c.key)
		if err != nil {
			t.Errorf("%s from %q: %v", c.key, c.from, err)
		} else if got.Content() != target+c.added {
			t.Errorf("%s from %q: got %q, want %q", c.key, c.from, got.Content(), target+c.added)
		}
	}
}

func TestCopyKeepsDottedAndNestedKeysApart(t *testing.T) {
	const nested, dotted = "sql:\n  log: 1\n", "sql.show: true\n"
	for _, c := range []struct{ target, key, want string }{
		{nested, "sql.show", nested + dotted},
		{dotted, "sql.log", dotted + nested},
	} {
		got, err := mustRead(t, asYAML, c.target).Copy(mustRead(t, asYAML, nested+dotted), c.key)
		if err != nil {
			t.Errorf("%s to %q: %v", c.key, c.target, err)
		} else if got.Content() != c.want {
			t.Errorf("%s to %q: got %q, want %q", c.key, c.target, got.Content(), c.want)
		}
	}
}
