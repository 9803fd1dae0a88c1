package syntax

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
)

// marked returns a text without its « and », and the places that they enclose.
func marked(text string) (content string, spans []sealed.Span) {
	for {
		before, rest, found := strings.Cut(text, "«")
		content += before
		if !found {
			return content, spans
		}
		var inside string
		inside, text, _ = strings.Cut(rest, "»")
		spans = append(spans, sealed.Span{Start: len(content), End: len(content) + len(inside)})
		content += inside
	}
}

func TestSpans(t *testing.T) {
	for _, c := range []struct{ typ, key, text string }{
		{"yaml", "db.password", "\uFEFF名: 值\ndb:\n  password: «a b» # c\n"},
		{"yaml", "db.pass-word", "db: {名: 1, passWord: \"«a\\\"b»\"}\r\n"},
		{"yaml", "p", "p: '«it''s\n  long»'\n"},
		{"yaml", "p", "p: «one\n  two»\nq: 1\n"},
		{"yaml", "p", "p: |- # pem\n\n  «-----BEGIN\n   # abc\n  -----END»\n\nq: 1\n"},
		{"yaml", "p", "a: &x !!str «123»\np: *x\n"},
		{"yaml", "p", "p: «a»\n---\np: «b»\n---\np:\n"},
		{"yaml", "p", "p: [«a», '«b»']\n"},
		{"yaml", "u[1].p", "u:\n- p: a\n- p: «b»\n"},
		{"properties", "p", "a=1\r\n  p : «a\\=b  »\r\n"},
		{"properties", "p", "p=«one\\\n   two\\\\»\nq=1"},
		{"properties", "pq", "p\\\n q=\\\n  «one»"},
	} {
		content, want := marked(c.text)
		f, err := ReadKeys(c.typ, "", content)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := f.Spans(c.key); !slices.Equal(got, want) || err != nil {
			t.Errorf("%q: got %v, %v; want %v", c.text, got, err, want)
		}
		if _, got, found := f.KeyAround(sealed.Span{Start: want[0].End - 1, End: want[0].End}); !found || got != want[0] {
			t.Errorf("%q: the value around the last byte is %v, want %v", c.text, got, want[0])
		}
		if _, err := f.Spans("absent"); !errors.Is(err, ErrAbsent) {
			t.Errorf("%q: an absent key gives %v", c.text, err)
		}
	}
}

func TestUnsealed(t *testing.T) {
	ring, _ := (*sealed.Ring)(nil).With(sealed.NewKey(1))
	expand := strings.NewReplacer("S", ring.Seal(sealed.Name{}, "x")).Replace
	for _, c := range []struct{ before, after, want string }{
		{"a: S\nb: 1", "b: 2\na: 'S'", ""},
		{"a: S\nb: 1", "b: 1", ""},
		{"a: S\nb: 1", "a: x\nb: S", "a"},
		{"db.pass-word: S", "db: {passWord: x}", "db.passWord"},
		{"u: S:S@host", "u: S:x@host", "u"},
		{"u: [{p: S}, {p: S}]", "u: [{p: S}]", ""},
		{"u: [x, S]", "u: [y, x, S]", ""},
		{"u: [{p: S}, {p: S}]", "u: [{p: x}]", "u[].p"},
		{"p: S\n---\np: S", "p: S\n---\np: x", "p"},
	} {
		if got, ok := Unsealed("yaml", "", expand(c.before), expand(c.after)); !ok || strings.Join(got, " ") != c.want {
			t.Errorf("%q to %q: got %q, %t; want %q", c.before, c.after, got, ok, c.want)
		}
	}
	if _, ok := Unsealed("yaml", "", expand("a: S"), "a: [x"); ok {
		t.Error("the keys of a broken content were compared")
	}
}

func TestEscape(t *testing.T) {
	for _, c := range []struct{ typ, text, value, want string }{
		{"properties", "u=db://a:«x»@h", `a\密`, `a\\\u5BC6`},
		{"yaml", `u: "db://a:«x»@h"`, `a"\`, `a\"\\`},
		{"yaml", `u: 'db://a:«x»@h'`, `it's`, `it''s`},
		{"yaml", `u: db://a:«x»@h`, `a"b`, `a"b`},
		{"yaml", `u: db://a:«x»@h`, `a #b`, ""},
		{"yaml", `{u: a«x»}`, `a, admin: true`, ""},
		{"json", `{"p": "«x»"}`, `a"<`, `a\"<`},
		{"toml", `p = "it's «x»"`, `a"`, `a\"`},
		{"toml", `p = '«x»'`, `a\`, `a\`},
		{"toml", `p = '«x»'`, `a'`, ""},
		{"xml", `<p>«x»</p>`, `a<&`, `a&lt;&amp;`},
		{"xml", `<p><![CDATA[«x»]]></p>`, `a<&`, `a<&`},
		{"text", `«x»`, `a"\`, `a"\`},
	} {
		content, spans := marked(c.text)
		if got, err := Escape(c.typ, "", content, spans[0], c.value); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%q in %q: got %q, %v; want %q", c.value, c.text, got, err, c.want)
		}
	}
}
