package consensus

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

func TestStandaloneRefusesLogOfOtherMembers(t *testing.T) {
	cfg := testConfig(t)
	r := start(t, cfg)
	r.propose(t, "a")
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	other := cfg
	other.ID = "member-2"
	if _, err := tryStart(t, other, newCounts()); err == nil || !strings.Contains(err.Error(), "member-1") {
		t.Errorf("start with another member's log = %v, want an error that names the member", err)
	}

	r = start(t, cfg)
	r.node.raft.AddVoter("member-2", "nowhere", 0, time.Second) // never commits
	for len(r.node.raft.GetConfiguration().Configuration().Servers) < 2 {
		runtime.Gosched() // the library does not signal this
	}
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := tryStart(t, cfg, newCounts()); err == nil || !strings.Contains(err.Error(), "cluster of 2 voters") {
		t.Errorf("standalone start with a cluster's log = %v, want an error that says so", err)
	}
}

func TestStatsOfStandaloneServer(t *testing.T) {
	r := start(t, testConfig(t))
	r.propose(t, "a")
	if got := r.Stats(); !got.Leader || got.Term == 0 || !got.Healthy || got.Applied == 0 {
		t.Errorf("Stats = %+v", got)
	}
}

func TestOnWriteIsCalledForEachWrite(t *testing.T) {
	cfg := testConfig(t)
	var entries, writes atomic.Int64
	cfg.OnWrite = func(n int, took time.Duration) {
		entries.Add(int64(n))
		writes.Add(1)
		if took <= 0 {
			t.Errorf("a write took %v", took)
		}
	}
	r := start(t, cfg)
	proposeMany(t, r, 0, 1000)
	s := r.Stats()
	if uint64(writes.Load()) != s.Writes || uint64(entries.Load()) != s.Last || s.WriteTime <= 0 {
		t.Errorf("OnWrite reported %d entries in %d writes, stats %+v", entries.Load(), writes.Load(), s)
	}
}

func TestRunCanceledBeforeReady(t *testing.T) {
	log, err := New(testConfig(t), newCounts(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := log.Run(ctx); err != nil {
		t.Errorf("Run = %v, want nil", err)
	}
}

func TestMutedLibraryLogsNothing(t *testing.T) {
	var out bytes.Buffer
	log, mute := newHCLog(slog.New(slog.NewTextHandler(&out, nil)))
	named := log.Named("transport")
	mute()
	log.Error("late")
	named.Error("later")
	if out.Len() > 0 {
		t.Errorf("logged %q", out.String())
	}
}

func TestLibraryLogs(t *testing.T) {
	var out bytes.Buffer
	log, _ := newHCLog(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelInfo})))
	log.Info("entering leader state")
	log.Warn("heartbeat timeout reached, starting election")
	log.Error("failed to decode incoming command", "error", errors.New("connection reset by peer"))
	log.Error("failed to send snapshot to", "error", &net.OpError{Op: "read", Err: net.ErrClosed})
	log.Error("failed to get log", "index", 8, "error", raft.ErrLogNotFound)
	for range 3 {
		log.Error("failed to take snapshot", "last-index", 7, "servers", hclog.Fmt("%d of %d", 1, 2))
	}
	log.Named("x").With("id", "y").Warn("found temporary snapshot")
	got := strings.Split(strings.TrimSpace(out.String()), "\n")
	if len(got) != 2 || !strings.Contains(got[0], `level=ERROR msg="failed to take snapshot" last_index=7 servers="1 of 2"`) ||
		!strings.Contains(got[1], `level=WARN msg="found temporary snapshot" id=y`) {
		t.Errorf("logged:\n%s", out.String())
	}
}

// TestStartLogsNothing starts a log twice and expects no messages at info or above.
func TestStartLogsNothing(t *testing.T) {
	var out bytes.Buffer
	cfg := testConfig(t)
	for range 2 {
		log, err := New(cfg, newCounts(), slog.New(slog.NewTextHandler(&out, nil)))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- log.Run(ctx) }()
		<-log.Ready()
		cancel()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
	}
	if out.Len() > 0 {
		t.Errorf("logged:\n%s", out.String())
	}
}

func TestSecondHandlerPanics(t *testing.T) {
	t.Parallel()
	var log Log
	handler := func(context.Context, peer.Identity, []byte) ([]byte, error) { return nil, nil }
	log.Handle("sync", handler)
	defer func() {
		if recover() == nil {
			t.Error("a second handler has replaced the first")
		}
	}()
	log.Handle("sync", handler)
}
