package server_test

import (
	"crypto/md5"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// BenchmarkRollouts reports the cores that three members need together while one of them watches a step of 20 rollouts,
// each with 1,000 listeners. The clients run in the same process, but are idle by then. One iteration is a second:
//
//	go test ./server -run '^$' -bench Rollouts -benchtime 20x
func BenchmarkRollouts(b *testing.B) {
	const rollouts, listeners = 20, 1000
	var clients sync.WaitGroup
	b.Cleanup(clients.Wait)
	members := servertest.NewCluster(b, 3, func(c *server.Config) { c.GRPC.ProbeAfter = time.Hour })
	send := func(method, path string, n int, body string) string {
		answer, _ := httpapitest.Send(b, method, fmt.Sprint(members[0].URL(), "/rollcall/v1", path, "dataId=c", n), body)
		if answer.Status != http.StatusOK {
			b.Fatalf("%s %s: %d %s", method, path, answer.Status, answer.Body)
		}
		return answer.Body
	}
	var keys []string
	for n := range rollouts {
		send("PUT", "/config?", n, "old")
		keys = append(keys, fmt.Sprintf(`{"group":%q,"dataId":"c%d","md5":"%x"}`, defaultGroup, n, md5.Sum([]byte("old"))))
	}
	for n := range listeners {
		clients.Go(listenToAll(b, members[n%len(members)], fmt.Sprintf("10.1.%d.%d", n/250, n%250+1), strings.Join(keys, ",")))
	}
	for n := range rollouts {
		send("POST", "/config/rollout?steps=10&hold=1h&minListeners=1000&", n, "new")
	}
	isWatched := func(n int) bool { return strings.Contains(send("GET", "/config/rollout?", n, ""), `"holdEnds"`) }
	for n := range rollouts {
		waittest.Until(b, "the step is delivered", func() bool { return isWatched(n) })
	}
	seconds := time.NewTicker(time.Second)
	defer seconds.Stop()
	before := processorTime(b)
	for b.Loop() {
		<-seconds.C
	}
	b.ReportMetric(float64(processorTime(b)-before)/float64(b.Elapsed()), "cores")
	for n := range rollouts {
		if !isWatched(n) {
			b.Errorf("rollout %d has ended", n)
		}
	}
}

// listenToAll connects a client that listens to keys. The result fetches their changes until the benchmark ends.
func listenToAll(b *testing.B, s *servertest.Server, ip, keys string) (fetch func()) {
	message := func(kind, body string) grpctest.Message {
		return grpctest.Message{Head: grpcv2.Head{Type: kind, ClientIP: ip, Headers: map[string]string{"app": ordersService, "notify": "true"}}, Body: body}
	}
	conn := grpctest.Dial(b, s.Addr())
	stream := conn.Open(b)
	stream.Send(b, message(grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"module":"config"},"abilityTable":{}}`))
	stream.Expect(b, grpcv2.SetupAck)
	if _, err := conn.Try(message(grpcv2.ConfigListen, `{"listen":true,"configListenContexts":[`+keys+`]}`)); err != nil {
		b.Fatal(err)
	}
	return func() {
		for {
			select {
			case frame := <-stream.Frames():
				var notice struct{ DataID string }
				if frame.Err != nil || json.Unmarshal(frame.Body, &notice) != nil {
					return
				}
				// After a failure, the step is not delivered.
				_, _ = conn.Try(message(grpcv2.ConfigQuery, fmt.Sprintf(`{"group":%q,"dataId":%q}`, defaultGroup, notice.DataID)))
			case <-b.Context().Done():
				return
			}
		}
	}
}

func processorTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
