package syntax

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
)

func TestEditsKeepTheSpellingOfSealedValues(t *testing.T) {
	ring, _ := (*sealed.Ring)(nil).With(sealed.NewKey(1))
	expand := strings.NewReplacer("S", ring.Seal(sealed.Name{}, `a\b`)).Replace
	read := func(typ, content string) *File {
		f, err := ReadKeys(typ, "", expand(content))
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	// want is the content, or a part of the error.
	check := func(got *File, err error, want string) {
		t.Helper()
		if err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		} else if err == nil && got.Content() != expand(want) {
			t.Errorf("got %q, want %q", got.Content(), want)
		}
	}
	for _, c := range []struct{ typ, content, value, want string }{
		{"yaml", "p: db://:S@old\n", "db://:S@new", "p: db://:S@new\n"},
		{"yaml", "p: 'db://:S@old'\n", "db://:S@it's", "p: 'db://:S@it''s'\n"},
		{"yaml", "p: \"db://:S@old\"\n", `db://:S@\`, "p: \"db://:S@\\\\\"\n"},
		{"yaml", "a: &a 'S'\np: *a\n", "S1", "a: &a 'S'\np: 'S1'\n"},
		{"yaml", "p: db://:S@old\n", "db://:S@new #1", "would not be read back"},
		{"yaml", "p: x\n", "S", "from another place"},
		{"yaml", "p: x\n", `"S"`, "from another place"},
		{"yaml", "a: 'S'\n", "S", "from another place"},
		{"properties", "p=db://:S@old\n", "db://:S@new", "p=db://:S@new\n"},
		{"properties", "p=x\n", "S", "from another place"},
	} {
		got, err := read(c.typ, c.content).Add("p", expand(c.value))
		check(got, err, c.want)
	}
	for _, c := range []struct{ fromType, from, typ, want string }{
		{"yaml", "p: 'S'\n", "yaml", "p: 'S'\n"},
		{"yaml", "p: S\n", "yaml", "p: S\n"},
		{"yaml", "p:\n- S\n- 'S'\n- \"S\"\n", "yaml", "p:\n  - S\n  - 'S'\n  - \"S\"\n"},
		{"properties", "p=S\n", "properties", "p=S\n"},
		{"yaml", "p: 'S'\n", "properties", "fits only its own format"},
		{"properties", "p=S\n", "yaml", "fits only its own format"},
		{"yaml", "p: |\n    S\n", "yaml", "fits only its own format"},
	} {
		got, err := read(c.typ, "").Copy(read(c.fromType, c.from), "p")
		check(got, err, c.want)
	}
}
