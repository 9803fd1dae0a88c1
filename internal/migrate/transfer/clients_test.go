package transfer

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// busyNacos collects listeners as Nacos 2.5.1 does: a pool of threads needs some time for each call,
// and a call that has waited for 500 ms gets an empty list. A client listens to the data ID c7.
func busyNacos(threads int, each time.Duration) *admin.Server {
	pool := make(chan struct{}, threads)
	return admin.New("old", func(_ context.Context, r admin.Request) ([]byte, error) {
		if r.Path == "/nacos/v1/ns/operator/metrics" {
			return []byte(`{"status":"UP"}`), nil
		}
		if r.Path != "/nacos/v1/cs/configs/listener" {
			return nil, &admin.RequestError{Status: http.StatusNotFound, UnknownPath: true, Err: errors.New("no such path")}
		}
		collected := make(chan struct{})
		go func() {
			pool <- struct{}{}
			time.Sleep(each)
			<-pool
			close(collected)
		}()
		select {
		case <-collected:
			if r.Query.Get("dataId") == "c7" {
				return []byte(`{"lisentersGroupkeyStatus":{"10.0.0.7":"x"}}`), nil
			}
		case <-time.After(500 * time.Millisecond):
		}
		return []byte(`{"lisentersGroupkeyStatus":{}}`), nil
	})
}

func TestListenersOfBusyNacos(t *testing.T) {
	for name, c := range map[string]struct {
		threads int
		each    time.Duration
		clients int
		unknown string
	}{
		"four threads": {threads: 4, each: 200 * time.Millisecond, clients: 1},
		"one thread":   {threads: 1, each: 200 * time.Millisecond, clients: 1},
		"too slow":     {threads: 4, each: 2 * time.Second, unknown: "too busy"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var keys []admin.Listed
				for n := range 320 {
					keys = append(keys, admin.Listed{Key: admin.Key{Namespace: admin.Public, Group: "G", DataID: fmt.Sprint("c", n)}})
				}
				r := &run{from: busyNacos(c.threads, c.each), clients: make(map[string]*Client)}
				if err := r.listeners(t.Context(), keys); err != nil {
					t.Fatal(err)
				}
				if len(r.clients) != c.clients {
					t.Errorf("found %d clients, want %d", len(r.clients), c.clients)
				}
				checkOnlyItem(t, "unknown", r.report.Unknown, c.unknown)
				time.Sleep(time.Hour) // the pool finishes its work
			})
		})
	}
}

func TestConnectionsOfCluster(t *testing.T) {
	node := func(connections, load string) *admin.Server {
		return fakeServer(map[string]string{
			"/nacos/v1/ns/operator/metrics": `{"status":"UP"}`,
			"/nacos/v2/core/loader/current": connections,
			"/nacos/v2/core/loader/cluster": load,
		}, nil)
	}
	const load = `{"memberCount":2,"metricsCount":2,"total":1}`
	idle := node(`{}`, load)
	used := node(`{"id":{"metaInfo":{"clientIp":"","remoteIp":"10.0.0.7"}}}`, load)
	for name, c := range map[string]struct {
		nodes            []*admin.Server
		clients, unknown string
	}{
		"all nodes are asked": {nodes: []*admin.Server{idle, used}, clients: "10.0.0.7"},
		"one is not named":    {nodes: []*admin.Server{idle}, unknown: "List all nodes"},
		"one does not report": {nodes: []*admin.Server{node(`{}`, `{"memberCount":2,"metricsCount":1}`)}, unknown: "only 1 of its 2 nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			r := &run{Options: Options{Nodes: c.nodes, OwnApps: []string{"rollcall-cli"}}, from: c.nodes[0], clients: make(map[string]*Client)}
			if err := r.connections(t.Context()); err != nil {
				t.Fatal(err)
			}
			var addresses []string
			for _, client := range r.sortedClients() {
				addresses = append(addresses, client.Address)
			}
			if got := strings.Join(addresses, " "); got != c.clients {
				t.Errorf("clients %q, want %q", got, c.clients)
			}
			checkOnlyItem(t, "unknown", r.report.Unknown, c.unknown)
		})
	}
}

func TestSubscriberOfAServiceWithoutInstances(t *testing.T) {
	const ids = `{"code":0,"data":["1_10.0.0.5_5","10.0.0.2:80#false","10.0.0.36:40000#true"]}`
	for version, answers := range map[string]map[string]string{
		"2.x": {
			"/nacos/v1/ns/operator/metrics":      `{"status":"UP"}`,
			"/nacos/v2/ns/client/list":           ids,
			"/nacos/v2/ns/client/subscribe/list": `{"code":0,"data":[{"namespace":"dev","group":"G","serviceName":"job","subscriberInfo":{"app":"a"}}]}`,
		},
		"3.x": {
			"/nacos/v3/admin/core/state":               `{"version":"3"}`,
			"/nacos/v3/admin/ns/client/list":           ids,
			"/nacos/v3/admin/ns/client/subscribe/list": `{"code":0,"data":[{"namespaceId":"dev","groupName":"G","serviceName":"job","subscriberInfo":{"appName":"a"}}]}`,
		},
	} {
		from := admin.New("old", func(_ context.Context, r admin.Request) ([]byte, error) {
			if answers[r.Path] == "" {
				return nil, &admin.RequestError{Status: http.StatusNotFound, UnknownPath: true, Err: errors.New("no such path")}
			}
			return []byte(answers[r.Path]), nil
		})
		r := &run{from: from, clients: map[string]*Client{}}
		err := r.httpSubscribers(t.Context())
		if got := fmt.Sprint(r.sortedClients()); err != nil || got != "[{10.0.0.36 [a] map[subscribes to:[dev/G/job]]}]" {
			t.Errorf("Nacos %s: got %s, %v, %v", version, got, r.report.Unknown, err)
		}
	}
}
