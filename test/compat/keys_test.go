//go:build unix

package compat

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/keyedit"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
)

// TestKeyEditsAgreeWithJava checks that Spring Boot reads a value as it was given, in each style of YAML.
func TestKeyEditsAgreeWithJava(t *testing.T) {
	var all []sample
	var want []string
	for _, content := range []string{"a:\n  b: x # note\nz: 1", "a: {b: x}\nz: 1", "a.b: 'x'\nz: 1", "\uFEFFa:\r\nz: 1"} {
		file, err := syntax.ReadKeys("yaml", "", content)
		if err != nil {
			t.Fatal(err)
		}
		for _, value := range append([]string{"0123", "1.10", "no", `C:\temp`, "jdbc:mysql://db/shop?a=1&b=2", "a\nb", "", "0.5"}, passwords...) {
			edited, err := file.Add("a.b", value)
			if err != nil {
				t.Fatalf("%q in %q: %v", value, content, err)
			}
			all = append(all, sample{"yaml", edited.Content()})
			want = append(want, "{a.b="+value+", z=1}")
		}
	}
	for i, got := range readWithJava(t, all) {
		if got.properties != want[i] {
			t.Errorf("%q: got %+v, want %s", all[i].content, got, want[i])
		}
	}
}

// TestCopiesAndDeletionsAgreeWithJava has edits whose mistakes Rollcall's own reader would not see.
func TestCopiesAndDeletionsAgreeWithJava(t *testing.T) {
	source := keyedit.Content{Type: "yaml", Text: "d: &d\n  order: 1\nroutes:\n  - <<: *d\n    id: orders\nprops:\n  sql.show: true\n"}
	cases := []struct {
		content string
		edit    keyedit.Edit
		want    string
	}{
		{"z: 1\n", keyedit.Edit{Op: keyedit.Copy, Key: "routes"}, "{z=1, routes[0].id=orders, routes[0].order=1}"},
		{"props:\n  n: 4\n", keyedit.Edit{Op: keyedit.Copy, Key: "props.sql.show"}, "{props.n=4, props.sql.show=true}"},
		{"cache:\n  redis:\n    ttl: 1\nz: 1\n", keyedit.Edit{Op: keyedit.Delete, Key: "cache.redis.ttl"}, "{z=1}"},
		{"l:\n- a\n- b\nz: 1\n", keyedit.Edit{Op: keyedit.Delete, Key: "l"}, "{z=1}"},
		{"l:\n- {uri: a}\n- uri: b\n", keyedit.Edit{Op: keyedit.Set, Key: "l[0].uri", Value: "lb://a,b"}, "{l[0].uri=lb://a,b, l[1].uri=b}"},
	}
	var all []sample
	for _, c := range cases {
		batch := keyedit.Batch{Edits: []keyedit.Edit{c.edit}, Source: source}
		result, err := batch.Apply(t.Context(), keyedit.Content{Type: "yaml", Text: c.content})
		if err != nil {
			t.Fatalf("%v in %q: %v", c.edit, c.content, err)
		}
		all = append(all, sample{"yaml", result.File.Content()})
	}
	for i, got := range readWithJava(t, all) {
		if got.properties != cases[i].want {
			t.Errorf("%q: got %+v, want %s", all[i].content, got, cases[i].want)
		}
	}
}
