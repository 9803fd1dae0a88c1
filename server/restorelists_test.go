package server

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
)

// subscribeInTurn subscribes to services at a member, like the Java SDK, and returns the stream of pushes.
func (m *team) subscribeInTurn(i int, services ...string) *grpctest.Stream {
	m.t.Helper()
	c := grpctest.Dial(m.t, m.server(i))
	stream := c.Open(m.t)
	stream.Say(m.t, "ConnectionSetupRequest", `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"source":"sdk","module":"naming"},"abilityTable":{}}`)
	stream.Expect(m.t, "SetupAckRequest")
	for _, service := range services {
		c.Call(m.t, "SubscribeServiceRequest", fmt.Sprintf(`{"serviceName":%q,"groupName":"DEFAULT_GROUP","subscribe":true}`, service))
	}
	return stream
}

// nextPush returns the body of the next push of a list.
func nextPush(t *testing.T, stream *grpctest.Stream) string {
	t.Helper()
	for {
		if f := stream.Next(t); f.Type == "NotifySubscriberRequest" {
			return string(f.Body)
		}
	}
}

// TestRestoredClusterPushesNoEmptyList checks all members, because only one of them loads the backup.
func TestRestoredClusterPushesNoEmptyList(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("make check runs it: it waits for several elections")
	}
	file := filepath.Join(t.TempDir(), "backup")
	backup := newTeam(t, 1).call(0, http.MethodGet, "/rollcall/v1/backup")
	if err := os.WriteFile(file, []byte(backup), 0o600); err != nil {
		t.Fatal(err)
	}
	m := newTeam(t, 3, func(c *Config) {
		c.Restore = file
		c.Recovery.ReconnectTime = 5 * time.Minute
	})
	for i := range m.members {
		back := fmt.Sprint("back-", i)
		m.call(i, http.MethodPost, "/nacos/v1/ns/instance?ip=127.0.0.1&port=1&serviceName="+back)
		late := fmt.Sprint("late-", i)
		stream := m.subscribeInTurn(i, late, back)
		if push := nextPush(t, stream); !strings.Contains(push, back) {
			t.Errorf("member %d pushed %s, want only the service whose provider is back", i, push)
			continue
		}
		m.call(i, http.MethodPost, "/nacos/v1/ns/instance?ip=127.0.0.1&port=2&serviceName="+late)
		push := nextPush(t, stream)
		for !strings.Contains(push, late) {
			push = nextPush(t, stream)
		}
		if !strings.Contains(push, `"port":2`) {
			t.Errorf("member %d pushed %s, want the provider", i, push)
		}
	}
}

func TestClusterWithoutABackupPushesEmptyLists(t *testing.T) {
	t.Parallel()
	_, _, backups := withEncryptedBackups(t)
	m := newTeam(t, 3, backups, func(c *Config) {
		c.RestoreOptions.IfEmpty = true
		c.Recovery.ReconnectTime = 5 * time.Minute
	})
	for i := range m.members {
		if push := nextPush(t, m.subscribeInTurn(i, "orders")); !strings.Contains(push, `"hosts":[]`) {
			t.Errorf("member %d pushed %s, want an empty list", i, push)
		}
	}
}
