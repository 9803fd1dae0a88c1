package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// step returns the step of a configuration, and the addresses that it selects.
func (w *workplace) step(name string) (step opsv1.ConfigVersion, selected []string) {
	w.t.Helper()
	var status opsv1.ConfigStatus
	if err := json.Unmarshal([]byte(w.run("config status --json "+name, exitOK).stdout), &status); err != nil || len(status.Config.Releases) != 1 {
		w.t.Fatalf("%s has the status %+v (%v), want one gray release", name, status, err)
	}
	for _, l := range status.Listeners {
		if l.Gray != "" {
			selected = append(selected, l.Address)
		}
	}
	slices.Sort(selected)
	return status.Config.Releases[0], selected
}

// A certificate and its key must go to the same proxies, at the same moment.
func TestStepsOfAnApplyBelongTogether(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: a follower reports every 5 s")
	}
	t.Parallel()
	east := newWorkplace(t, func(c *server.Config) { c.Sites.Name = "east" })
	apply := func(content, flags string, code int) {
		east.write("git/DEFAULT_GROUP/o.yaml", content)
		east.write("git/DEFAULT_GROUP/p.yaml", content)
		east.run("config apply --source tls @git"+flags, code)
	}
	apply("a: 1", "", exitOK)
	west := newWorkplace(t, func(c *server.Config) { c.Sites.Name, c.Sites.Follow = "west", []string{east.server.URL()} })
	waittest.Until(t, "west follows", func() bool {
		return strings.Contains(east.run("config status p.yaml", exitOK).stdout, "west has the newest")
	})
	east.startWebApps(12)
	west.startWebApps(8)

	apply("a: 2", " --steps 25% --hold 0s --observe 0s --keep --check-command false", exitFailed)
	for w, want := range map[*workplace]int{east: 3, west: 2} {
		first, these := w.step("o.yaml")
		second, those := w.step("p.yaml")
		if len(these) != want || !slices.Equal(these, those) || first.Time != second.Time {
			t.Errorf("%v got one step at %d, and %v the other at %d; want the same %d clients and times", these, first.Time, those, second.Time, want)
		}
	}
}
