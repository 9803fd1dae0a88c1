package consensus

import (
	"bufio"
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// Environment variables that make the test binary run a log for a parent test.
const (
	crashDir   = "ROLLCALL_CRASH_DIR"
	crashRound = "ROLLCALL_CRASH_ROUND"
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(crashDir); dir != "" {
		os.Exit(crashChild(dir, os.Getenv(crashRound)))
	}
	goleak.VerifyTestMain(m)
}

// crashChild proposes from several goroutines until it is killed, and prints each
// command when it is acknowledged. It compacts continuously, so that some kills
// interrupt a snapshot.
func crashChild(dir, round string) int {
	cfg := DefaultConfig(dir, "member-1")
	cfg.SnapshotEvery = 100
	log, err := New(cfg, newCounts(), slog.New(slog.DiscardHandler))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	go func() {
		<-log.Ready()
		go func() {
			for {
				if err := log.Compact(); err != nil {
					panic(err)
				}
				time.Sleep(time.Millisecond) // the library names a snapshot by its index and its millisecond
			}
		}()
		var out sync.Mutex
		for caller := range 8 {
			go func() {
				for i := 0; ; i++ {
					cmd := fmt.Sprintf("%s-%d-%d", round, caller, i)
					if _, err := log.Propose(context.Background(), []byte(cmd)); err != nil {
						panic(err)
					}
					out.Lock()
					fmt.Println(cmd)
					out.Unlock()
				}
			}()
		}
	}()
	fmt.Fprintln(os.Stderr, log.Run(context.Background()))
	return 1
}

// TestKillLosesNoAcknowledgedCommand kills a server ten times while it writes. After
// each kill, every acknowledged command must be in the log.
func TestKillLosesNoAcknowledgedCommand(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	acked := map[string]bool{}
	for round := range 10 {
		for _, cmd := range killWhileWriting(t, cfg.Dir, round) {
			acked[cmd] = true
		}
		if err := Check(cfg.Dir); err != nil {
			t.Fatalf("round %d: Check: %v", round, err)
		}
		r := start(t, cfg)
		for cmd := range acked {
			if n := r.state.count(cmd); n != 1 {
				t.Errorf("round %d: the acknowledged command %q was applied %d times, want 1", round, cmd, n)
			}
		}
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%d acknowledged", len(acked))
}

// killWhileWriting runs a child until it has acknowledged some commands, kills it
// after a delay that depends on the round, and returns all acknowledged commands.
func killWhileWriting(t *testing.T, dir string, round int) []string {
	t.Helper()
	const enough = 300
	child := exec.CommandContext(t.Context(), os.Args[0])
	child.Env = append(os.Environ(), crashDir+"="+dir, fmt.Sprint(crashRound, "=", round))
	var stderr strings.Builder
	child.Stderr = &stderr
	stdout, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	var acked []string
	lines := bufio.NewScanner(stdout) // each line is written with one call, so none is truncated
	for lines.Scan() {
		acked = append(acked, lines.Text())
		if len(acked) == enough {
			defer time.AfterFunc(time.Duration(round)*3*time.Millisecond, func() { _ = child.Process.Kill() }).Stop()
		}
	}
	if err := child.Wait(); len(acked) < enough {
		t.Fatalf("the child ended after %d commands: %v\n%s", len(acked), err, stderr.String())
	}
	return acked
}
