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
	apply := func(content string, flags ...string) result {
		east.write("git/DEFAULT_GROUP/o.yaml", content)
		east.write("git/DEFAULT_GROUP/p.yaml", content)
		return run(t, Process{Environ: east.environ}, append(east.words("config apply --source tls @git"), flags...)...)
	}
	apply("a: 1")
	west := newWorkplace(t, func(c *server.Config) { c.Sites.Name, c.Sites.Follow = "west", []string{east.server.URL()} })
	waittest.Until(t, "west follows", func() bool {
		return strings.Contains(east.run("config status p.yaml", exitOK).stdout, "west has the newest")
	})
	east.startWebApps(12)
	west.startWebApps(8)

	// The check passes before the step, and keeps it in place afterwards.
	got := apply("a: 2", "--steps", "25%", "--hold", "0s", "--observe", "0s", "--keep", "--check-command", `test "$ROLLOUT_PERCENT" != 25`)
	if got.code != exitFailed {
		t.Fatalf("got %+v, want a rollout that stops", got)
	}
	for w, want := range map[*workplace]int{east: 3, west: 2} {
		first, these := w.step("o.yaml")
		second, those := w.step("p.yaml")
		if len(these) != want || !slices.Equal(these, those) || first.Time != second.Time {
			t.Errorf("%v got one step at %d, and %v the other at %d; want the same %d clients and times", these, first.Time, those, second.Time, want)
		}
	}
}

func TestCopyInSteps(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.run("namespaces add prod", exitOK)
	w.run("namespaces add review", exitOK)
	w.pipe("a: 1", "config publish o.yaml", exitOK)
	crashed := w.startApps(4, "shop")
	w.run("config copy o.yaml --to-namespace review", exitOK)
	const approve = "config copy -n review o.yaml --to-namespace prod --steps 25% --observe 0s"
	w.run(approve+" --to-group OTHER", exitFailed, "omit --steps")

	w.pipe("a: 2", "config publish -n review o.yaml", exitOK)
	w.run(approve+" --overwrite --hold 5s --dry-run", exitDiffers, "--hold", "--steps")
	w.run(approve+" --overwrite --hold 0s", exitOK, "25%: 1 of 4 clients", "promoted")
	w.wantContent("o.yaml", "a: 2")
	w.run("config history --wide o.yaml", exitOK, "copied from review/")

	w.pipe("a: 2\nb: 1", "config publish -n review o.yaml", exitOK)
	w.run(approve+" --key b --hold 0s", exitOK, "25%: 1 of 4 clients", "promoted")
	w.run("config get o.yaml", exitOK, "b: 1")

	// The copy in steps is the base of the next, so a later hotfix stops that before its first step.
	w.run("config set-key o.yaml a=9", exitOK)
	w.pipe("a: 3\nb: 1", "config publish -n review o.yaml", exitOK)
	w.run(approve+" --overwrite --hold 0s", exitFailed, "--accept", "hotfix")
	if got := w.run("config list --gray", exitOK); strings.Contains(got.stdout, "o.yaml") {
		t.Errorf("a refused copy has left a step:\n%s", got.stdout)
	}

	w.pipe("crash", "config publish -n review o.yaml --accept syntax", exitOK)
	w.run(approve+" --overwrite --hold 1h --accept hotfix --accept syntax", exitFailed, "rolled back")
	if n := crashed.Load(); n != 1 {
		t.Errorf("the copy has ended %d of 4 clients, want 1", n)
	}
}
