package consensus

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// The newest protocol versions of earlier releases.
const (
	tooOldVersion   = 8
	previousVersion = 9
)

// releasedHello returns the hello of an earlier release.
func releasedHello(id string, version int) []byte {
	text := fmt.Sprintf(`{"id":%q,"epoch":9,"run":"old","address":%q,"oldest":1,"newest":%d,"stream":"call"}`, id, at(id), version)
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...)
}

// startReleased starts a server that greets like an earlier release.
func (c *trio) startReleased(t *testing.T, id string, version int) {
	c.startAnswering(t, id, version, nil)
}

// startAnswering is like [trio.startReleased], and gives each answer a body.
func (c *trio) startAnswering(t *testing.T, id string, version int, body []byte) {
	listener, err := c.net.Host(at(id)).Listen(t.Context(), at(id))
	if err != nil {
		t.Fatal(err)
	}
	serve := func(conn net.Conn) {
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(time.Second))
		var size uint16
		_ = binary.Read(conn, binary.BigEndian, &size) // after an error, no request follows
		_, _ = io.CopyN(io.Discard, conn, int64(size))
		_, _ = conn.Write(releasedHello(id, version))
		if _, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
			fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
		}
	}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { serve(conn) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		running.Wait()
	})
}

// requiring returns the configuration for a version that refuses members without the command "required".
func requiring(cfg Config) Config {
	cfg = knowing(cfg, "old", "required")
	cfg.Cluster.RequiredCommand = "required"
	return cfg
}

func TestNewServerDoesNotJoinATooOldCluster(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.startReleased(t, "old", tooOldVersion)
		c.startReleased(t, "other", tooOldVersion)
		err := c.start(c.config("a", at("old"), at("other"))).endedSoon(t)
		wantError(t, "start", err, "Upgrade all members to "+PreviousRelease+" first")
		if strings.Count(err.Error(), "Upgrade all members") > 1 {
			t.Errorf("the error repeats its advice: %v", err)
		}
	})
}

func TestMemberDoesNotStartBesideTooOldOnes(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		cfg := c.members["a"].cfg
		c.halt(c.members["a"], c.members["b"], c.members["c"])
		c.startReleased(t, "b", tooOldVersion)
		wantError(t, "start", c.start(cfg).endedSoon(t), "Upgrade all members to "+PreviousRelease+" first")
	})
}

// All members stop, and only two return with this version.
func TestMemberThatStaysTooOld(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		for _, id := range []string{"a", "b", "c"} {
			until(t, id+" is ready", c.start(knowing(c.kill(id), "old")).isReady)
		}
		a, b, old := c.members["a"], c.members["b"], c.members["c"]
		c.halt(a, b, old)
		a = c.start(requiring(a.cfg))
		b = c.start(requiring(b.cfg))
		until(t, "the upgraded members are ready", func() bool { return a.isReady() && b.isReady() })
		until(t, "the stopped member holds back no command", func() bool { return a.CheckCommand("required") == nil })

		wantError(t, "start of the old member", c.start(old.cfg).endedSoon(t), PreviousRelease+" or later")
		delete(c.members, "c")
		a.propose(t, "required")
		until(t, "its directory joins with this version", c.start(requiring(old.cfg)).isReady)
		c.agree("required", 1)
	})
}

func TestCheckReleases(t *testing.T) {
	for _, tt := range []struct {
		name           string
		version        int
		listed, visits bool
		want           error
	}{
		{"an old member in the join list", tooOldVersion, true, false, peer.ErrTooOld},
		{"an old member that connects", tooOldVersion, false, true, peer.ErrTooOld},
		{"a member of the previous release", previousVersion, true, true, nil},
		{"a server of another cluster", tooOldVersion, false, false, nil},
	} {
		bubble(t, func(t *testing.T, c *trio) {
			c.startReleased(t, "old", tt.version)
			cfg := c.config("a", at("stopped"))
			if tt.listed {
				cfg.Cluster.Join = append(cfg.Cluster.Join, at("old"))
			}
			checked := make(chan error)
			go func() { checked <- CheckReleases(t.Context(), cfg.Dir, cfg.Cluster) }()
			if tt.visits {
				time.Sleep(time.Second)
				conn, err := c.net.Host(at("old")).Dial(t.Context(), at("a"))
				if err != nil {
					t.Fatal(err)
				}
				_, _ = conn.Write(releasedHello("old", tt.version))
				if answer, _ := io.ReadAll(conn); len(answer) > 0 {
					t.Errorf("%s: the server has answered %q before its start", tt.name, answer)
				}
				_ = conn.Close()
			}
			if err := <-checked; !errors.Is(err, tt.want) || err != nil && !strings.Contains(err.Error(), "unchanged") {
				t.Errorf("%s: CheckReleases = %v, want %v", tt.name, err, tt.want)
			}
			if _, err := os.Stat(identityPath(cfg.Dir)); err == nil {
				t.Errorf("%s: the check has counted a start", tt.name)
			}
		})
	}
}
