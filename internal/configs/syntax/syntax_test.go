package syntax

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs"
)

// In the contents, "secret" stands where a parser might quote it.
var cases = []struct {
	typ, content string
	want         string // position, and the beginning of the problem; empty if the content is valid
}{
	{"yaml", "\uFEFFa: 1\r\n---\r\na: ${b:c}\r\n", ""},
	{"yaml", "a: &默认 \"\\uD83D\\uDE00\"\nb: *默认\nsql: |\n  \tselect 1\nc: x\t# y\ntrue: 1\n'true': 2", ""},
	{"yaml", "url:\n  jdbc:mysql://db\nmail: a@b@c", ""},
	{"yaml", "db:\n  名:\tsecret", "warning 2:5 Spring cannot read a tab"},
	{"yaml", "a: !secret", "warning 1:4 ! begins a tag"},
	{"yaml", "- !SHARDING\n  a: 1", "warning 1:3 Spring cannot read a value with this tag"},
	{"yaml", "a: @secret@2024", "warning 1:4 Spring cannot read a value that begins with @"},
	{"yaml", "a: @secret@\na: 2", "2:1 duplicate key"},
	{"yaml", `a: "secret\'s"`, "warning 1:11 Spring cannot read \\'"},
	{"yaml", "on: 1\nyes: 2", "warning 2:1 Spring treats this key as a duplicate"},
	{"yaml", "1: a\n01: b", "warning 2:1 Spring treats this key as a duplicate"},
	{"yaml", "- pages:\n    404: secret", "warning 2:5 Spring cannot read this key"},
	{"yaml", "secret:30", "warning 1:1 this is read as a single string"},
	{"yaml", "server:\n  secret：8080", "warning 2:3 this is read as a single string"},
	{"yaml", "db:\n\u00a0\u00a0url: secret", "warning 2:1 a special space"},
	{"yaml", "db:\r\n\u3000url: secret", "warning 2:1 a special space"},
	{"yaml", "db:\n  url:\u00a0secret", "warning 2:3 a special space"},
	{"yaml", "a: 1\n名: 2\nb:\u3000secret", "3:3 a special space"},
	{"yaml", "a:\u00a0secret\nb: 1", "1:3 a special space"},
	{"yaml", "a: 0123\nb:\tsecret", "warning 2:3 Spring cannot read a tab"},
	{"yaml", "a: 1\n---\nb: 0123", "warning 3:4 Spring reads digits after a leading 0"},
	{"yaml", "a.b: secret\na:\n  b: 2", "warning 3:6 line 1 sets the same property"},
	{"yaml", "a:\n  - secret\n    - b", "warning 2:5 the next line"},
	{"yaml", "password: #secret", "warning 1:10 # begins a comment"},
	{"yaml", "db:\r\n  password: abc #secret\r\n", "warning 2:13 # after a space begins a comment"},
	{"yaml", "cache-password: #abc", "warning 1:16 # begins a comment"},
	{"yaml", "db.password: yes", "warning 1:14 Spring reads this as a boolean"},
	{"yaml", "enabled: yes\nuseToken: on\nport: 80 #http\npassword: a # b\ntoken: a  #b\npwd: ${P} #b\nsalt: a #密码", ""},
	{"yaml", "a:\n  - x - x\n  - y - z\n  - 10\u00a0km\nb: \u3000\u3000正文\nratio: 0.50\nmode: 0644\npassword: # none\nssl: off", ""},
	{"properties", "a=1\n \u00a0secret=2", "warning 2:2 a special space"},
	{"properties", "a=10\u00a0km\\\n\u3000b=1\n# \u3000a\u3000=", ""},
	{"properties", "a=1\n<<<<<<< secret\nb=2", "warning 2:1 this is a conflict marker"},
	{"properties", "a=\\u00\\\n  41\r# \\u", ""},
	{"yaml", "# only a comment", ""},
	{"yaml", "a: &a {x: 🙂}\nb:\n  <<: *a\n  x: 2\n1: a\n'1': b", ""},
	{"yaml", "secret: 1\nb: 2\nsecret: 3", "3:1 duplicate key; it is also in line 1"},
	{"yaml", "a: 1\n---\na:\n  b: 1\n c: secret", "5:2 did not find expected key"},
	{"yaml", "a:\n\tb: secret", "2:1 a tab indents"},
	{"yaml", "名: 🙂\r\nb:\r\n  \tc: secret", "3:3 a tab indents"},
	{"yaml", "名: `secret`", "1:4 a value begins with"},
	{"yaml", "# schema\r\n%YAML 1.2\r\n---\r\na: 1", ""},
	{"yaml", "名: secret: x", "1:10 mapping values"},
	{"yaml", "a: 1\nb: *secret", "2:4 an alias refers to an unknown"},
	{"yaml", "a: 1\nb: \"secret\nc: 2\n", "2:4 found unexpected end"},
	{"yaml", "a: 1\nb: s\x01", "2:5 control characters"},
	{"yaml", "a: &a [*a]", "1:8 an alias refers to a value"},
	{"json", "\uFEFF{\"a\": ${p:${q:1}}, // why\n \"u\": \"http://x/*\", /* é */ \"v\": @v@}", ""},
	{"json", "{\n \"名\": secret}", "2:7 a value is expected"},
	{"json", "[tsecret]", "1:3 a value is expected"},
	{"json", "[1,\n]", "2:1 a comma comes before"},
	{"json", "{\"secret\": 1", "1:13 the text ends"},
	{"toml", "a = ${port}\n[t]\nb = \"${x}\"", ""},
	{"toml", "a = 1\nb = secret", "2:5 unexpected"},
	{"toml", "secret = 1\nsecret = 2", "2:1 a key or table is defined twice"},
	{"xml", `<?xml version="1.1" encoding="GBK"?><!DOCTYPE a [<!ENTITY e "x">]><a b="${c}">&e;名</a>` + "\n", ""},
	{"xml", "<a>\n<secret></a>", "2:12 the end tag"},
	{"xml", "<a>x?a=1&secret=2</a>", "1:15 unknown entity"},
	{"xml", "<a/>\n<secret/>", "2:1 there is a second root"},
	{"xml", "\n secret", "2:2 there is text outside"},
	{"properties", "u=x?a=b\n# C:\\users\np=C:\\\\users\\\n  \\u4e2d\nalone", ""},
	{"properties", "a=1\r\np=C:\\usecret", `2:5 \u needs`},
	{"html", "<p>", ""},
}

func TestCheck(t *testing.T) {
	for _, c := range cases {
		got := ""
		err := Check(c.typ, "name", c.content)
		if e, ok := errors.AsType[*Error](err); ok {
			got = fmt.Sprintf("%d:%d %s", e.Line, e.Column, e.Reason)
		} else if w, ok := errors.AsType[*Warning](err); ok {
			got = fmt.Sprintf("warning %d:%d %s", w.Line, w.Column, w.Reason)
		}
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" || strings.Contains(got, "secret") {
			t.Errorf("%s %q: got %q, want %q", c.typ, c.content, got, c.want)
		}
	}
}

func TestEndingDecidesWithoutType(t *testing.T) {
	if Check("text", "app.yml", "a: b: c") == nil || Check("", "rules.JSON", "{") == nil {
		t.Error("the ending was ignored")
	}
	if err := Check("properties", "app.yml", "a: b: c"); err != nil {
		t.Errorf("the ending took precedence over the type: %v", err)
	}
}

func TestHostileContentIsRefused(t *testing.T) {
	bomb := "a0: &a0 [x, x]\n"
	for i := range 80 {
		bomb += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	deep := strings.Repeat("[", 40_000) + strings.Repeat("]", 40_000)
	for i, c := range [][2]string{
		{"yaml", bomb},
		{"yaml", deep},
		{"yaml", strings.Repeat("- ", 2000) + "x"},
		{"json", deep},
		{"toml", "a = " + deep},
		{"xml", strings.Repeat("<a>", 1<<20)},
	} {
		if _, ok := errors.AsType[*Error](Check(c[0], "", c[1])); !ok {
			t.Errorf("case %d (%s) was accepted", i, c[0])
		}
	}
}

// A check that is quadratic in the number of keys would take minutes.
func TestManyKeys(t *testing.T) {
	for typ, line := range map[string]string{"yaml": "k%d: 1\n", "toml": "k%d = 1\n"} {
		var text strings.Builder
		for i := range MaxItems - 1 {
			fmt.Fprintf(&text, line, i)
		}
		text.WriteString("k0: 1") // a duplicate in YAML, and no key in TOML
		if e, ok := errors.AsType[*Error](Check(typ, "", text.String())); !ok || e.Line != MaxItems {
			t.Errorf("%s: got %v, want an error in the last line", typ, e)
		}
	}
}

func TestLargeContentIsReportedAsUnchecked(t *testing.T) {
	for typ, item := range map[string]string{"yaml": "- :: [\n", "toml": "a.", "xml": strings.Repeat("=", 10)} {
		if err := Check(typ, "", strings.Repeat(item, MaxItems+1)); !errors.Is(err, configs.ErrUnchecked) {
			t.Errorf("%s: got %v", typ, err)
		}
	}
}

func FuzzCheck(f *testing.F) {
	for _, c := range cases {
		f.Add(c.content)
	}
	f.Fuzz(func(t *testing.T, content string) {
		for _, typ := range []string{"yaml", "json", "toml", "xml", "properties"} {
			e, ok := errors.AsType[*Error](Check(typ, "", content))
			if ok && (e.Line < 1 || e.Column < 1 || strings.Contains(e.Reason.Text+string(e.Reason.Code), "secret")) {
				t.Errorf("%q: %v", content, e)
			}
		}
	})
}
