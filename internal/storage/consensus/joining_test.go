package consensus

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

const (
	// largeCommands is the number of commands that startFilled stores.
	largeCommands = 6
	// slowRate is the speed of a link of 1 Mbit/s, in bytes per second.
	slowRate = 125_000
)

func largeCommand(n int) string {
	name := fmt.Sprint("large ", n)
	return name + strings.Repeat(".", MaxCommand-len(name))
}

// startFilled starts the member "a" with a few commands of the maximum size. With inSnapshot, its log
// no longer has them.
func (c *trio) startFilled(inSnapshot bool) *running {
	c.tb.Helper()
	first := c.start(c.config("a"))
	until(c.tb, "the first member is ready", first.isReady)
	if err := first.OpenCluster(); err != nil {
		c.tb.Fatal(err)
	}
	for n := range largeCommands {
		first.propose(c.tb, largeCommand(n))
	}
	for n := 0; inSnapshot && n < keptSnapshots; n++ {
		first.propose(c.tb, "small")
		if err := first.Compact(); err != nil {
			c.tb.Fatal(err)
		}
	}
	return first
}

func (c *trio) slowDown(id string) {
	c.net.Throttle(slowRate, func(_, to string) bool { return to == at(id) })
}

// statusOf returns what a member knows about another one.
func (r *running) statusOf(id string) MemberStatus {
	members := r.Members()
	if i := slices.IndexFunc(members, func(m MemberStatus) bool { return m.ID == id }); i >= 0 {
		return members[i]
	}
	return MemberStatus{}
}

// kill ends a member like SIGKILL. The returned configuration has a copy of its files at that moment.
func (c *trio) kill(id string) Config {
	c.tb.Helper()
	synctest.Wait()
	cfg := c.configs[id]
	dir := c.tb.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Dir(cfg.Dir))); err != nil {
		c.tb.Fatal(err)
	}
	cluster := *cfg.Cluster
	cluster.Network.(*peertest.Host).Crash()
	_ = c.members[id].stop()
	cluster.Network = c.net.Host(at(id))
	cfg.Dir = filepath.Join(dir, "raft")
	cfg.Cluster = &cluster
	return cfg
}

// eachCopy runs a test for a new member that gets the log, and for one that gets a snapshot.
func eachCopy(t *testing.T, test func(t *testing.T, c *trio, inSnapshot bool)) {
	for _, inSnapshot := range []bool{false, true} {
		t.Run(fmt.Sprint("snapshot=", inSnapshot), func(t *testing.T) {
			bubble(t, func(t *testing.T, c *trio) {
				c.logger = slog.New(slog.NewTextHandler(t.Output(), nil))
				test(t, c, inSnapshot)
				for _, m := range c.members {
					_ = m.stop()
				}
				time.Sleep(time.Minute) // for goroutines of the library that wait for a timeout
			})
		})
	}
}

func TestNewMemberVotesOnlyWithTheData(t *testing.T) {
	eachCopy(t, func(t *testing.T, c *trio, inSnapshot bool) {
		first := c.startFilled(inSnapshot)
		c.slowDown("b")
		second := c.start(c.config("b", at("a")))
		progress := map[string]bool{}
		until(t, "the new member votes", func() bool {
			time.Sleep(500 * time.Millisecond)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := first.Propose(ctx, []byte("tick")); err != nil {
				t.Fatalf("a write during the join: %v", err)
			}
			status := first.statusOf("b")
			if status.Symptom.Kind == SymptomCopying {
				progress[status.Symptom.Text] = true
			} else if status.Symptom.Kind != "" {
				t.Fatalf("the new member has the problem %+v", status.Symptom)
			}
			return status.Role == RoleVoter
		})
		if !second.isReady() || second.state.count(largeCommand(largeCommands-1)) != 1 {
			t.Error("the member votes without the data")
		}
		want := map[bool]string{false: "log entries applied", true: "of 3.0 MiB ("}[inSnapshot]
		if len(progress) < 4 || !strings.Contains(fmt.Sprint(progress), want) {
			t.Errorf("the progress was %v, want several steps with %q", progress, want)
		}
	})
}

func TestJoinSurvivesKills(t *testing.T) {
	eachCopy(t, func(t *testing.T, c *trio, inSnapshot bool) {
		first := c.startFilled(inSnapshot)
		c.slowDown("b")
		second := c.start(c.config("b", at("a")))
		for _, life := range []time.Duration{0, time.Millisecond, 300 * time.Millisecond, 6 * time.Second, 11 * time.Second} {
			time.Sleep(life)
			select {
			case <-second.end:
				t.Fatalf("the new member has stopped: %v", second.err)
			default:
			}
			second = c.start(c.kill("b"))
			first.propose(t, "tick")
		}
		until(t, "the new member votes", func() bool { return first.statusOf("b").Role == RoleVoter })
		c.agree(largeCommand(0), 1)
	})
}

func TestPartialCopyIsNotServed(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.startFilled(false)
		c.slowDown("b")
		second := c.start(c.config("b", at("a")))
		until(t, "a part has arrived", func() bool { return second.state.total() >= 2 })
		c.kill("a")
		for range 2 {
			time.Sleep(2 * leaderlessStart)
			if second.isReady() {
				t.Fatalf("the new member is ready with %d of %d commands", second.state.total(), largeCommands)
			}
			second = c.start(c.kill("b"))
		}
	})
}

// TestLostSnapshotTransferBeginsAgain lets one end of a transfer vanish without closing its
// connections, as after a power failure.
func TestLostSnapshotTransferBeginsAgain(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		first := c.startFilled(true)
		c.slowDown("b")
		second := c.start(c.config("b", at("a")))
		until(t, "the snapshot is arriving", func() bool { return strings.Contains(first.statusOf("b").Symptom.Text, "receiving") })
		c.net.Cut(at("a"), at("b"))
		time.Sleep(transferStall + 5*time.Second)
		_, sending := first.cluster.outgoingSnapshots.Load("b")
		if _, receiving := second.fsm.snaps.written(); sending || receiving {
			t.Errorf("the leader still sends: %v; the new member still receives: %v", sending, receiving)
		}
		c.net.HealAll()
		until(t, "the new member is ready", second.isReady)
	})
}

func TestInterruptedFoundingStartsAgain(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		for _, failAt := range []int{1, 2, 3} {
			id := fmt.Sprint("founder", failAt)
			writes := 0
			cfg := c.config(id)
			cfg.DiskFault = func() error {
				writes++
				if writes > failAt {
					time.Sleep(time.Minute)
				}
				return nil
			}
			c.start(cfg)
			time.Sleep(5 * time.Second)
			cfg = c.kill(id)
			cfg.DiskFault = nil
			until(t, id+" is ready", c.start(cfg).isReady)
		}
		time.Sleep(5 * time.Minute) // for the writes that hang
	})
}

// damageFiles changes one byte at each occurrence of a text in the files that match a pattern.
func damageFiles(t *testing.T, pattern, text string) {
	t.Helper()
	paths, _ := filepath.Glob(pattern)
	changed := 0
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		for i := bytes.Index(data, []byte(text)); i >= 0; i = bytes.Index(data, []byte(text)) {
			data[i]++
			changed++
			if _, err := file.WriteAt(data[i:i+1], int64(i)); err != nil {
				t.Fatal(err)
			}
		}
		file.Close()
	}
	if changed == 0 {
		t.Fatalf("no file of %s contains %q", pattern, text)
	}
}

func TestLeaderReplacesDamagedFiles(t *testing.T) {
	eachCopy(t, func(t *testing.T, c *trio, inSnapshot bool) {
		first := c.startFilled(inSnapshot)
		file := logfile.Name
		if inSnapshot {
			file = filepath.Join(snapshotsName, "*", "state.bin")
		}
		damageFiles(t, filepath.Join(first.cfg.Dir, file), "large 2")
		until(t, "the new member is ready", c.start(c.config("b", at("a"))).isReady)
		c.agree(largeCommand(2), 1)
		if got := first.Damage(); !strings.Contains(got, first.cfg.Dir) || !strings.Contains(got, "has replaced") {
			t.Errorf("the leader reports %q, want the file and its repair", got)
		}
		if got := c.members["b"].Damage(); got != "" {
			t.Errorf("the new member reports %q", got)
		}
		until(t, "the leader starts again", c.start(c.kill("a")).isReady)
	})
}

func TestDamagedMemberIsToldToJoinAgain(t *testing.T) {
	for _, tt := range []struct{ name, file, text string }{
		{"middle of the journal", logfile.JournalName, "second"},
		{"end of the journal", logfile.JournalName, "third"},
		{"snapshot", filepath.Join(snapshotsName, "*", "state.bin"), "first"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *trio) {
				c.form()
				c.leader().propose(t, "first")
				c.agree("first", 1)
				if err := c.members["c"].Compact(); err != nil {
					t.Fatal(err)
				}
				c.leader().propose(t, "second")
				c.leader().propose(t, "third")
				c.agree("third", 1)
				cfg := c.kill("c")
				damageFiles(t, filepath.Join(cfg.Dir, tt.file), tt.text)
				err := c.start(cfg).ended()
				if err == nil || !strings.Contains(err.Error(), "--join") || strings.Contains(err.Error(), "restore") {
					t.Errorf("the start fails with %v, want the advice to join again", err)
				}
			})
		})
	}
}

func TestRestartWithoutLeaderKeepsWhatWasServed(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.form()
		c.leader().propose(t, "last")
		c.agree("last", 1)
		c.kill("a")
		c.kill("b")
		again := c.start(c.kill("c"))
		until(t, "the member serves its disk", again.isReady)
		if again.state.count("last") != 1 {
			t.Error("the member lacks a change that it had applied before its crash")
		}
	})
}

// knowing returns the configuration for a version that knows some commands.
func knowing(cfg Config, names ...string) Config {
	cluster := *cfg.Cluster
	cluster.Commands = Commands{Names: names, NameOf: func(cmd []byte) string { return string(cmd) }}
	cfg.Cluster = &cluster
	return cfg
}

func TestTooOldServerIsRefused(t *testing.T) {
	eachCopy(t, func(t *testing.T, c *trio, inSnapshot bool) {
		first := c.start(knowing(c.config("a"), "old", "new", "unused"))
		until(t, "the first member is ready", first.isReady)
		if err := first.OpenCluster(); err != nil {
			t.Fatal(err)
		}
		first.propose(t, "new")
		if inSnapshot {
			if err := first.Compact(); err != nil {
				t.Fatal(err)
			}
			first = c.start(c.kill("a"))
			until(t, "the first member is ready again", first.isReady)
		}
		cfg := c.config("b", at("a"))
		if err := c.start(knowing(cfg, "old")).ended(); err == nil || !strings.Contains(err.Error(), "too old") || !strings.Contains(err.Error(), "log commands new.") {
			t.Errorf("the old server ends with %v, want a refusal that names the command", err)
		}
		if members := first.Members(); len(members) != 1 {
			t.Errorf("the members are %+v, want only the first", members)
		}
		first.propose(t, "new")

		// Released versions store the refusal.
		self, _, _ := readIdentity(cfg.Dir)
		self.Banned = tooOld + ", and so on"
		if err := self.write(cfg.Dir); err != nil {
			t.Fatal(err)
		}
		until(t, "a version that knows the used commands joins", c.start(knowing(cfg, "old", "new")).isReady)
		if got := first.statusOf("b").UnknownCommands; !slices.Equal(got, []string{"unused"}) {
			t.Errorf("the member is said to lack %q, want the unused command", got)
		}
	})
}

func TestUsedCommandsOfSnapshotsWithoutList(t *testing.T) {
	old := Member{Commands: []string{"old"}}
	for _, tt := range []struct {
		name     string
		head     membersHead
		admitted bool
	}{
		{"standalone server", membersHead{}, false},
		{"cluster of the old version", membersHead{Members: []Member{old}}, true},
		{"cluster that has removed the old version", membersHead{Members: []Member{{Commands: old.Commands, Removed: true}}}, false},
		{"empty list", membersHead{Used: []string{}}, true},
	} {
		used := usedCommands{known: Commands{Names: []string{"old", "new"}, NameOf: func([]byte) string { return "" }}}
		used.replace(tt.head)
		if err := used.admits(old); (err == nil) != tt.admitted {
			t.Errorf("%s: got %v, want admitted = %v", tt.name, err, tt.admitted)
		}
	}
}

// TestAbandonedChangeIsNotRepeatedAfterPartition cuts off a leader that has not noticed it yet. What it
// proposes then must not overwrite later changes when it returns.
func TestAbandonedChangeIsNotRepeatedAfterPartition(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.form()
		leader := c.leader()
		own := at(leader.cfg.ID)
		heal := c.net.Drop(func(from, to string) bool { return from == own || to == own })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := leader.Propose(ctx, []byte("abandoned")); !errors.Is(err, ErrUncertain) {
			t.Fatalf("got %v, want an uncertain result", err)
		}
		time.Sleep(10 * time.Second)
		heal()
		until(t, "the member follows the new leader", func() bool { return leader.Leader() != "" })
		leader.propose(t, "later")
		c.agree("later", 1)
		c.agree("abandoned", 0)
	})
}

// TestSlowLinkCarriesEachEntryOnce commits large entries that take longer than the pause before a batch
// is sent again.
func TestSlowLinkCarriesEachEntryOnce(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.form()
		leader := c.leader()
		restore := c.net.Throttle(slowRate, func(_, _ string) bool { return true })
		defer restore()
		var commands [][]byte
		for n := range maxOpenBatches {
			commands = append(commands, []byte(largeCommand(n)))
		}
		before := leader.Stats().Last
		for _, outcome := range leader.ProposeAll(t.Context(), commands...) {
			if outcome.Err != nil {
				t.Fatal(outcome.Err)
			}
		}
		if got := leader.Stats().Last - before; got != maxOpenBatches {
			t.Errorf("%d commands took %d entries", maxOpenBatches, got)
		}
	})
}

// The leader repeats its message, which names the last entry of the snapshot. If the member refused that message, it would
// get the same snapshot again and again.
func TestFirstEntriesAfterASnapshotAreAcknowledgedLate(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader := c.startFilled(true)
		cfg := c.config("b", at("a"))
		delay := raftTimeout + time.Second
		cfg.OnWrite = func(int, time.Duration) {
			time.Sleep(delay)
			delay = 0
		}
		until(t, "the member is ready", c.start(cfg).isReady)
		leader.propose(t, "y")
		c.agree("y", 1)
		until(t, "the member is ready after a crash", c.start(c.kill("b")).isReady)
		c.agree("y", 1)
	})
}
