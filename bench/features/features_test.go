package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli"
)

// untimed has the commands and routes that no table has, by the reason.
var untimed = map[string][]string{
	"runs until it is stopped":     {"watch", "config watch", "mirror all", "mirror configs"},
	"needs a mirror that runs":     {"mirror status", "mirror resolve", "mirror finish"},
	"is a benchmark itself":        {"bench", "bench compare", "bench workloads"},
	"calls only another system":    {"notify test", "POST notify/test", "GET oidc/start", "GET oidc/callback", "POST oidc/device", "POST oidc/token"},
	"is timed through its command": {"GET backup", "GET export", "POST restore"},
	"needs a cluster": {
		"members drain", "members remove", "members recover", "settings apply",
		"POST members/{id}/drain", "DELETE members/{id}", "POST settings/apply",
	},
	"needs a second site, as in make bench-sites": {
		"sites follow", "sites forget", "sites promote",
		"POST sites/follow", "DELETE sites/followers/{name}", "POST sites/promote", "POST sites/changes", "POST sites/instances",
	},
	"is a timed route with the name in its path": {"DELETE tokens/{name}", "DELETE users/{name}", "PUT users/{name}/password", "DELETE users/{name}/sessions"},
	"cannot be repeated":                         {"problems resolve", "POST problems/resolve"},
}

// TestEveryFeatureIsTimed also checks that the program knows each line, because the benchmark would only skip it.
func TestEveryFeatureIsTimed(t *testing.T) {
	root, err := cli.Commands()
	if err != nil {
		t.Fatal(err)
	}
	nameOf := func(cmd *cobra.Command) string { return strings.TrimPrefix(cmd.CommandPath(), "rollcall ") }
	api := routesOf(opsv1.OpenAPI())
	all := slices.Clone(api)
	for commands := root.Commands(); len(commands) > 0; commands = slices.Concat(commands[1:], commands[0].Commands()) {
		name := nameOf(commands[0])
		if commands[0].Runnable() && name != "help" && !strings.HasPrefix(name, "completion") {
			all = append(all, name)
		}
	}

	timed := map[string]bool{}
	for _, st := range slices.Concat(parse(strings.Join([]string{features, applicationPage, pages, afterOutage, wholeStore}, "\n"))...) {
		if st.reason != "" && reasons[st.reason] == "" {
			t.Errorf("%s: there is no reason %q", st.line, st.reason)
		}
		name := api.find(st.line)
		if _, _, ok := route(st.line); !ok && !strings.HasPrefix(st.line, "as ") {
			args, err := arguments(st.line)
			if err != nil {
				t.Fatalf("%s: %v", st.line, err)
			}
			cmd, rest, err := root.Find(args)
			if err == nil {
				err = cmd.ParseFlags(rest)
			}
			if err != nil {
				t.Errorf("%s: %v", st.line, err)
			}
			name = nameOf(cmd)
		} else if ok && name == "" {
			t.Errorf("%s: there is no such route", st.line)
		}
		timed[name] = timed[name] || st.timed
	}

	for reason, names := range untimed {
		for _, name := range names {
			if timed[name] || !slices.Contains(all, name) {
				t.Errorf("%s is timed or does not exist; remove it from %q", name, reason)
			}
			timed[name] = true
		}
	}
	for _, name := range all {
		if !timed[name] {
			t.Errorf("%s is not timed; add a line to features.txt", name)
		}
	}
}

func TestVerdict(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name         string
		usual, large cost
		mayScan      bool
		want         string // a part of the verdict; empty for none
	}{
		{"twice for the same answer", cost{5 * ms, 0, 100}, cost{10 * ms, 0, 100}, false, ""},
		{"more for the same answer", cost{5 * ms, 0, 100}, cost{11 * ms, 0, 100}, false, "server needs more than 2 times"},
		{"longer numbers", cost{5 * ms, 0, 100}, cost{50 * ms, 0, 150}, false, "same answer"},
		{"no answer", cost{5 * ms, 0, 0}, cost{50 * ms, 0, 0}, false, "same answer"},
		{"at the floor", cost{ms / 10, 0, 100}, cost{floor, 0, 100}, false, ""},
		{"from nothing to above the floor", cost{0, 0, 100}, cost{floor + 1, 0, 100}, false, "same answer"},
		{"twice as fast as the input", cost{5 * ms, 20 * ms, 100}, cost{100 * ms, 400 * ms, 1000}, false, ""},
		{"faster than that", cost{5 * ms, 0, 100}, cost{101 * ms, 0, 1000}, false, "server needs more than 20 times"},
		{"a known scan", cost{5 * ms, 0, 100}, cost{60 * ms, 0, 100}, true, ""},
		{"a scan that is not linear", cost{5 * ms, 0, 100}, cost{500 * ms, 0, 100}, true, "more than 20 times"},
		{"a command does not hide the server", cost{ms, 30 * ms, 100}, cost{10 * ms, 30 * ms, 100}, false, "server needs"},
		{"the server does not hide a command", cost{90 * ms, 10 * ms, 100}, cost{90 * ms, 30 * ms, 100}, false, "command needs"},
	} {
		got := verdict(c.usual, c.large, c.mayScan)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestParse(t *testing.T) {
	got := parse("# comment\n\n+ users add a\n  PUT config?dataId=a < a: 1 ! writes\n  as a\nstatus")
	want := []group{
		{{line: "users add a"}, {line: "PUT config?dataId=a", input: "a: 1", reason: "writes", timed: true}, {line: "as a"}},
		{{line: "status", timed: true}},
	}
	if !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSampled(t *testing.T) {
	const slow = 2 * longestGroup
	for _, c := range []struct {
		name                 string
		attempt, repetitions int
		used, elapsed        time.Duration
		want                 bool
	}{
		{"nothing has run", 1, 0, 0, slow, false},
		{"a slow group", 1, 1, 0, slow, true},
		{"a slow group that has failed", 2, 1, enoughCPU, slow, false},
		{"its last repetition", 2, fewestRepetitions, 0, slow, true},
		{"an expensive group", 1, 1, enoughCPU, 0, false},
		{"an expensive group with a median", 1, fewestRepetitions, enoughCPU, 0, true},
		{"a cheap group", 1, fewestRepetitions, enoughCPU - 1, 0, false},
	} {
		if got := sampled(c.attempt, c.repetitions, c.used, c.elapsed); got != c.want {
			t.Errorf("%s: sampled is %v, want %v", c.name, got, c.want)
		}
	}
}
