package sites

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func (m *machine) publishGray(name, content string) {
	m.net.t.Helper()
	_, err := m.store.WriteOne(context.Background(), catalog.Change{Key: keyOf(name), Content: content, Gray: &catalog.Rule{Tag: "new"}}, catalog.Author{})
	m.must(err)
}

func (m *machine) wantSiteState(name, want string) {
	m.net.t.Helper()
	m.want("the follower's state of "+name, m.site.ConfigSites(context.Background(), m.store.Peek(keyOf(name)))[0].State, want)
}

func TestFollowerKeepsItsOwnConfiguration(t *testing.T) {
	for name, meet := range map[string]func(east, west *machine){
		"the primary's first key": func(east, west *machine) {
			west.write("db=west")
			east.write("db=east")
		},
		"a key that the primary had before": func(east, west *machine) {
			east.write("db=old", "db=")
			settle()
			west.write("db=west")
			east.write("db=east")
		},
		"a content that the primary has passed": func(east, west *machine) {
			west.write("db=west")
			west.kill()
			east.write("db=west", "db=east")
			west.restart(following("east"))
		},
		"a pruned history": func(east, west *machine) {
			west.write("db=west")
			west.kill()
			east.write("db=1", "db=2", "db=3", "db=east")
			prune, _ := catalog.Encode(&catalog.Prune{Versions: 1})
			_, err := east.log.Propose(context.Background(), prune)
			east.must(err)
			west.restart(following("east"))
		},
		"a publish between the comparison and the copy": func(east, west *machine) {
			own, _ := catalog.Encode(&catalog.Write{At: 1, Changes: []catalog.Change{{Action: catalog.Publish, Key: keyOf("db"), Content: "west"}}})
			log := west.log
			log.mu.Lock()
			apply := log.apply
			log.apply = func(data []byte) command.Result {
				log.apply = apply
				log.entries = slices.Insert(log.entries, len(log.entries)-1, own)
				apply(own)
				return apply(data)
			}
			log.mu.Unlock()
			east.write("db=east")
		},
		"a gray release first": func(east, west *machine) {
			west.write("db=west")
			east.publishGray("db", "gray")
			settle()
			east.write("db=east")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inNetwork(t, func(_ *testing.T, n *network) {
				east := n.start("east")
				west := n.start("west", following("east"))
				meet(east, west)
				for i := range 2 {
					east.write(fmt.Sprint("a=", i))
					settle()
					west.wantConfigs(fmt.Sprint("a=", i, " db=west"))
					west.wantLink(opsv1.LinkCurrent)
					west.wantProblems(opsv1.KindSiteWaiting)
					west.wantIn("warning", west.status().Warning, "prod/g/db")
					east.wantSiteState("db", opsv1.LinkWaiting)
					east.wantSiteState("a", opsv1.LinkCurrent)
					west.restart(following("east")) // the next leader finds it again
				}
				west.confirm("replace db")
				west.wantConfigs("a=1 db=east")
				west.wantProblems()
				east.wantSiteState("db", opsv1.LinkCurrent)
			})
		})
	}
}

func TestClashEndsWithoutConfirmation(t *testing.T) {
	for _, row := range []struct {
		name string
		end  func(east, west *machine)
		want string
	}{
		{"deleted at the follower", func(_, west *machine) { west.write("db=") }, "db=later"},
		{"deleted before a restart", func(_, west *machine) { west.write("db="); west.boot(following("east")) }, "db=later"},
		{"made equal at the follower", func(_, west *machine) { west.write("db=east") }, "db=later"},
		{"made equal at the primary", func(east, _ *machine) { east.write("db=west") }, "db=later"},
		{"excepted", func(_, west *machine) { west.restart(following("east"), except("db")) }, "db=west"},
	} {
		t.Run(row.name, func(t *testing.T) {
			inNetwork(t, func(_ *testing.T, n *network) {
				east := n.start("east")
				west := n.start("west", following("east"))
				west.write("db=west")
				east.write("db=east")
				settle()
				row.end(east, west)
				settle()
				west.wantProblems()
				west.wantDifferences(west.plan())
				west.want("a copy", west.store.Peek(keyOf("db")).Followed, fmt.Sprint(row.want != "db=west"))
				east.write("db=later")
				settle()
				west.wantConfigs(row.want)
			})
		})
	}
}

func TestEndedClashBringsGrayPercentage(t *testing.T) {
	inNetwork(t, func(_ *testing.T, n *network) {
		east := n.start("east")
		west := n.start("west", following("east"))
		west.write("db=west")
		east.write("db=east")
		_, err := east.store.WriteOne(context.Background(), catalog.Change{Key: keyOf("db"), Content: "gray", Gray: &catalog.Rule{Percent: 10}}, catalog.Author{})
		east.must(err)
		settle()
		west.write("db=")
		settle()
		here := west.store.Peek(keyOf("db"))
		west.want("a copy with its gray release", here.Followed && here.Current != nil && len(here.Gray) == 1, "true")
		west.wantDifferences(west.plan())
	})
}

func TestHarmlessNamesakes(t *testing.T) {
	inNetwork(t, func(_ *testing.T, n *network) {
		east := n.start("east")
		west := n.start("west", following("east"))
		west.write("same=1", "gone=west")
		east.write("same=1", "gone=east")
		settle()
		east.write("same=2", "gone=")
		settle()
		west.wantConfigs("gone=west same=2")
		west.wantProblems()
	})
}

func TestFollowerKeepsItsOwnNamespace(t *testing.T) {
	inNetwork(t, func(_ *testing.T, n *network) {
		east := n.start("east")
		west := n.start("west", following("east"))
		create := func(m *machine, id, name string) {
			m.must(m.core.CreateNamespace(context.Background(), command.Cause{}, registry.Namespace{ID: id, Name: name}))
		}
		wantNames := func(want string) {
			var names []string
			for _, n := range west.core.Namespaces() {
				names = append(names, n.ID+"="+n.Name)
			}
			west.want("namespaces", names, want)
		}
		create(west, "lab", "west")
		create(west, "same", "both")
		create(east, "lab", "east")
		create(east, "new", "east")
		create(east, "same", "both")
		for _, options := range [][]option{{following("east")}, {following("east"), except("db")}} {
			west.restart(options...)
			wantNames("[lab=west new=east same=both]")
			west.wantIn("warning", west.status().Warning, "namespace lab")
		}
		west.confirm("replace lab")
		wantNames("[lab=east new=east same=both]")
		west.wantProblems()
	})
}

// A follower of v1.3 has made its copies in the groups of MCP servers its own, and has passed their later changes.
func TestOrdinaryKeysInMCPGroupsFollowAgain(t *testing.T) {
	inNetwork(t, func(_ *testing.T, n *network) {
		east := n.start("east")
		east.write("mcp-server/same=1", "mcp-server/stale=1", "mcp-server/edited=1", "mcp-server/both=1")
		west := n.start("west", following("east"))
		west.stop()
		east.write("mcp-server/stale=2", "mcp-server/both=2", "mcp-tools/new=1")
		data := newBundle(extras{})
		for _, name := range []string{"same", "stale", "edited", "both"} {
			data.add(&catalog.CopiedKey{Key: keyOf("mcp-server/" + name), Mark: new(false)})
		}
		next := *west.site.record()
		changes := east.store.ChangesSince(0)
		next.Position.ID, next.Position.Time = changes.LastID, changes.LastTime
		west.must(west.site.commit(context.Background(), west.site.record(), next, data))
		west.write("mcp-server/edited=west", "mcp-server/both=2")

		west.restart(following("east"))
		west.wantConfigs("mcp-server/both=2 mcp-server/edited=west mcp-server/same=1 mcp-server/stale=2 mcp-tools/new=1")
		west.wantIn("warning", west.status().Warning, "mcp-server/edited (1 in all)")
		east.write("mcp-server/same=3", "mcp-server/both=3")
		settle()
		west.confirm("replace prod/mcp-server/edited")
		west.wantConfigs("mcp-server/both=3 mcp-server/edited=1 mcp-server/same=3 mcp-server/stale=2 mcp-tools/new=1")
	})
}
