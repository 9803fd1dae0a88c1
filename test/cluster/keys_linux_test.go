//go:build integration

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/cli"
)

const (
	keyClients = 20
	keysFile   = "?dataId=keys.yaml"
)

// addKey sets a key through a member: with the command for even clients, and with the route for odd ones. It returns
// the answer unless the edit was acknowledged.
func (m *member) addKey(t *testing.T, client int, key, value string) (refusal string) {
	if client%2 == 1 {
		status, answer := m.operate(http.MethodPost, "/config/keys"+keysFile, fmt.Sprintf(`{"edits":[{"op":"add","key":%q,"value":%q}]}`, key, value))
		if status == http.StatusOK {
			return ""
		}
		return fmt.Sprint(status, " ", string(answer))
	}
	var output strings.Builder
	args := []string{"config", "set-key", "--add", "--server", m.address(), "keys.yaml", key + "=" + value}
	if code := cli.Run(t.Context(), cli.Process{Args: args, Stdout: &output, Stderr: &output}); code != 0 {
		return fmt.Sprint("exit code ", code, ": ", &output)
	}
	return ""
}

// wantLines checks that each member has all lines in the configuration.
func wantLines(t *testing.T, members []*member, lines []string) {
	t.Helper()
	for _, m := range members {
		var content string
		until(t, m.IP+" is current", func() bool {
			list, current := m.configs("content=true")
			if current && len(list) == 1 {
				content = list[0].Content
			}
			return content != ""
		})
		for _, line := range lines {
			if !strings.Contains(content, "\n"+line+"\n") {
				t.Errorf("%s lacks the acknowledged edit %q", m.IP, line)
			}
		}
	}
}

func TestConcurrentKeyEditsAllSucceed(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	members[0].publish(t, "keys.yaml", "# shared\nfirst: 1\n")
	var lines []string
	for round := range 3 {
		var clients sync.WaitGroup
		for client := range keyClients {
			key := fmt.Sprintf("c%dr%d", client, round)
			lines = append(lines, key+": x")
			clients.Go(func() {
				if refusal := members[client%3].addKey(t, client, key, "x"); refusal != "" {
					t.Errorf("%s: %s", key, refusal)
				}
			})
		}
		clients.Wait()
	}
	if !t.Failed() {
		wantLines(t, members, lines)
	}
}

func TestOneOfTwoEditsOfAKeyIsRefused(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	members[0].publish(t, "keys.yaml", "# shared\npool: 0\n")
	for version := 1; version <= 10; version++ {
		var statuses [2]int
		var clients sync.WaitGroup
		for i := range statuses {
			body := fmt.Sprintf(`{"edits":[{"op":"set","key":"pool","value":"%d%d"}]}`, version, i)
			clients.Go(func() {
				statuses[i], _ = members[(version+i)%3].operate(http.MethodPost, fmt.Sprint("/config/keys", keysFile, "&ifVersion=", version), body)
			})
		}
		clients.Wait()
		winner, ok := map[[2]int]int{{200, 409}: 0, {409, 200}: 1}[statuses]
		if !ok {
			t.Fatalf("two edits of version %d got the statuses %v, want 200 and 409", version, statuses)
		}
		wantLines(t, members, []string{fmt.Sprint("pool: ", 10*version+winner)})
	}
}

func TestAcknowledgedKeyEditsOutlastTheLeader(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	members[0].publish(t, "keys.yaml", "# shared\nfirst: 1\n")
	var mu sync.Mutex
	var lines []string
	var stop atomic.Bool
	var clients sync.WaitGroup
	finish := func() {
		stop.Store(true)
		clients.Wait()
	}
	defer finish()
	for client := range keyClients {
		clients.Go(func() {
			for round := 0; !stop.Load(); round++ {
				key := fmt.Sprintf("c%dr%d", client, round)
				if members[(client+round)%3].addKey(t, client, key, "x") == "" {
					mu.Lock()
					lines = append(lines, key+": x")
					mu.Unlock()
				}
			}
		})
	}
	awaitEdits := func() {
		count := func() int {
			mu.Lock()
			defer mu.Unlock()
			return len(lines)
		}
		before := count()
		until(t, "further edits are acknowledged", func() bool { return count() >= before+2*keyClients })
	}
	awaitEdits()
	leader := leaderOf(t, members)
	leader.Stop(syscall.SIGKILL)
	awaitEdits()
	finish()
	leader.start()
	leader.Await()
	t.Logf("%d edits were acknowledged", len(lines))
	wantLines(t, members, lines)
}
