package sites

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
)

func TestValidate(t *testing.T) {
	for _, c := range []struct {
		cfg  Config
		want string
	}{
		{Config{}, ""},
		{Config{Name: "west", Follow: []string{"https://east:8848/", "http://127.0.0.2:1", "http://[::1]:1", "http://localhost:1"}}, ""},
		{Config{Name: "west", Follow: []string{"http://east:8848"}, PlainText: true}, ""},
		{Config{Name: "west", Follow: []string{"http://east:8848"}}, "--site-plain-text"},
		{Config{Follow: []string{"https://east"}}, "--site west"},
		{Config{Name: "a b"}, "not a valid name"},
		{Config{Name: "west", Follow: []string{"east:8848"}}, "not a URL"},
		{Config{Name: "west", Follow: []string{"https://user:secret@east"}}, "no user, password"},
		{Config{Name: "west", Fallback: []string{"https://east"}}, "set both or neither"},
		{Config{FollowExcept: []string{"group/name"}}, "NAMESPACE/GROUP/NAME"},
	} {
		err := c.cfg.Validate()
		if (err == nil) != (c.want == "") || err != nil && (!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%+v: got %v, want %q", c.cfg, err, c.want)
		}
	}
}

func TestAnswerMemory(t *testing.T) {
	const size = 1 << 20
	config := &catalog.Config{Versions: []*catalog.Version{{ID: 1, Content: strings.Repeat("\x01", size)}, {ID: 2, Content: "small"}}}
	config.Current = config.Versions[1]
	all := Answer{configs: []*catalog.Config{config}}
	if got := all.Memory(); got < 6*size {
		t.Errorf("an answer with %d escaped bytes reserves %d", 6*size, got)
	}
	recent := Answer{configs: all.configs, since: 1}
	if got := recent.Memory(); got > 1<<10 {
		t.Errorf("an answer with one small version reserves %d bytes", got)
	}
}

func TestPatterns(t *testing.T) {
	p, err := ParsePatterns([]string{"db-*.yaml", "prod/*/providers:com.example.*"})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[[3]string]bool{
		{"dev", "g", "db-west.yaml"}:                    true,
		{"dev", "g", "db-westxyaml"}:                    false,
		{"dev", "g", "mydb-west.yaml"}:                  false,
		{"prod", "g", "providers:com.example.Orders::"}: true,
		{"prod2", "g", "providers:com.example.Orders"}:  false,
	} {
		if got := p.Match(name[0], name[1], name[2]); got != want {
			t.Errorf("%v: got %v, want %v", name, got, want)
		}
	}
}

func TestClientExplainsAnswers(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/redirect":
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		case "/busy":
			http.Error(w, `{"error":"no\u001b leader"}`, http.StatusServiceUnavailable)
		case "/elsewhere":
			t.Error("the client has followed a redirect")
		default:
			http.NotFound(w, r)
		}
	}))
	defer server.Close()
	secure := httptest.NewTLSServer(http.NotFoundHandler())
	defer secure.Close()
	client, err := NewClient(Config{}, certs.NewSet(slog.New(slog.DiscardHandler)), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, c := range []struct {
		base, path, want string
		silent           bool
	}{
		{server.URL, "/redirect", "status 307", false},
		{server.URL, "/busy", "no  leader", true},
		{server.URL, "/old", "earlier release", false},
		{secure.URL, "/", "site-ca", false},
		{strings.Replace(server.URL, "http", "https", 1), "/", "does not use TLS", false},
	} {
		_, err := client.Post(t.Context(), c.base, c.path, nil, nil)
		if err == nil || !strings.Contains(err.Error(), c.want) || IsSilent(err) != c.silent {
			t.Errorf("%s%s: got %v (silent: %v), want %q", c.base, c.path, err, IsSilent(err), c.want)
		}
	}
}

func TestLongLineIsRefused(t *testing.T) {
	lines := NewLines(strings.NewReader(`"short"`+"\n\""+strings.Repeat("x", 5000)+`"`), 1000)
	var text string
	if err := lines.Next(&text); err != nil {
		t.Fatal(err)
	}
	if err := lines.Next(&text); err == nil || !strings.Contains(err.Error(), "more than 1000 bytes") {
		t.Errorf("got %v", err)
	}
}

func newTestState() *State {
	return NewState(Config{}, func() Settings { return Config{}.Settings("nacos") }, Domains{
		Configs: configs.NewState(configs.DefaultConfig()), Accounts: auth.NewDirectory(),
		Registry: registry.NewStore(registry.DefaultConfig(), naming.Sinks{}), AccountsCopied: func(string) {},
	})
}

const testCopy = `{"namespaces":[{"id":"prod"}],"accounts":{"users":[{"name":"ann"}],"roles":[{"role":"dev","username":"ann"}]}}
{"key":{"group":"g","dataId":"a"},"live":["","beta"],"versions":[{"number":4,"op":"updated","content":"1"},{"number":5,"op":"created","gray":{"addresses":"10.0.0.1"}}]}
`

// TestStagedCopySurvivesSnapshot stops a member between the parts of a copy.
func TestStagedCopySurvivesSnapshot(t *testing.T) {
	apply := func(s *State, cmd any, payload string) error {
		data, err := encode(cmd, []byte(payload))
		if err != nil {
			t.Fatal(err)
		}
		return s.Apply(data, 0, 0).Err
	}
	first, second := newTestState(), newTestState()
	if err := apply(first, &part{Upload: "u"}, testCopy[:50]); err != nil {
		t.Fatal(err)
	}
	var snapshot bytes.Buffer
	if err := first.Snapshot()(&snapshot); err != nil {
		t.Fatal(err)
	}
	install, err := second.Restore(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	install()
	commit := &change{Next: &record{Stamp: "1", Role: follower}, Upload: "u", Parts: 2}
	if err := errors.Join(apply(second, &part{Upload: "u", Index: 1}, testCopy[50:]), apply(second, commit, "")); err != nil {
		t.Fatal(err)
	}
	if list := second.domains.Configs.ChangesSince(0).Configs; len(list) != 1 || list[0].Current.Number != 4 || !second.domains.Accounts.HasUser("ann") {
		t.Errorf("the copy was not applied: %v", list)
	}
	if err := apply(second, &change{Next: &record{Stamp: "2"}}, ""); !errors.Is(err, errOvertaken) {
		t.Errorf("a change that rests on an earlier record: %v", err)
	}
	if err := apply(first, commit, ""); !errors.Is(err, errOvertaken) || first.Snapshot() != nil {
		t.Errorf("a copy with a missing part: %v", err)
	}
}

// FuzzCopy applies what a faulty primary could send. The result must be a state that can be saved and loaded.
func FuzzCopy(f *testing.F) {
	f.Add(testCopy)
	f.Add(`{} {"key":{},"mark":true} {"key":{"dataId":"b"},"versions":[{"op":"deleted","gray":{}}]}`)
	f.Fuzz(func(t *testing.T, payload string) {
		s := newTestState()
		data, _ := encode(&change{Next: &record{Stamp: "1"}, Limits: catalog.Limits{Versions: 1}}, []byte(payload))
		s.Apply(data, 0, 0)
		s.Apply([]byte(payload), 0, 0)
		_, _ = s.Restore(strings.NewReader(payload))
		if write := s.domains.Configs.Snapshot(); write != nil {
			var saved bytes.Buffer
			if err := write(&saved); err != nil {
				t.Fatal(err)
			}
			if _, err := newTestState().domains.Configs.Restore(&saved); err != nil {
				t.Fatal(err)
			}
		}
	})
}
