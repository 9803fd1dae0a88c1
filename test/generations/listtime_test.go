package generations

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

var lastRefTime = regexp.MustCompile(`"lastRefTime":(\d+)`)

func timeOfList(t *testing.T, answer string) int64 {
	t.Helper()
	match := lastRefTime.FindStringSubmatch(answer)
	if match == nil {
		t.Fatalf("%s has no lastRefTime", answer)
	}
	millis, _ := strconv.ParseInt(match[1], 10, 64)
	return millis
}

// later waits until the clock has passed a time, and returns the new time.
func later(t *testing.T, millis int64) int64 {
	t.Helper()
	waittest.Until(t, "the clock advances", func() bool { return time.Now().UnixMilli() > millis })
	return time.Now().UnixMilli()
}

func TestListsHaveTheTimeAtWhichTheyAreGiven(t *testing.T) {
	t.Parallel()
	running := servertest.New(t)
	s := connect(t, running)
	s.http(t, "POST", "/v1/ns/instance", query(base("dated", "metadata=preserved.ip.delete.timeout=3600000,preserved.heart.beat.timeout=3600000")...))
	c := grpctest.Dial(t, running.Addr())
	setUp(t, c)
	ask := func(kind, members string) func() string {
		return func() string {
			return string(c.Call(t, kind, `{"namespace":"public","groupName":"g",`+members+`}`).Body)
		}
	}
	get := func(path string, params ...string) func() string {
		return func() string { return s.http(t, "GET", path, query(params...)) }
	}
	var given int64
	for name, list := range map[string]func() string{
		"0.9":                get("/v1/ns/api/srvIPXT", "dom=g@@dated"),
		"v1":                 get("/v1/ns/instance/list", "serviceName=g@@dated"),
		"v1, absent":         get("/v1/ns/instance/list", "serviceName=g@@absent"),
		"v2":                 get("/v2/ns/instance/list", "serviceName=dated", "groupName=g"),
		"v2, absent":         get("/v2/ns/instance/list", "serviceName=absent", "groupName=g"),
		"gRPC query":         ask("ServiceQueryRequest", `"serviceName":"dated"`),
		"gRPC query, absent": ask("ServiceQueryRequest", `"serviceName":"absent"`),
		"gRPC subscription":  ask("SubscribeServiceRequest", `"serviceName":"dated","subscribe":true`),
	} {
		before := later(t, max(given, time.Now().UnixMilli()+5))
		given = timeOfList(t, list())
		if after := time.Now().UnixMilli(); given < before || given > after {
			t.Errorf("%s: the list has the time %d, want one from %d to %d", name, given, before, after)
		}
	}

	// A repeated registration is pushed, although it leaves the revision as it is.
	listeners := []*listener{subscribeGRPC(t, running.Addr(), "dated"), s.subscribeUDP(t, "dated")}
	before := later(t, given)
	s.http(t, "POST", "/v1/ns/instance", query(base("dated", "metadata=preserved.ip.delete.timeout=3600000,preserved.heart.beat.timeout=3600000")...))
	for _, l := range listeners {
		waittest.Until(t, l.name+" gets a list with the time of the push", func() bool {
			seen := l.seen()
			return len(seen) > 0 && seen[len(seen)-1].LastRefTime >= before
		})
	}
}

func TestListTimeDoesNotFallWithTheClock(t *testing.T) {
	t.Parallel()
	first := servertest.New(t)
	first.Stop(t)
	// The clock was an hour ahead in that run.
	given := time.Now().Add(time.Hour).UnixMilli()
	if err := os.WriteFile(filepath.Join(first.DataDir(), "list-time"), fmt.Appendln(nil, given, 0), 0o600); err != nil {
		t.Fatal(err)
	}
	for run := range 2 {
		running := servertest.New(t, servertest.WithDataDir(first.DataDir()))
		s := connect(t, running)
		for _, method := range []string{"POST", "DELETE"} {
			s.http(t, method, "/v1/ns/instance", query(base("dated")...))
			next := timeOfList(t, s.http(t, "GET", "/v1/ns/instance/list", query("serviceName=g@@dated")))
			if next <= given {
				t.Errorf("run %d: after a %s, the list has the time %d, want more than %d", run, method, next, given)
			}
			given = next
		}
		running.Stop(t)
	}
}
