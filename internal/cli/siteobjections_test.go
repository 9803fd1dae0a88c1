package cli

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func siteObjections() []objectionCase {
	// begin starts two sites that have different contents under one name.
	begin := func(t *testing.T) (east, west *workplace) {
		east = newWorkplace(t, func(c *server.Config) { c.Sites.Name = "east" })
		east.pipe("1", "config publish copied", exitOK)
		west = newWorkplace(t, func(c *server.Config) { c.Sites.Name, c.Sites.Follow = "west", []string{east.server.URL()} })
		west.awaitOutput("config list", "copied")
		clash(east, west, "a")
		return east, west
	}
	return []objectionCase{
		{confirm.SiteData, func(t *testing.T) (Process, []string, func()) {
			east, west := begin(t)
			return Process{Environ: west.environ}, west.words("sites follow"), func() { clash(east, west, "b") }
		}},
		{confirm.MissingChanges, func(t *testing.T) (Process, []string, func()) {
			_, west := begin(t)
			return Process{Environ: west.environ}, west.words("sites promote"), nil
		}},
	}
}

func clash(east, west *workplace, name string) {
	west.pipe("west", "config publish "+name, exitOK)
	east.pipe("east", "config publish "+name, exitOK)
	east.awaitOutput("config status "+name, "west keeps its own")
}

func (w *workplace) awaitOutput(line, text string) {
	w.t.Helper()
	waittest.Until(w.t, text, func() bool {
		return strings.Contains(run(w.t, Process{Environ: w.environ}, w.words(line)...).stdout, text)
	})
}

func TestFollowingWithoutLossesNeedsNoAcceptance(t *testing.T) {
	t.Parallel()
	east := newWorkplace(t)
	east.pipe("1", "config publish a", exitOK)
	west := newWorkplace(t, func(c *server.Config) { c.Sites.Name, c.Sites.Follow = "west", []string{east.server.URL()} })
	west.awaitOutput("config list", "a")
	west.run("sites follow", exitOK, "has all its changes")
}
