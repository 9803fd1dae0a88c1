package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// The tests in this file count the requests of commands, whose number must not grow with the answer.

// counted returns a copy of w whose commands count their requests for the paths with an ending.
func (w *workplace) counted(ending string) (*workplace, *atomic.Int64) {
	requests := new(atomic.Int64)
	proxy := w.proxy(func(r *http.Request) int {
		if strings.HasSuffix(r.URL.Path, ending) {
			requests.Add(1)
		}
		return 0
	})
	return w.with("ROLLCALL_SERVER=" + proxy.URL), requests
}

// registerLasting registers an instance in the namespace prod that stays healthy without heartbeats.
func (w *workplace) registerLasting(service, ip string, port int) {
	w.t.Helper()
	post(w.t, w.server, "/nacos/v1/ns/instance", url.Values{
		"namespaceId": {"prod"}, "serviceName": {service}, "ip": {ip}, "port": {fmt.Sprint(port)},
		"metadata": {"preserved.heart.beat.timeout=600000,preserved.ip.delete.timeout=600000"},
	})
}

func TestPastReadsTheHistoryOnce(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.registerLasting("first", "10.0.0.1", 1)
	at := time.Now().UnixMilli()
	waittest.Until(t, "the clock goes on", func() bool { return time.Now().UnixMilli() > at })
	const rows = remote.PageSize + 1
	for i := range rows {
		w.registerLasting(fmt.Sprint("service-", i), "10.0.0.1", 1)
		w.registerLasting("large", "10.0.0.1", 1+i)
	}
	for service, want := range map[string][2]int{"": {rows + 1, 0}, "large": {1, rows}} {
		through, requests := w.counted("/past")
		var past opsv1.Past
		if err := json.Unmarshal([]byte(through.run(fmt.Sprint("past --json --different --at ", at, " ", service), exitOK).stdout), &past); err != nil {
			t.Fatal(err)
		}
		if got := [2]int{len(past.Services), len(past.Instances)}; got != want || requests.Load() != 1 {
			t.Errorf("past %s: got %v services and instances with %d requests, want %v with one", service, got, requests.Load(), want)
		}
	}
}

func TestMachineIsNotAskedForByService(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	for i := range 5 {
		w.registerLasting(fmt.Sprint("service-", i), "10.0.0.1", 80)
		w.registerLasting(fmt.Sprint("service-", i), "110.0.0.1", 80)
	}
	w.registerLasting("service-0", "10.0.0.1", 81)
	w.run("drain service-3 10.0.0.1:80", exitOK)
	w.registerLasting("service-0", "2001:db8::1", 80)
	w.registerLasting("service-1", "2001:db8::1", 80)
	w.registerLasting("service-0", "2001:db8::2", 80)
	w.registerLasting("service-1", "2001:db8:0:0::2", 80)
	w.run("instances 2001:db8::2", exitOK, "service-0", "service-1")
	through, requests := w.counted("/instances")
	through.run("instances 2001:db8:0::1", exitOK, "service-0", "service-1")
	got := through.run("instances 10.0.0.1", exitOK, "service-4", "10.0.0.1:81", "drained")
	through.run("instances 10.0.0.2", exitOK, "nothing is registered")
	through.run("clients 10.0.0.1", exitOK)
	if rows := strings.Count(got.stdout, "10.0.0.1:"); rows != 6 || requests.Load() != 0 {
		t.Errorf("got %d rows with %d requests for single services, want 6 with none", rows, requests.Load())
	}
}

// newLockedWorkplace returns a workplace of the administrator, and a function that returns one with a token for some permissions.
func newLockedWorkplace(t *testing.T) (admin *workplace, token func(grants ...string) *workplace) {
	t.Helper()
	w := newWorkplace(t, withLogin)
	w.write("password", testPassword)
	admin = w.with("ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE="+filepath.Join(w.dir, "password"))
	return admin, func(grants ...string) *workplace {
		args := []string{"tokens", "add", "limited"}
		for _, grant := range grants {
			args = append(args, "--allow", grant)
		}
		return w.with("ROLLCALL_TOKEN=" + strings.TrimSpace(run(t, Process{Environ: admin.environ}, args...).stdout))
	}
}

func TestMCPListAsksOnlyAboutUnreadableServers(t *testing.T) {
	t.Parallel()
	w, token := newLockedWorkplace(t)
	for i := range 5 {
		w.pipe(gatewayFile(fmt.Sprint("weather-", i), "1.0"), "mcp publish -", exitOK)
	}
	w.run("mcp tool weather-1 forecast off", exitOK)
	w.pipe(`{"name": "local", "version": "1.0", "protocol": "stdio"}`, "mcp publish -", exitOK)
	w.pipe(serviceFile("hidden-back", "secret", "back"), "mcp publish -", exitOK)
	w.pipe(`{"name": "hidden-front", "version": "1.0", "protocol": "mcp-sse", "remoteServerConfig": {
"serviceRef": {"groupName": "mcp-open", "serviceName": "back"},
"frontEndpointConfigList": [{"endpointType": "REF", "endpointData": {"groupName": "secret", "serviceName": "front"}}]}}`, "mcp publish -", exitOK)

	for user, unreadable := range map[*workplace]int64{w: 0, token("r prod:mcp-*:*"): 2} {
		withoutSummaries := user.proxy(func(r *http.Request) int {
			if strings.HasSuffix(r.URL.Path, "/mcp/servers") {
				return http.StatusNotFound
			}
			return 0
		})
		for _, command := range []string{"mcp", "mcp list --json"} {
			want := user.run(command+" -s "+withoutSummaries.URL, exitOK, "weather-4")
			through, requests := user.counted("/ai/mcp")
			if got := through.run(command, exitOK); got.stdout != want.stdout || requests.Load() != unreadable {
				t.Errorf("%s: got %d requests for single servers and\n%s\nwant %d and\n%s", command, requests.Load(), got.stdout, unreadable, want.stdout)
			}
		}
	}
}

func TestImportAsksOnlyAboutWhatTheTargetKnows(t *testing.T) {
	t.Parallel()
	from := newWorkplace(t)
	to, token := newLockedWorkplace(t)
	for i := range 10 {
		from.pipe("1", fmt.Sprintf("config publish G/new-%d", i), exitOK)
	}
	for _, name := range []string{"G/edited", "G/deleted", "G/gray", "secret/deleted"} {
		from.pipe("1", "config publish "+name, exitOK)
	}
	to.pipe("2", "config publish G/edited", exitOK)
	to.pipe("2", "config publish G/gray --gray tag=canary", exitOK)
	for _, name := range []string{"G/deleted", "secret/deleted"} {
		to.pipe("2", "config publish "+name, exitOK)
		to.run("config delete "+name, exitOK)
	}
	importing := func(w *workplace, more ...string) string {
		got := run(t, Process{Environ: w.environ}, append([]string{"import", "--from", from.server.Addr(), "--skip", "services,accounts,switches"}, more...)...)
		return strings.Join(strings.Fields(got.stdout+got.stderr), " ")
	}

	// The list of such a user would lack the deletion.
	if got := importing(token("rw prod:G:config/*", "w prod:secret:config/*"), "--dry-run"); !strings.Contains(got, "not an administrator") {
		t.Errorf("a user who may not read all: got %s, want a refusal", got)
	}

	through, requests := to.counted("/config")
	got := importing(through)
	const known = 4 + 1 // the gray release takes a request of its own
	if requests.Load() != known || strings.Count(got, "was deleted in") != 2 || strings.Count(got, "was edited in") != 2 {
		t.Errorf("got %d requests for single configurations and %s; want %d, with 2 deleted and 2 edited", requests.Load(), got, known)
	}
	to.wantContent("G/new-9", "1")
	to.wantContent("G/edited", "2")
	to.run("config get G/deleted", exitFailed)
}

// BenchmarkCommands measures commands together with their servers, which have 200 items of each kind.
func BenchmarkCommands(b *testing.B) {
	full, empty := servertest.New(b), servertest.New(b)
	runAt := func(b *testing.B, s *servertest.Server, input, line string) {
		var notes strings.Builder
		p := Process{Args: append(strings.Fields(line), "-s", s.Addr()), Stdin: strings.NewReader(input), Stdout: io.Discard, Stderr: &notes}
		if code := Run(b.Context(), p); code != exitOK && code != exitDiffers {
			b.Fatalf("%s: exit code %d: %s", line, code, &notes)
		}
	}
	for i := range 200 {
		runAt(b, full, serviceFile(fmt.Sprint("server-", i), "G", "back"), "mcp publish -")
		runAt(b, full, "a: 1", fmt.Sprintf("config publish -n dev %d.yaml", i))
		resp, err := http.PostForm(full.URL()+"/nacos/v1/ns/instance", url.Values{
			"serviceName": {fmt.Sprint("service-", i)}, "ip": {"10.0.0.1"}, "port": {"80"}, "metadata": {"preserved.ip.delete.timeout=3600000"},
		})
		if err != nil {
			b.Fatal(err)
		}
		resp.Body.Close()
	}
	for _, c := range []struct {
		server *servertest.Server
		line   string
	}{
		{full, "mcp"},
		{full, "instances 10.0.0.1"},
		{empty, "import --dry-run --namespaces dev --skip services,accounts,switches --from " + full.Addr()},
	} {
		b.Run(strings.Fields(c.line)[0], func(b *testing.B) {
			for b.Loop() {
				runAt(b, c.server, "", c.line)
			}
		})
	}
}
