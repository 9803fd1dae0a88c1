//go:build integration

package cluster

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/test/processtest"
)

const rolloutPath = "/config/rollout?dataId=steps"

// listenToSteps publishes the configuration of these tests, and starts listeners with addresses of their own.
func listenToSteps(t *testing.T, count int, members ...*member) (clients []*configs.Client) {
	t.Helper()
	members[0].publish(t, "steps", "old")
	var servers []string
	for _, m := range members {
		servers = append(servers, m.address())
	}
	for n := range count {
		c, err := configs.New(rollcall.WithServers(servers...), rollcall.WithProtocol(rollcall.GRPC), rollcall.WithLocalIP(fmt.Sprint("10.0.0.", n+1)),
			rollcall.WithAppName("orders"), rollcall.WithTimeout(patience), rollcall.WithLogger(slog.New(slog.DiscardHandler)))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		if _, err := c.Watch(t.Context(), configs.Key{DataID: "steps"}); err != nil {
			t.Fatal(err)
		}
		clients = append(clients, c)
	}
	return clients
}

// startRollout repeats the start of a rollout until it is accepted. An empty content continues one.
func (m *member) startRollout(t *testing.T, params, content string) {
	t.Helper()
	until(t, "the rollout starts", func() bool {
		status, _ := m.operate(http.MethodPost, rolloutPath+params, content)
		return status == http.StatusOK
	})
}

func (m *member) awaitRollout(t *testing.T, what string, is func(opsv1.Rollout) bool) (got opsv1.Rollout) {
	t.Helper()
	until(t, what, func() bool {
		got = opsv1.Rollout{}
		status, body := m.operate(http.MethodGet, rolloutPath, "")
		return status == http.StatusOK && json.Unmarshal(body, &got) == nil && is(got)
	})
	return got
}

func hasState(state string) func(opsv1.Rollout) bool {
	return func(r opsv1.Rollout) bool { return r.State == state }
}

// The timer of the hold fires before the server has read the end of the canary's connection.
func TestFrozenServerPromotesNothing(t *testing.T) {
	t.Parallel()
	m := prepareMembers(t, 1)[0]
	m.start()
	m.Await()
	canary := listenToSteps(t, 1, m)[0]
	m.startRollout(t, "&steps=50&hold=8s&minListeners=1", "new")
	holdEnds := m.awaitRollout(t, "the hold begins", func(r opsv1.Rollout) bool { return r.HoldEnds != 0 }).HoldEnds
	m.Signal(syscall.SIGSTOP)
	canary.Close()
	until(t, "the hold is over", func() bool { return time.Now().UnixMilli() > holdEnds+1000 })
	m.Signal(syscall.SIGCONT)
	if got := m.awaitRollout(t, "the rollout ends", func(r opsv1.Rollout) bool { return r.Ended != 0 }); got.State != opsv1.RolloutAborted {
		t.Errorf("the rollout is %s, want an abort", got.State)
	}
}

// A member of v1.4 runs a rollout when the upgrade begins. Steps need the new data format, so the upgraded members
// continue the rollout only when all are upgraded.
func TestRolloutDuringAnUpgrade(t *testing.T) {
	released := processtest.BuildPrevious(t)
	t.Parallel()
	members := prepareMembers(t, 3)
	for _, m := range members {
		m.Binary = released
	}
	startCluster(t, members)
	upgrade := func(m *member) {
		m.drain(t)
		m.Stop(syscall.SIGTERM)
		m.Binary = thisVersion
		m.start()
		m.Await()
	}
	first, runner, last := members[0], members[1], members[2]
	listenToSteps(t, 4, members...)
	runner.startRollout(t, "&steps=25,75&hold=1h&minListeners=4", "new")

	upgrade(first)
	first.awaitRollout(t, "the old member goes on", hasState(opsv1.RolloutRunning))
	upgrade(runner)
	if got := first.awaitRollout(t, "the rollout is unfinished", hasState(opsv1.RolloutUnfinished)); fmt.Sprint(got.Steps) != "[25 75]" {
		t.Errorf("the unfinished rollout has the steps %v, want 25 and 75", got.Steps)
	}
	until(t, "the old member is named", func() bool {
		status, body := first.operate(http.MethodPost, rolloutPath, "")
		if status == http.StatusOK {
			t.Fatalf("the rollout continues with a member of v1.4: %s", body)
		}
		return strings.Contains(string(body), "finish the upgrade") && strings.Contains(string(body), last.clusterAddress())
	})

	upgrade(last)
	first.startRollout(t, "&hold=1s", "")
	if got := last.awaitRollout(t, "the rollout is promoted", hasState(opsv1.RolloutPromoted)); got.Percent != 75 {
		t.Errorf("the last step was %d%%, want 75%%", got.Percent)
	}
}
