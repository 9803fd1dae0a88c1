package cli

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// startApps starts applications that listen to o.yaml and register an instance of orders. One that
// gets the content "crash" ends at once. The function returns how many have ended.
func (w *workplace) startApps(n int, names ...string) (crashed *atomic.Int32) {
	w.t.Helper()
	if names == nil {
		names = []string{"shop", "unknown"}
	}
	crashed = new(atomic.Int32)
	var running sync.WaitGroup
	w.t.Cleanup(running.Wait)
	for i := range n {
		ip := fmt.Sprint("127.21.0.", i+1)
		options := []rollcall.Option{
			rollcall.WithServers(w.server.Addr()), rollcall.WithGRPCPort(w.grpcPort()), rollcall.WithProtocol(rollcall.GRPC),
			rollcall.WithNamespace("prod"), rollcall.WithLocalIP(ip), rollcall.WithAppName(names[i%len(names)]), rollcall.WithTimeout(patience),
		}
		naming, err := rollcall.New(options...)
		if err != nil {
			w.t.Fatal(err)
		}
		client, err := configs.New(options...)
		if err != nil {
			w.t.Fatal(err)
		}
		stop := func() { client.Close(); _ = naming.Close() }
		w.t.Cleanup(stop)
		watch, err := client.Watch(w.t.Context(), configs.Key{DataID: "o.yaml"})
		if err == nil {
			_, err = naming.Register(w.t.Context(), rollcall.Service{Name: "orders"}, rollcall.NewInstance(ip, 8080))
		}
		if err != nil {
			w.t.Fatal(err)
		}
		running.Go(func() {
			for c := range watch.Changes() {
				if c.Content == "crash" {
					crashed.Add(1)
					stop()
				}
			}
		})
	}
	waittest.Until(w.t, "all applications listen", func() bool {
		return strings.Contains(w.run("config status o.yaml", exitOK).stdout, fmt.Sprintf("Up to date: %d of %[1]d", n))
	})
	return crashed
}

func TestConfigWait(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: 1", "config publish o.yaml", exitOK)
	w.startApps(3)
	w.pipe("a: 2", "config publish o.yaml --wait", exitOK, "3 of 3 listeners")
	w.run("config status", exitOK, "o.yaml", "shop", "orders", "127.21.0.3")
	if got := w.run("clients", exitOK, "app orders").stdout; strings.Contains(got, "unknown") {
		t.Errorf("a client is not named after its application:\n%s", got)
	}

	// This client listens, and never fetches.
	stuck := grpctest.Dial(t, w.server.Addr())
	stream := stuck.Open(t)
	stream.Say(t, grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"module":"config","AppName":"stuck"},"abilityTable":{}}`)
	stream.Expect(t, grpcv2.SetupAck)
	if _, err := stuck.Try(grpctest.Message{
		Head: grpcv2.Head{Type: grpcv2.ConfigListen}, Body: `{"configListenContexts":[{"tenant":"prod","group":"DEFAULT_GROUP","dataId":"o.yaml","md5":""}]}`,
	}); err != nil {
		t.Fatal(err)
	}
	w.pipe("a: 3", "config publish o.yaml --wait-timeout 100ms", exitFailed, "the change is stored", "stuck", "has not fetched version 3")
	w.write("git/G/unheard", "x")
	w.write("git/G/too", "x")
	w.run("config apply --wait @git", exitOK, "no client listens")
	w.run("config apply --min-listeners 1 --wait-timeout 100ms @git", exitFailed, "has only 0 listeners")
	w.write("git/DEFAULT_GROUP/o.yaml", "a: 3")
	w.run("config apply --wait-timeout 100ms @git", exitFailed, "3 unchanged", "stuck", "of 4 listeners did not fetch")
	w.write("next", "a: 4")
	w.run("config rollout o.yaml @next --steps 100 --hold 0s --wait-timeout 100ms", exitFailed, "unfinished at 100%", "stuck")
	w.wantContent("o.yaml", "a: 3")

	w.run("config abort o.yaml", exitOK)
	waiting := startWith(t, w.environ, w.words("config publish --wait o.yaml @next")...)
	waiting.waitFor("waiting")
	w.pipe("a: 5", "config publish o.yaml", exitOK)
	waiting.waitFor("has replaced version 6")
}

func TestRollout(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.write("next", "a: 2")
	w.run("config rollout o.yaml @next", exitFailed, "existing configuration")
	w.pipe("a: 1", "config publish o.yaml", exitOK)
	w.run("config rollout o.yaml @next", exitFailed, "would test nothing")
	w.run("config rollout o.yaml @next --steps 50%,10%", exitUsage, "ascending")
	w.startApps(6)

	interrupted := startWith(t, w.environ, w.words("config rollout o.yaml @next --steps 50% --hold 1h")...)
	interrupted.waitFor("watching them")
	if got := interrupted.interrupt(); got.code != exitFailed || !strings.Contains(got.stderr, "rollcall config abort o.yaml") {
		t.Errorf("after an interruption: %+v", got)
	}
	w.run("config status o.yaml", exitOK, "50% of the gRPC clients", "run it again", "rollcall config promote o.yaml")
	w.run("config rollback o.yaml", exitFailed, "unfinished rollout")
	w.pipe("a: 3", "config rollout o.yaml -", exitFailed, "different content")
	w.run("config rollout o.yaml @next --steps 10%,90% --hold 0s", exitOK, "continuing the rollout of o.yaml at 50%", "promoted", "6 of 6 listeners")
	w.wantContent("o.yaml", "a: 2")

	w.write("next", "a: 3")
	overtaken := startWith(t, w.environ, w.words("config rollout o.yaml @next --steps 50% --hold 1h")...)
	overtaken.waitFor("watching them")
	w.pipe("a: hotfix", "config publish o.yaml", exitOK, "gray release for 50% of the gRPC clients is still active")
	overtaken.waitFor("which a promotion would overwrite")
	advice := overtaken.stderr.String()
	const accept = "--accept 'overtaken prod/DEFAULT_GROUP/o.yaml@"
	if !strings.Contains(advice, "config promote "+accept) || strings.Contains(advice, "config promote o.yaml") {
		t.Errorf("the advice must name the promotion that the server accepts:\n%s", advice)
	}
	w.run("config rollout o.yaml @next --steps 50% --hold 0s", exitFailed, "cannot continue", "would undo version")
	w.run("config status o.yaml", exitOK, "gray release would undo version", "config promote "+accept)
	w.run("config promote o.yaml", exitFailed, accept, "a promotion would undo that version", "config abort o.yaml")
	w.wantContent("o.yaml", "a: hotfix")
	w.run("config search 3", exitOK, "o.yaml (gray release percent):1: a: 3")
	w.run("config promote o.yaml --force --wait", exitOK, "6 of 6")
	w.wantContent("o.yaml", "a: 3")
}

func TestRolloutStopsAndExplains(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: 1", "config publish o.yaml", exitOK)
	crashed := w.startApps(6, "orders", "unknown")
	got := w.pipe("crash", "config rollout o.yaml - --steps 1% --hold 1h", exitFailed, "stopped at", "rolled back", "orders", "removed")
	if n := crashed.Load(); n != 1 {
		t.Errorf("%d of 6 applications crashed, want 1", n)
	}
	w.wantContent("o.yaml", "a: 1")
	w.run("config abort o.yaml", exitFailed, "no gray release")

	instance := regexp.MustCompile(`127\.21\.0\.\d:8080`).FindString(got.stdout)
	w.run("why orders "+instance, exitFailed, "config fetched", "o.yaml", "by IP address only")
	w.run("history orders", exitOK, "after a client at its address fetched version", "of o.yaml", "by IP address only")
}

func TestOutageIsVisible(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: 1", "config publish o.yaml", exitOK)
	w.startApps(3, "orders")
	w.run("status", exitOK, "none")
	caller := startWith(t, w.environ, w.words("watch orders")...)
	caller.waitFor("127.21.0.3")

	const loss = "3 of 3 clients stopped after fetching version 2 of o.yaml"
	w.pipe("crash", "config publish o.yaml --wait --observe 1m", exitFailed, loss, "127.21.0.2", "config rollback")
	w.run("config status o.yaml", exitOK, loss, "to go back")
	w.run("config status", exitOK, loss)
	waittest.Until(t, "the outage is linked to the version", func() bool { return strings.Contains(w.run("status", exitOK).stdout, "config rollback") })
	w.run("status", exitOK, "Service orders (namespace prod) is down", "rollcall config rollback --namespace prod o.yaml 1")
	w.run("doctor", exitFailed, "Service orders (namespace prod) is down")
	w.run("why orders", exitOK, "is down", "version 2 of o.yaml")
	w.run("why orders --json", exitOK, `"id": "service-down:prod/DEFAULT_GROUP/orders"`, "服务 orders（命名空间 prod）不可用：", `"rollbackTo": 1`)
	w.run("notify test", exitFailed, "has no notification targets")
}

func TestEndOfAGrayReleaseIsNoDeletion(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: 1\n", "config publish p.yaml", exitOK)
	w.pipe("a: 2\n", "config publish --gray 10% p.yaml", exitOK)
	w.run("config promote p.yaml", exitOK)
	w.run("config diff p.yaml 4", exitOK, "whose clients switched to version 3", "the contents are equal")
	w.wantContent("p.yaml 4", "a: 2\n")
	w.pipe("a: 3\n", "config publish --gray 10% p.yaml", exitOK)
	w.run("config abort p.yaml", exitOK)
	w.pipe("a: 4\n", "config publish p.yaml", exitOK)
	w.run("config diff p.yaml 6", exitOK, "-a: 3\n+a: 2\n")
	w.run("config diff p.yaml 6 7", exitOK, "-a: 2\n+a: 4\n")
	w.pipe("a: 5\n", "config publish --gray 10% p.yaml", exitOK)
	w.run("config delete p.yaml", exitOK)
	w.run("config get p.yaml 9", exitFailed, "has no content")
	w.run("config get p.yaml 10", exitFailed, "has no content")
}
