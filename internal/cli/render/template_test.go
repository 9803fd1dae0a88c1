package render

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

func TestMetaTakesArgumentsEverywhere(t *testing.T) {
	in := rollcall.NewInstance("10.0.0.7", 80)
	in.Metadata = map[string]string{"n": "7"}
	list, _ := selectInstances(snapshotOf(in), false, nil)
	for _, text := range []string{
		`{{range .}}{{.Meta "n" 1}}{{end}}`,
		`{{range $i := .}}{{1 | $i.Meta "n"}}{{end}}`,
		`{{(index . 0).Meta "none" "7"}}`,
		`{{with index . 0}}{{if lt (.Meta "n" 1) 5}}{{else}}{{.Meta "n" 0.5}}{{end}}{{end}}`,
		`{{define "a"}}{{.Meta "n" "-"}}{{end}}{{define "b"}}{{end}}{{template "a" index . 0}}{{template "b"}}`,
	} {
		var got strings.Builder
		parsed, err := parseTemplate("t", text)
		if err == nil {
			err = parsed.Execute(&got, list)
		}
		if got.String() != "7" || err != nil {
			t.Errorf("%s: got %q, %v, want 7", text, &got, err)
		}
	}
	parsed, err := parseTemplate("t", "{{range .}}\n{{.Meta}}{{end}}")
	if err == nil {
		err = parsed.Execute(new(strings.Builder), list)
	}
	if err == nil || !strings.Contains(err.Error(), "t:2:") {
		t.Errorf("without arguments: got %v, want an error in line 2", err)
	}
}

func TestEncodingsOfTemplates(t *testing.T) {
	for text, want := range map[string]string{
		"\xff\xfe{\x00{\x001\x00}\x00}\x00": "1",
		"\xef\xbb\xbf{{1}}\r\n":             "1\r\n",
		"# \xc4\xe3\xba\xc3\n{{1}}":         "# \xc4\xe3\xba\xc3\n1", // GBK
		"":                                  "is empty",
		"\xef\xbb\xbf\n":                    "is empty",
		"{\x00{\x001\x00}\x00}\x00":         "save it as UTF-8",
	} {
		path := filepath.Join(t.TempDir(), "t")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		parsed, err := loadTemplate("", []string{path})
		if err == nil {
			err = parsed.Execute(&got, nil)
		}
		if err == nil && got.String() != want || err != nil && !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%q: got %q, %v, want %q", text, &got, err, want)
		}
	}
}
