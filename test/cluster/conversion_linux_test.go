//go:build integration

package cluster

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/processtest"
)

// convertedCatalog begins the configurations in an export of data format 9.
const convertedCatalog = `{"catalog":{"format":3,`

// TestMembersConvertAlike upgrades a primary site from v1.4 member by member, and then its follower, while people work at all members.
// The members must agree at each stage, and no acknowledged change may be lost at either site.
func TestMembersConvertAlike(t *testing.T) {
	released := processtest.BuildPrevious(t)
	t.Parallel()
	members := prepareMembers(t, 3)
	var urls []string
	for _, m := range members {
		m.Binary, m.Password, m.Settings = released, "the password of this test", []string{"--site", "east"}
		urls = append(urls, "http://"+m.address())
	}
	startCluster(t, members)
	logIn(t, members)
	west := startFollower(t, released, members[0], urls)
	team := new(team)
	sites := append(slices.Clone(members), west)

	for _, m := range members {
		team.workAround(t, members, func() { m.restartWith(t, thisVersion, m.Dir) })
		isLast := m == members[len(members)-1]
		until(t, "the format that all members can read", func() bool { return strings.Contains(m.exported("configs"), convertedCatalog) == isLast })
		awaitEqualData(t, members)
		team.check(t, sites)
	}
	team.workAround(t, members, func() {})
	team.check(t, sites) // the follower still runs v1.4

	team.workAround(t, members, func() {
		west.Stop(syscall.SIGTERM)
		west.Binary = thisVersion
		west.startStandalone()
		west.Await()
	})
	awaitEqualData(t, members)
	team.check(t, sites)
	for _, m := range sites {
		if export := m.exported("configs"); !strings.Contains(export, convertedCatalog) || strings.Contains(export, "released as off") {
			t.Errorf("%s has not converted its data: %.2000s", m.IP, export)
		}
	}
}

// startFollower starts a standalone server that follows the site at urls, of which primary is a member.
func startFollower(t *testing.T, binary string, primary *member, urls []string) *member {
	t.Helper()
	west := prepareFollower(t, binary, primary, urls)
	west.startStandalone()
	west.Await()
	logIn(t, []*member{west})
	return west
}

// prepareFollower is like [startFollower], but does not start the server.
func prepareFollower(t *testing.T, binary string, primary *member, urls []string) *member {
	t.Helper()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte(primary.token), 0o600); err != nil {
		t.Fatal(err)
	}
	west := prepareMembers(t, 1)[0]
	west.Binary, west.Password = binary, primary.Password
	west.Env = []string{"ROLLCALL_ADMIN_PASSWORD=" + west.Password}
	west.Settings = []string{"--auth", "on", "--site", "west", "--follow", strings.Join(urls, ","), "--site-token-file", token}
	return west
}

// team makes the changes whose encodings differ between formats 8 and 9.
type team struct {
	mu    sync.Mutex
	tried int
	// named and tools have the names of the gray releases and MCP servers that were acknowledged.
	named, tools []string
}

// workAround works at all members during an operation, and once more after it.
func (tm *team) workAround(t *testing.T, members []*member, operation func()) {
	done := make(chan struct{})
	var working sync.WaitGroup
	defer working.Wait()
	defer close(done)
	for _, m := range members {
		working.Go(func() {
			for ticks := time.Tick(time.Second); ; {
				select {
				case <-done:
					return
				case <-ticks:
					tm.work(m)
				}
			}
		})
	}
	operation()
	for _, m := range members {
		until(t, "a change at "+m.IP, func() bool { return tm.work(m) })
	}
}

// work makes one change of each kind, and reports whether all were acknowledged.
func (tm *team) work(m *member) (ok bool) {
	tm.mu.Lock()
	tm.tried++
	name := fmt.Sprint("n", tm.tried)
	tm.mu.Unlock()
	send := func(method, path string) bool {
		status, _ := m.call(method, strings.NewReplacer("NAME", name, `"`, "%22", "{", "%7B", "}", "%7D", "[", "%5B", "]", "%5D").Replace(path))
		return status == http.StatusOK
	}
	isNamed := send(http.MethodPost, "/nacos/v3/admin/cs/config/gray?dataId=NAME&groupName=g&grayName=NAME&grayRuleExp=zone%3Da&content=NAME")
	hasTools := send(http.MethodPost, `/nacos/v3/admin/ai/mcp?mcpName=NAME&serverSpecification={"name":"NAME","protocol":"stdio","versionDetail":{"version":"1"}}`+
		`&toolSpecification={"tools":[{"name":"NAME"}],"toolsMeta":{"NAME":{"enabled":false}}}`)
	others := send(http.MethodPost, "/rollcall/v1/namespaces?id=NAME") && send(http.MethodPost, "/rollcall/v1/access-keys?user=nacos") &&
		send(http.MethodPost, "/rollcall/v1/service?service=NAME") && send(http.MethodDelete, "/rollcall/v1/service?service=NAME") &&
		send(http.MethodDelete, "/rollcall/v1/namespaces/NAME")
	tm.mu.Lock()
	defer tm.mu.Unlock()
	if isNamed {
		tm.named = append(tm.named, name)
	}
	if hasTools {
		tm.tools = append(tm.tools, name)
	}
	return isNamed && hasTools && others
}

// check waits until each server has the facts of all acknowledged changes, in either format.
func (tm *team) check(t *testing.T, servers []*member) {
	t.Helper()
	for _, m := range servers {
		for _, name := range tm.named {
			until(t, "the gray release "+name+" at "+m.IP, func() bool {
				status, _ := m.call(http.MethodGet, "/nacos/v3/admin/cs/config/gray?groupName=g&dataId="+name+"&grayName="+name)
				return status == http.StatusOK
			})
		}
		if m.Expect == 1 {
			continue // each site has its own MCP servers
		}
		until(t, "the tools that were released as off at "+m.IP, func() bool {
			export := m.exported("configs")
			return !slices.ContainsFunc(tm.tools, func(name string) bool {
				list := `[\"` + name + `\"]"`
				return !strings.Contains(export, `"releasedOff":"`+list) && !strings.Contains(export, `"schema":"released as off: `+list)
			})
		})
	}
}

// exported returns the lines of a section in the export of m.
func (m *member) exported(section string) string {
	_, export := m.operate(http.MethodGet, "/export", "")
	return sectionOf(export, section)
}

func sectionOf(data []byte, section string) string {
	var lines strings.Builder
	for line := range bytes.Lines(data) {
		if _, rest, found := bytes.Cut(line, []byte(`{"`+section+`":`)); found {
			lines.Write(rest)
		}
	}
	return lines.String()
}

// awaitEqualData compares the configurations, accounts and deletions of members byte for byte, whatever their versions.
func awaitEqualData(t *testing.T, members []*member) {
	t.Helper()
	until(t, "all members have the same data", func() bool {
		var all []string
		for _, m := range members {
			_, backup := m.operate(http.MethodGet, "/backup", "")
			all = append(all, m.exported("configs")+sectionOf(backup, "accounts")+sectionOf(backup, "deleted"))
		}
		return len(slices.Compact(all)) == 1 && all[0] != ""
	})
}

// convert starts with a directory of v1.4.0, so that the operation has the migration and the conversion.
func (d *diskTrial) convert() {
	archive, err := zip.OpenReader("../upgrade/testdata/released-8-facts.zip")
	if err != nil {
		d.t.Fatal(err)
	}
	defer archive.Close()
	files, err := fs.Sub(archive, "killed")
	if err == nil {
		err = os.CopyFS(d.Dir, files)
	}
	if err != nil {
		d.t.Fatal(err)
	}
	isConverted := func() bool { return strings.Contains(d.exported("configs"), convertedCatalog) }
	d.disk.during(func() {
		d.disk.start(d.t, d.launch)
		if _, err := d.Ready(); err == nil {
			until(d.t, "the conversion or the fault", func() bool { return d.disk.hasFailed() || isConverted() })
		}
	})
	d.Settings, d.Password = []string{"--auth", "on"}, "the first administrator"
	d.restart()
	logIn(d.t, d.members)
	until(d.t, "the conversion", isConverted)
	export := d.exported("configs")
	for _, want := range []string{`"message":"slowly","messageCode"`, `gray-named`, `rollout-stopped`, `"releasedOff"`, `"content":"deadly"`} {
		if !strings.Contains(export, want) {
			d.t.Errorf("no %s in %s", want, export)
		}
	}
	if _, tokens := d.operate(http.MethodGet, "/tokens", ""); !bytes.Contains(tokens, []byte(`"creator":"nacos"`)) {
		d.t.Errorf("the creator of the token is lost: %s", tokens)
	}
	if format := readText(d.t, filepath.Join(d.Dir, "before-format-9", "format.json")); !strings.Contains(format, `"format":8,`) {
		d.t.Errorf("the copy for the way back has %s", format)
	}
}
