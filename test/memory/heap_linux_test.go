//go:build integration && !race

package memory

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/test/processtest"
)

// The budgets of the live heap, in bytes. Each is about 7 % above what the test logs. Raise one only for a feature
// that is worth it to all users, and lower it after a saving.
const (
	emptyBudget        = 3_300_000
	httpBudget         = 455
	grpcBudget         = 485
	subscriptionBudget = 480
	listenBudget       = 490 // for four configurations, because one would be within the noise
)

const (
	// connections is the number of clients that share the load.
	connections = 10
	// step is the number of items whose memory is measured. As many are added before, to fill the buffers
	// of fixed size.
	step = 10_000
	// threeEntries is the metadata of an instance. It needs no heartbeats, however slow the machine is.
	threeEntries = `{` + lasting + `,"version":"1.0.0"}`
	// paddingBytes is the size of an unused field in each request. No item may keep the padding in memory.
	paddingBytes = 8 << 10
)

// TestHeapBudgets limits what a server keeps, with all of its components.
func TestHeapBudgets(t *testing.T) {
	program := *binary
	if program == "" {
		// The budgets are for the program as it is shipped, without gRPC's trace pages. The tags of `make check` come later and win.
		t.Setenv("GOFLAGS", "-tags=grpcnotrace "+os.Getenv("GOFLAGS"))
		program = processtest.Build(t)
	}
	t.Run("empty server", func(t *testing.T) {
		startProfiled(t, program).checkHeap(t, 0, 1, emptyBudget)
	})
	for _, tt := range []struct {
		name   string
		budget int64
		module string // of the gRPC connections
		add    func(c *caller, n int) error
	}{
		{"HTTP instance", httpBudget, "naming", (*caller).registerOverHTTP},
		{"gRPC instance", grpcBudget, "naming", (*caller).registerOverGRPC},
		{"subscription", subscriptionBudget, "naming", (*caller).subscribe},
		{"listener", listenBudget, "config", (*caller).listen},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := startProfiled(t, program)
			var callers []*caller
			for range connections {
				callers = append(callers, s.newCaller(t, tt.module))
			}
			addItems(t, callers, 0, tt.add)
			before := s.leastHeap(t)
			addItems(t, callers, step, tt.add)
			s.checkHeap(t, before, step, tt.budget)
		})
	}
}

// profiled is a server that serves its profiles.
type profiled struct {
	*server
	profiles string // URL
}

var profilesLine = regexp.MustCompile(`http://[\d.:]+/debug/pprof/`)

func startProfiled(t *testing.T, program string) profiled {
	// Some buffers exist once for each processor. Without samples, the profiles take no memory themselves.
	s := start(t, scale{binary: program, env: []string{"GOMAXPROCS=2", "GODEBUG=memprofilerate=0"}}, "--pprof-listen=127.0.0.1:0")
	return profiled{s, string(profilesLine.Find(s.Output()))}
}

var heapLine = regexp.MustCompile(`# HeapAlloc = (\d+)`)

// heap returns the size of the heap after a garbage collection.
func (s profiled) heap(t *testing.T) int64 {
	t.Helper()
	response, err := s.client.Get(s.profiles + "heap?gc=1&debug=1")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	profile, err := io.ReadAll(response.Body)
	found := heapLine.FindSubmatch(profile)
	if err != nil || found == nil {
		t.Fatalf("the profile has no size of the heap: %v", err)
	}
	size, _ := strconv.ParseInt(string(found[1]), 10, 64)
	return size
}

// leastHeap returns the smallest of several sizes. Pools and work in the background only ever add to the heap.
func (s profiled) leastHeap(t *testing.T) int64 {
	t.Helper()
	s.await(t, get("", operator+"/applications?pageSize=1"), "") // the monitor of problems takes its queued events
	least := int64(math.MaxInt64)
	pause := time.NewTicker(50 * time.Millisecond)
	defer pause.Stop()
	for range 6 {
		<-pause.C
		least = min(least, s.heap(t))
	}
	return least
}

// checkHeap waits until the items that were added since the heap had the size before are within their budget.
func (s profiled) checkHeap(t *testing.T, before, items, budget int64) {
	t.Helper()
	for limit := time.Now().Add(time.Minute); ; {
		each := (s.leastHeap(t) - before) / items
		if each <= budget {
			t.Logf("%d bytes, of a budget of %d", each, budget)
			return
		}
		if time.Now().After(limit) {
			t.Fatalf("it takes %d bytes of heap, want at most %d", each, budget)
		}
	}
}

// addItems adds the items from a number on. Consecutive ones belong to different callers.
func addItems(t *testing.T, callers []*caller, first int, add func(*caller, int) error) {
	var all sync.WaitGroup
	for i, c := range callers {
		all.Go(func() {
			for n := first + i; n < first+step; n += len(callers) {
				if err := add(c, n); err != nil {
					t.Errorf("item %d: %v", n, err)
					return
				}
			}
		})
	}
	all.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

// caller is a client with a connection for HTTP and one for gRPC.
type caller struct {
	address string
	http    *http.Client
	grpc    *grpctest.Client
}

func (s profiled) newCaller(t *testing.T, module string) *caller {
	c := &caller{address: s.address, http: &http.Client{Transport: &http.Transport{}}, grpc: grpctest.Dial(t, s.address)}
	t.Cleanup(c.http.CloseIdleConnections)
	stream := c.grpc.Open(t)
	stream.Say(t, grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v3.0.3","labels":{"source":"sdk","module":"`+module+`"},"abilityTable":{"fuzzyWatch":true}}`)
	stream.Expect(t, grpcv2.SetupAck)
	var acknowledging sync.WaitGroup
	t.Cleanup(acknowledging.Wait)
	acknowledging.Go(func() { acknowledge(t, stream) })
	return c
}

// acknowledge answers the pushes of a stream until the test ends.
func acknowledge(t *testing.T, stream *grpctest.Stream) {
	for {
		select {
		case <-t.Context().Done():
			return
		case f := <-stream.Frames():
			var push struct{ RequestID string }
			if f.Err != nil || json.Unmarshal(f.Body, &push) != nil {
				return
			}
			stream.Say(t, "NotifySubscriberResponse", fmt.Sprintf(`{"resultCode":200,"requestId":%q}`, push.RequestID))
		}
	}
}

// serviceOf and ipOf describe the nth item. A service has one for each connection.
func serviceOf(n int) string { return fmt.Sprint("service-", n/connections) }
func ipOf(n int) string      { return fmt.Sprintf("10.100.%d.%d", n>>8, n&255) }

func padding() string { return strings.Repeat("x", paddingBytes) }

func (c *caller) registerOverHTTP(n int) error {
	form := url.Values{"serviceName": {serviceOf(n)}, "ip": {ipOf(n)}, "port": {"8080"}, "metadata": {threeEntries}}
	form.Set("padding", padding())
	query := url.Values{"groupName": {"DEFAULT_GROUP"}, "clusterName": {"DEFAULT"}, "app": {"shop"}, "padding": {padding()}}
	response, err := c.http.PostForm("http://"+c.address+"/nacos/v1/ns/instance?"+query.Encode(), form)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err == nil && string(answer) != "ok" {
		return fmt.Errorf("got %s", answer)
	}
	return err
}

func (c *caller) registerOverGRPC(n int) error {
	const instance = `{"ip":%q,"port":8080,"weight":1,"healthy":true,"enabled":true,"ephemeral":true,"clusterName":"DEFAULT","metadata":%s}`
	return c.call(grpcv2.InstanceType, `{"type":"registerInstance","namespace":"public","groupName":"DEFAULT_GROUP","serviceName":%q,"instance":`+instance+`}`,
		serviceOf(n), ipOf(n), threeEntries)
}

func (c *caller) subscribe(n int) error {
	return c.call(grpcv2.SubscribeService, `{"namespace":"public","groupName":"DEFAULT_GROUP","serviceName":%q,"clusters":"","subscribe":true}`, serviceOf(n))
}

func (c *caller) listen(n int) error {
	contexts := numbered(4, `{"tenant":"","group":"DEFAULT_GROUP","dataId":"`+serviceOf(n)+`-%d.yaml","md5":""}`, ",")
	return c.call(grpcv2.ConfigListen, `{"listen":true,"configListenContexts":[%s]}`, contexts)
}

func (c *caller) call(requestType, format string, values ...any) error {
	head := grpcv2.Head{Type: requestType, ClientIP: "127.0.0.1", Headers: map[string]string{"padding": padding()}}
	answer, err := c.grpc.Try(grpctest.Message{Head: head, Body: fmt.Sprintf(format, values...)})
	if err == nil && !strings.Contains(string(answer.Body), `"resultCode":200`) {
		return fmt.Errorf("got %s", answer.Body)
	}
	return err
}
