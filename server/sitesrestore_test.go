package server

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// rebuild starts the servers of a centre with empty disks and a backup.
func (c *centre) rebuild(backup io.Reader, configure func(*Config)) {
	t := c.company.t
	t.Helper()
	data, err := io.ReadAll(backup)
	c.must(err)
	file := filepath.Join(t.TempDir(), "backup")
	c.must(os.WriteFile(file, data, 0o600))
	c.kill()
	for _, m := range c.members {
		m.dir = filepath.Join(t.TempDir(), "data")
	}
	c.configure = func(cfg *Config) {
		configure(cfg)
		cfg.Restore = file
	}
	c.start()
}

// wantNoCopy checks that no server of a centre is ready or says that a key is not found.
func (c *centre) wantNoCopy(dataID string) {
	t := c.company.t
	t.Helper()
	for _, server := range c.running() {
		if !server.configs.AwaitsCopy() {
			t.Errorf("%s is ready without a copy", c.name)
		}
		_, err := server.configs.Read(context.Background(), centreKey(dataID), &catalog.Client{})
		wantRefusal(t, "read of "+dataID, err, "no copy of its primary site")
	}
}

func TestFollowerRestoredFromAnotherSite(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
	const early, late, ofFollower = "primary before its first follower", "primary", "another follower"
	for _, source := range []string{early, late, ofFollower} {
		for _, target := range []string{"running server", "empty server", "empty cluster"} {
			t.Run(source+" into "+target, func(t *testing.T) {
				inCompany(t, func(t *testing.T, co *company) {
					ctx := context.Background()
					cause := command.Cause{}
					east := co.startPrimary("east", 1)
					east.write(publishing("a", "1"), publishing("old", "1"), publishing("own", "east"), publishing("again", "1"))
					east.write(deleting("again"))
					east.must(east.any().core.CreateNamespace(ctx, cause, registry.Namespace{ID: "prod"}))
					backup := east.backup()
					north := co.startFollower("north", 1, east)
					switch source {
					case late:
						backup = east.backup()
					case ofFollower:
						backup = north.backup()
					}
					east.write(deleting("old"), publishing("newer", "2"), publishing("again", "2"))
					settings := func(cfg *Config) {
						east.followed(cfg)
						cfg.Sites.FollowExcept = []string{"own"}
					}
					members := 1
					if target == "empty cluster" {
						members = 3
					}
					west := co.add("west", members)
					if target == "running server" {
						west.restart(settings)
						west.awaitLink(opsv1.LinkCurrent)
					}

					heal := co.net.Drop(west.to(east))
					if target == "running server" {
						west.restore(backup)
					} else {
						west.rebuild(backup, settings)
					}
					check := func() {
						t.Helper()
						const readOnly = "read-only at this site"
						wantRefusal(t, "publish", west.tryWrite(publishing("a", "west")), readOnly)
						wantRefusal(t, "namespace", west.any().core.DeleteNamespace(ctx, cause, "prod"), readOnly)
						wantRefusal(t, "role", west.any().users.service.AddRole(ctx, cause, "dev", "nacos"), readOnly)
						west.wantNoCopy("newer")
						west.wantNoCopy("again")
						if l := west.status().Primary; l == nil || l.State == opsv1.LinkCurrent {
							t.Errorf("the link before a copy: %+v", l)
						}
					}
					check()
					west.write(publishing("local", "1"))
					if source != ofFollower { // there the key is a copy until the patterns are compared
						west.write(publishing("own", "west"))
					}
					west.restart(west.configure)
					check()
					heal()
					west.awaitLink(opsv1.LinkCurrent) // the site was only behind
					west.write(publishing("local", "2"), publishing("own", "west"))
					west.awaitContents("a=1 again=2 local=2 newer=2 own=west")
					if west.any().configs.AwaitsCopy() {
						t.Error("west is not ready after the copy")
					}
				})
			})
		}
	}
}

func TestPromotionStaysWithItsSite(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		east := co.startPrimary("east", 1)
		east.write(publishing("a", "1"))
		west := co.startFollower("west", 1, east)
		west.promote(false)
		east.restart(west.followed)
		east.awaitLink(opsv1.LinkCurrent)
		first, second, third, fourth := west.backup(), west.backup(), west.backup(), west.backup()

		// The promoted site is the primary again after the loss of its disk.
		west.rebuild(first, east.followed)
		west.write(publishing("newer", "2"))

		// Another site that is set to follow becomes a follower.
		heal := co.net.Drop(east.to(west))
		east.rebuild(second, west.followed)
		wantRefusal(t, "publish at east", east.tryWrite(publishing("a", "east")), "read-only")
		east.wantNoCopy("newer")
		heal()
		east.awaitContents("a=1 newer=2")

		// Without the setting, it is a primary that has neither the followers nor the promotion.
		east.rebuild(third, func(*Config) {})
		east.write(publishing("b", "east"))
		if followers := east.status().Followers; len(followers) > 0 {
			t.Errorf("east has the followers of west: %+v", followers)
		}
		east.restart(west.followed)
		east.awaitLink(opsv1.LinkWaiting)
		wantList(t, "differences of a former primary", east.confirm(), "remove b (only here)", "add newer")

		// A site that follows again does not get its promotion back, even without the setting.
		east.promote(false)
		west.confirm()
		west.restart(func(*Config) {})
		defer co.net.Drop(west.to(east))()
		west.restore(fourth)
		wantRefusal(t, "publish at west", west.tryWrite(publishing("a", "west")), "primary site east")
		west.wantNoCopy("newer")
		if plan := west.promote(true); !plan.Done {
			t.Fatalf("promotion of a restored follower: %+v", plan)
		}
		west.write(publishing("a", "west"))
	})
}

func TestRestoreWithoutSitesStoresNothing(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		east := co.startPrimary("east", 1)
		east.restore(east.backup())
		time.Sleep(time.Second)
		if east.any().siteState.Snapshot() != nil {
			t.Error("the restore has made a section that the last release cannot read")
		}
	})
}
