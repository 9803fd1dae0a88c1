package settings

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

type hook struct {
	URL   string   `config:"url" help:"Address."`
	Kinds []string `config:"kinds" help:"Kinds."`
	Loud  bool     `config:"loud" help:"Volume."`
}

type withHooks struct {
	Hooks []hook `config:"notify.hooks" value:"hook" help:"Hooks."`
}

func TestRecords(t *testing.T) {
	for _, tt := range []struct {
		name, file string
		want       []hook
		fault      string
	}{
		{
			name: "two records", file: "notify:\n  hooks:\n    - url: SECRET\n      kinds: [a, b]\n    - {url: y, loud: on}\n",
			want: []hook{{URL: "SECRET", Kinds: []string{"a", "b"}}, {URL: "y", Loud: true}},
		},
		{name: "no records", file: "notify.hooks: []\n", want: []hook{}},
		{name: "unknown key", file: "notify.hooks:\n- uri: SECRET\n", fault: `:2: notify.hooks: "uri" is not a key of a hook; the keys are url, kinds, loud`},
		{name: "wrong value", file: "notify.hooks:\n- url: [SECRET, x]\n", fault: "url takes one value"},
		{name: "plain values", file: "notify.hooks: [SECRET]\n", fault: "must be a list in which each hook begins with a dash"},
		{name: "no dash", file: "notify.hooks:\n  url: SECRET\n", fault: "must be a list in which each hook begins with a dash"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			schema, err := New(withHooks{})
			if err != nil {
				t.Fatal(err)
			}
			path := filepath.Join(t.TempDir(), "settings.yaml")
			if err := os.WriteFile(path, []byte(tt.file), 0o600); err != nil {
				t.Fatal(err)
			}
			loaded, err := schema.Load(Sources{File: path, Environ: []string{"ROLLCALL_NOTIFY_HOOKS=x"}})
			if tt.fault != "" {
				if err == nil || !strings.Contains(err.Error(), tt.fault) || strings.Contains(err.Error(), "SECRET") {
					t.Fatalf("got %v, want %q without the value", err, tt.fault)
				}
				return
			}
			if err != nil || !reflect.DeepEqual(loaded.Config.Hooks, tt.want) {
				t.Fatalf("got %+v and %v, want %+v", loaded.Config.Hooks, err, tt.want)
			}
			if shown := schema.Effective(&loaded)[0].Value; strings.Contains(shown, "SECRET") {
				t.Errorf("the effective value %q shows a record", shown)
			}
		})
	}
}

type withFormats struct {
	Hooks []struct {
		Format string `config:"format" enum:"slack,wecom" help:"Format."`
	} `config:"hooks" value:"hook" help:"Hooks."`
}

func (c withFormats) Validate() error {
	var faults []error
	for _, h := range c.Hooks {
		if h.Format != "slack" && h.Format != "wecom" {
			faults = append(faults, errors.New("hooks: wrong format "+h.Format))
		}
	}
	return errors.Join(faults...)
}

func TestAWrongWordInARecordIsOneFault(t *testing.T) {
	schema, err := New(withFormats{})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "settings.yaml")
	if err := os.WriteFile(path, []byte("hooks:\n- format: Slack\n- format: teams\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const want = "hooks: wrong format teams"
	if _, err := schema.Load(Sources{File: path}); err == nil || err.Error() != want {
		t.Errorf("got %v, want %q", err, want)
	}
}
