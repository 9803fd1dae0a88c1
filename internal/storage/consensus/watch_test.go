package consensus

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"
)

// logged collects log lines.
type logged struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logged) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// take returns the lines since the last call.
func (l *logged) take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.text.Reset()
	return l.text.String()
}

// TestLostMemberIsLoggedOnce stops and starts a member that does not lead, and then breaks
// the disk of the leader for a while.
func TestLostMemberIsLoggedOnce(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		var out logged
		c.logger = slog.New(slog.NewTextHandler(&out, nil))
		c.formEqual("a", "b", "c")
		time.Sleep(10 * time.Second)
		leader := c.leader()
		id := "a"
		if leader.cfg.ID == id {
			id = "b"
		}
		out.take()
		if err := c.members[id].stop(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		again := c.start(c.configs[id])
		until(t, "the member is ready again", again.isReady)
		time.Sleep(10 * time.Second)
		leader.disk.set(writesEntries, errors.New("broken"))
		time.Sleep(2 * time.Second)
		leader.disk.set(writesEntries, nil)
		time.Sleep(2 * time.Second)
		want := []string{
			`level=WARN msg="a member does not answer"`, `level=INFO msg="a member answers again"`,
			`level=ERROR msg="the disk does not accept writes; the cluster continues without this member"`, `level=INFO msg="the disk accepts writes again"`,
		}
		text := out.take()
		for line := range strings.Lines(text) {
			if strings.Contains(line, "the cluster has a new leader") { // as the restarted member sees it
				continue
			}
			if len(want) == 0 || !strings.Contains(line, want[0]) {
				t.Fatalf("unexpected: %s\nin\n%s", line, text)
			}
			want = want[1:]
		}
		if len(want) > 0 {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	})
}
