package server

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func wantRefusal(t *testing.T, what string, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("%s: got %v, want an error with %q", what, err, text)
	}
}

func wantList(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s:\n got %q\nwant %q", what, got, want)
	}
}

func TestSiteFollows(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		ctx := context.Background()
		cause := command.Cause{}
		east := co.startPrimary("east", 1)
		east.write(publishing("a", "1"), publishing("own", "east"), publishing("gone", "1"))
		east.write(publishing("a", "2"), deleting("gone"))
		east.write(catalog.Change{Key: centreKey("a"), Content: "3", Gray: &catalog.Rule{Tag: "x"}})
		east.write(catalog.Change{Key: catalog.Key{Group: "mapping", DataID: "com.example.Orders"}, Content: "orders"})
		east.must(east.any().core.CreateNamespace(ctx, cause, registry.Namespace{ID: "prod", Name: "Production"}))

		west := co.add("west", 1)
		west.configure = func(cfg *Config) {
			east.followed(cfg)
			cfg.Sites.FollowExcept = []string{"prod/*/ow*"}
		}
		west.start()
		west.awaitContents("a=2 atag_x=3")
		var history []string
		for _, v := range west.any().configs.Peek(centreKey("a")).Versions {
			history = append(history, fmt.Sprint(v.Number, " ", v.Content, " ", v.Author().User))
		}
		wantList(t, "history", history, "1 1 author at east", "2 2 author at east", "3 3 author at east")

		const primary = "primary site east (http://east0:8848)"
		wantRefusal(t, "publish", west.tryWrite(publishing("a", "4")), primary)
		wantRefusal(t, "deletion", west.tryWrite(publishing("new", "1"), deleting("a")), primary)
		wantRefusal(t, "namespace", west.any().core.DeleteNamespace(ctx, cause, "prod"), primary)
		wantRefusal(t, "role", west.any().users.service.AddRole(ctx, cause, "dev", "nacos"), primary)
		west.write(publishing("a", "2"), publishing("own", "west"), publishing("later", "east"), publishing("gone", "west"))
		west.must(west.any().core.CreateNamespace(ctx, cause, registry.Namespace{ID: "local"}))

		east.write(publishing("later", "east"), catalog.Change{Key: centreKey("a"), Action: catalog.Delete, GrayName: "tag_x"})
		east.must(east.any().core.DeleteNamespace(ctx, cause, "prod"))
		_, err := east.any().users.service.CreateUser(ctx, cause, "ann", "a password for ann")
		east.must(err)
		time.Sleep(time.Second)
		if got, want := contents(west.any()), "a=2 gone=west later=east own=west"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := west.any().core.Namespaces(); len(got) != 1 || got[0].ID != "local" {
			t.Errorf("namespaces: %v", got)
		}
		if accounts := west.any().users.service; !accounts.HasPassword("ann", "a password for ann") || !accounts.HasPassword("nacos", "the password of west") {
			t.Error("the new user or the local administrator cannot log in")
		}

		// A restart without the primary keeps the copy read-only. Another pattern needs a confirmation.
		east.kill()
		west.restart(func(cfg *Config) {
			east.followed(cfg)
			cfg.Sites.FollowExcept = []string{"a"}
		})
		wantRefusal(t, "publish after a restart", west.tryWrite(publishing("later", "4")), primary)
		west.awaitProblems(opsv1.KindSiteSilent)
		east.start()
		west.awaitProblems(opsv1.KindSiteWaiting)
		wantList(t, "differences of the new pattern", west.confirm(), "replace own (only here)")
		west.awaitContents("a=2 gone=west later=east own=east")
		if !west.hasVersion("own", "west") {
			t.Error("the local content is not an earlier version")
		}
		west.write(publishing("a", "west"))
		west.awaitProblems()
	})
}

func TestNewFollowerDoesNotSayNotFound(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		ctx := context.Background()
		east := co.startPrimary("east", 1)
		east.write(publishing("a", "1"))
		west := co.add("west", 1)
		west.configure = east.followed
		heal := co.net.Drop(west.to(east))
		west.start()
		for range 2 { // before and after the leader has stored the role
			store := west.any().configs
			_, err := store.Read(ctx, centreKey("a"), &catalog.Client{})
			wantRefusal(t, "read", err, "no copy of its primary site")
			if _, err := store.Read(ctx, catalog.Key{Group: "mapping", DataID: "com.example.Orders"}, &catalog.Client{}); err != nil {
				t.Errorf("a key that stays local: %v", err)
			}
			time.Sleep(20 * time.Second)
		}
		if plan := west.promote(false); plan.Done || !strings.Contains(plan.Refusal, "no complete copy") {
			t.Errorf("promotion of an empty site: %+v", plan)
		}
		heal()
		west.awaitContents("a=1")
		if answer, err := west.any().configs.Read(ctx, centreKey("b"), &catalog.Client{}); err != nil || answer.Version != nil {
			t.Errorf("a missing key after the copy: %v, %v", answer, err)
		}
	})
}

func TestFirstCopyWaitsForClashes(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		east := co.startPrimary("east", 1)
		east.write(publishing("same", "1"), publishing("clash", "east"))
		west := co.add("west", 1)
		west.start()
		west.write(publishing("same", "1"), publishing("clash", "west"), publishing("local", "west"))
		west.restart(east.followed)
		if why := west.awaitLink(opsv1.LinkWaiting); !strings.Contains(why, "prod/DEFAULT_GROUP/clash") {
			t.Errorf("the reason does not name the key: %s", why)
		}
		west.awaitProblems(opsv1.KindSiteWaiting)
		wantList(t, "differences", west.confirm(), "replace clash (only here)", "add sites")
		west.awaitContents("clash=east local=west same=1")
		wantRefusal(t, "a key that was equal", west.tryWrite(publishing("same", "2")), "read-only")
	})
}

func TestPromotionAndReturn(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		east := co.startPrimary("east", 1)
		east.write(publishing("a", "1"), publishing("b", "1"), publishing("c", "1"))
		west := co.startFollower("west", 1, east)
		third := co.add("third", 1)
		third.configure = func(cfg *Config) { cfg.Sites.Follow = slices.Concat(east.urls(), west.urls()) }
		third.start()
		third.awaitLink(opsv1.LinkCurrent)

		heal := co.net.Drop(func(_, to string) bool { return strings.HasPrefix(to, "east") })
		east.write(publishing("a", "lost"), publishing("new", "lost"))
		east.kill()
		heal()
		if plan := west.promote(false); !plan.Done || plan.Unknown == "" || plan.LastContact == 0 {
			t.Fatalf("promotion: %+v", plan)
		}
		west.write(publishing("b", "2"), deleting("c"))
		west.restart(east.followed) // the setting is still there
		west.write(publishing("b", "3"))
		third.awaitLink(opsv1.LinkWaiting)
		wantList(t, "differences of the third site", third.confirm(), "replace b", "remove c")

		east.start()
		west.awaitProblems(opsv1.KindTwoPrimaries)
		east.restart(west.followed)
		east.awaitLink(opsv1.LinkWaiting)
		wantRefusal(t, "publish at the old primary", east.tryWrite(publishing("new", "2")), "primary site west")
		east.awaitContents("a=lost b=1 c=1 new=lost")
		wantList(t, "differences", east.confirm(), "replace a (only here)", "remove new (only here)", "replace b", "remove c")
		east.awaitContents("a=1 b=3")
		if !east.hasVersion("a", "lost") || !east.hasVersion("new", "lost") {
			t.Error("what only the old primary had is not an earlier version")
		}
		west.awaitProblems()

		// The way back needs no restart.
		if plan := east.promote(false); !plan.Done || plan.Unknown != "" {
			t.Fatalf("promotion of a current follower: %+v", plan)
		}
		wantList(t, "differences on the way back", west.confirm())
		east.write(publishing("a", "4"))
		west.awaitContents("a=4 b=3")
		wantRefusal(t, "publish at the promoted site", west.tryWrite(publishing("b", "4")), "primary site east")
	})
}

func TestFollowerWithSmallerLimits(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		east := co.startPrimary("east", 1)
		east.write(publishing("a", "1"))
		west := co.add("west", 1)
		west.configure = func(cfg *Config) {
			east.followed(cfg)
			cfg.Configs.MaxCount = 2
		}
		west.start()
		west.awaitContents("a=1")
		east.write(publishing("a", "2"), publishing("b", "2"), publishing("c", "2"))
		if why := west.awaitLink(opsv1.LinkFailing); !strings.Contains(why, "configs.max-count") {
			t.Errorf("the reason does not name the setting: %s", why)
		}
		west.awaitContents("a=1")
		if plan := west.promote(false); plan.Done || plan.Added != 2 || plan.Replaced != 1 {
			t.Errorf("promotion while the primary is ahead: %+v", plan)
		}
		wantList(t, "sites", configSites(east, "a"), "west behind")
		east.write(deleting("c"))
		west.awaitContents("a=2 b=2")
		time.Sleep(time.Second)
		wantList(t, "sites", configSites(east, "a"), "west current")
		west.kill()
		east.restart(east.configure)
		wantList(t, "sites after a restart", configSites(east, "a"), "west unknown")
		east.awaitProblems(opsv1.KindSiteSilent)
		east.must(east.any().site.Forget(context.Background(), "west"))
		east.awaitProblems()
	})
}

func configSites(c *centre, dataID string) (list []string) {
	for _, s := range c.any().site.ConfigSites(context.Background(), c.any().configs.Peek(centreKey(dataID))) {
		list = append(list, s.Site+" "+s.State)
	}
	return list
}

func TestRestoredPrimaryNeedsConfirmation(t *testing.T) {
	for _, how := range []string{"backup from before the first follower", "backup", "old disk"} {
		t.Run(how, func(t *testing.T) {
			inCompany(t, func(t *testing.T, co *company) {
				ctx := context.Background()
				cause := command.Cause{}
				east := co.startPrimary("east", 1)
				east.write(publishing("a", "1"))
				_, _, err := east.any().users.service.CreateToken(ctx, cause, "leaked", []auth.Grant{{Resource: "*", Action: "r"}}, 0)
				east.must(err)
				backup := east.backup()
				west := co.startFollower("west", 1, east)
				if how == "backup" {
					backup = east.backup()
				}
				disk := east.members[0].copyDir()
				east.write(publishing("a", "2"), publishing("newer", "2"))
				east.must(east.any().users.service.DeleteToken(ctx, cause, "leaked"))
				time.Sleep(time.Second)

				heal := co.net.Drop(west.to(east))
				if how == "old disk" {
					east.kill()
					east.members[0].dir = disk
					east.start()
				} else {
					east.restore(backup)
				}
				east.write(publishing("x", "3"), publishing("y", "3"), publishing("z", "3")) // these use the same IDs again
				heal()
				west.awaitLink(opsv1.LinkWaiting)
				time.Sleep(time.Minute)
				west.awaitContents("a=2 newer=2")
				wantList(t, "differences", west.confirm(), "replace a (only here)", "remove newer (only here)", "add x", "add y", "add z")
				west.awaitContents("a=1 x=3 y=3 z=3")
				if tokens := west.any().users.service.MachineTokens(); len(tokens) != 1 || !west.hasVersion("newer", "2") {
					t.Errorf("a revoked token is back, or a newer key is gone: %v", tokens)
				}
			})
		})
	}
}

func TestRestoredFollowerThatIsBehindResumes(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		east := co.startPrimary("east", 1)
		east.write(publishing("a", "1"))
		west := co.startFollower("west", 1, east)
		backup := west.backup()
		west.promote(false)
		east.write(deleting("a"))
		west.restore(backup)
		west.awaitLink(opsv1.LinkCurrent)
		west.awaitContents("")
	})
}

func TestRestoredFollowerThatIsAheadWaits(t *testing.T) {
	for name, change := range map[string]catalog.Change{"new content": publishing("a", "3"), "earlier content": publishing("a", "1"), "deletion": deleting("a")} {
		t.Run(name, func(t *testing.T) {
			inCompany(t, func(_ *testing.T, co *company) {
				east := co.startPrimary("east", 1)
				east.write(publishing("a", "1"))
				east.write(publishing("a", "2"))
				old := east.backup()
				time.Sleep(time.Second)
				east.write(change)
				west := co.startFollower("west", 1, east)
				newer := west.backup()
				east.restore(old)
				west.restore(newer)
				time.Sleep(time.Minute)
				west.awaitLink(opsv1.LinkWaiting)
			})
		})
	}
}

func TestRestoredPrimaryWithoutDifferencesNeedsNoConfirmation(t *testing.T) {
	inCompany(t, func(_ *testing.T, co *company) {
		east := co.startPrimary("east", 1)
		east.write(publishing("a", "1"))
		west := co.startFollower("west", 1, east)
		east.restore(east.backup())
		time.Sleep(time.Minute)
		east.write(publishing("a", "2"))
		west.awaitContents("a=2")
	})
}

func TestCycleOfSitesIsRefused(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		east := co.startPrimary("east", 1)
		west := co.startFollower("west", 1, east)
		east.restart(west.followed)
		east.awaitProblems(opsv1.KindSiteFailing)
		_, _, err := east.any().site.PlanFollowing(context.Background())
		wantRefusal(t, "confirmation", err, "it follows east")
		east.write(publishing("a", "1"))
		west.awaitContents("a=1")
	})
}

func TestServerWithoutSitesStoresNothing(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		east := co.startPrimary("east", 1)
		time.Sleep(time.Minute)
		write, err := east.any().table.Snapshot()
		east.must(err)
		var snapshot bytes.Buffer
		east.must(write(&snapshot))
		if bytes.Contains(snapshot.Bytes(), []byte(`{"sites":`)) {
			t.Error("the snapshot has a section that the last release cannot read")
		}
	})
}

// TestSlowLink has 100 ms between the sites. The times are virtual, so they count round trips.
func TestSlowLink(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		east := co.startPrimary("east", 1)
		var changes []catalog.Change
		for i := range 1000 { // enough for a copy in parts
			changes = append(changes, publishing(fmt.Sprint("key", i), strings.Repeat("x", 500)))
		}
		east.write(changes...)
		west := co.add("west", 1)
		west.configure = east.followed
		co.net.Delay(100*time.Millisecond, west.to(east))
		west.start()
		west.awaitContents(contents(east.any()))

		time.Sleep(10 * time.Second)
		before := co.linkBytes.Load()
		time.Sleep(time.Minute)
		if perSecond := (co.linkBytes.Load() - before) / 60; perSecond > 260 {
			t.Errorf("an idle link carries %d bytes a second", perSecond)
		}
		for i := range 3 {
			east.write(publishing("key1", fmt.Sprint(i)))
			time.Sleep(150 * time.Millisecond)
			if !west.hasVersion("key1", fmt.Sprint(i)) {
				t.Errorf("change %d needs more than one and a half round trips", i)
			}
		}
	})
}

func TestFollowerThatStopsAskingIsSilent(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		east := co.startPrimary("east", 1)
		west := co.startFollower("west", 1, east)
		state := func() string { return east.status().Followers[0].State }
		co.net.Delay(2*time.Second, west.to(east))
		for range 30 {
			time.Sleep(time.Second)
			if got := state(); got != opsv1.LinkCurrent {
				t.Fatalf("a follower behind a slow link is %s, want current", got)
			}
		}
		west.kill()
		east.write(publishing("a", "1"))
		time.Sleep(15 * time.Second)
		if got := state(); got != opsv1.LinkSilent {
			t.Errorf("a follower that has not asked for 15 s is %s, want silent", got)
		}
		wantList(t, "problems before 30 s", east.problems())
		east.awaitProblems(opsv1.KindSiteSilent)
	})
}
