package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// readCluster is a cluster whose disks can be slow.
type readCluster struct {
	*trio
	first     *running // the first leader
	followers []*running
	writeTime map[string]*atomic.Int64 // by member
}

// withReadClusters runs a test with three voters, of which two are a majority, and with five.
func withReadClusters(t *testing.T, test func(t *testing.T, c readCluster)) {
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprint(size, " voters"), func(t *testing.T) {
			bubble(t, func(t *testing.T, c *trio) { test(t, formReadCluster(c, size)) })
		})
	}
}

func formReadCluster(members *trio, size int) readCluster {
	c := readCluster{trio: members, writeTime: map[string]*atomic.Int64{}}
	c.logger = slog.New(slog.DiscardHandler)
	// The library does not wait for a heartbeat that is storing a term, and virtual time stops when the test ends.
	c.tb.Cleanup(func() { time.Sleep(hungAfter) })
	ids := []string{"a", "b", "c", "d", "e"}[:size]
	var join []string
	for _, id := range ids {
		join = append(join, at(id))
	}
	for _, id := range ids {
		writeTime := new(atomic.Int64)
		c.writeTime[id] = writeTime
		cfg := c.config(id, join...)
		cfg.Cluster.Expect = size
		cfg.DiskFault = func() error {
			time.Sleep(time.Duration(writeTime.Load()))
			return nil
		}
		c.start(cfg)
	}
	for id, m := range c.members {
		until(c.tb, id+" is ready", m.isReady)
	}
	time.Sleep(2 * reportEvery)
	c.first = c.leader()
	c.followers = c.followersOf(c.first)
	c.allRead(0) // opens the connections
	return c
}

func (c readCluster) slowDisks(writeTime time.Duration) {
	for _, d := range c.writeTime {
		d.Store(int64(writeTime))
	}
}

func (c readCluster) delay(m *running, roundTrip time.Duration) (restore func()) {
	return c.net.Delay(roundTrip, func(from, to string) bool { return from == at(m.cfg.ID) || to == at(m.cfg.ID) })
}

// read returns the error of a read at m. If there is none, m must have applied "x" at least that often.
func (c readCluster) read(m *running, acknowledged uint64) error {
	ctx, cancel := context.WithTimeout(c.tb.Context(), 10*time.Second)
	defer cancel()
	err := m.SyncRead(ctx)
	if got := m.state.count("x"); err == nil && got < acknowledged {
		c.tb.Errorf("stale read: %s has %d of %d acknowledged changes", m.cfg.ID, got, acknowledged)
	}
	return err
}

// allRead reads at all members at once, and returns how long the slowest has taken.
func (c readCluster) allRead(acknowledged uint64) time.Duration {
	began := time.Now()
	var readers sync.WaitGroup
	for id, m := range c.members {
		readers.Go(func() {
			if err := c.read(m, acknowledged); err != nil {
				c.tb.Errorf("read at %s: %v", id, err)
			}
		})
	}
	readers.Wait()
	return time.Since(began)
}

func (c *trio) writes() (sum uint64) {
	for _, m := range c.members {
		sum += m.Stats().Writes
	}
	return sum
}

func TestReadNeedsNoDisk(t *testing.T) {
	withReadClusters(t, func(t *testing.T, c readCluster) {
		c.first.propose(t, "x")
		c.first.HandOver() // the log now ends with an entry that the state machine does not see
		c.allRead(1)
		time.Sleep(time.Second)
		c.slowDisks(time.Second)
		before := c.writes()
		for range 100 {
			if took := c.allRead(1); took != 0 {
				t.Fatalf("a read took %v", took)
			}
		}
		time.Sleep(3 * time.Second)
		if writes := c.writes() - before; writes != 0 {
			t.Errorf("the reads caused %d writes", writes)
		}
	})
}

func TestReadRoundTrips(t *testing.T) {
	withReadClusters(t, func(t *testing.T, c readCluster) {
		const roundTrip = 300 * time.Millisecond
		defer c.net.Delay(roundTrip, func(string, string) bool { return true })()
		want := roundTrip
		if len(c.members) > 3 {
			want = 2 * roundTrip
		}
		var earlier sync.WaitGroup // its rounds are still open, and must not delay later ones
		earlier.Go(func() { c.allRead(0) })
		time.Sleep(roundTrip - time.Millisecond)
		if took := c.allRead(0); took < want || took > want+overlapAfter {
			t.Errorf("the slowest read took %v, want about %v", took, want)
		}
		earlier.Wait()
	})
}

func TestReadIgnoresAnswersToEarlierQuestions(t *testing.T) {
	withReadClusters(t, func(t *testing.T, c readCluster) {
		reader := c.followers[0]
		defer c.delay(reader, 80*time.Millisecond)()
		var earlier sync.WaitGroup
		earlier.Go(func() { _ = c.read(reader, 0) })
		time.Sleep(60 * time.Millisecond) // the answer is on its way
		c.first.propose(t, "x")
		c.allRead(1)
		earlier.Wait()
	})
}

// A leader whose library waits for the disk does not notice that it is deposed.
func TestReadAtDeposedLeaderFails(t *testing.T) {
	withReadClusters(t, func(t *testing.T, c readCluster) {
		old := c.first
		term := old.LeaderTerm()
		if !old.LeadsMajority() {
			t.Error("LeadsMajority is false in a working cluster")
		}
		c.writeTime[old.cfg.ID].Store(int64(hungAfter))
		old.cluster.proposer.enqueue([]byte("blocks"))
		time.Sleep(time.Millisecond)
		c.writeTime[old.cfg.ID].Store(0)
		c.isolate(old)
		c.followers[0].propose(t, "x")
		if old.LeaderTerm() != term {
			t.Skip("the election has outlasted the write")
		}
		if old.LeadsMajority() {
			t.Error("LeadsMajority is true after the election of a successor")
		}
		// None of these senders completes a majority in the old term.
		senders := map[string]uint64{c.followers[0].cfg.ID: c.followers[0].Stats().Term, "observer": term}
		if len(c.members) > 3 {
			senders[c.followers[1].cfg.ID] = term
		}
		answers := make(chan peer.Message, len(senders))
		for id, term := range senders {
			old.cluster.handleQuestion(peer.Identity{ID: id}, peer.Message{Kind: askIndex, Value: term}, func(m peer.Message) { answers <- m })
		}
		if err := c.read(old, 1); !errors.Is(err, ErrNoLeader) {
			t.Errorf("read = %v, want ErrNoLeader", err)
		}
		for range senders {
			if answer := <-answers; answer.Kind != tellUnconfirmed {
				t.Errorf("the deposed leader answers %c", answer.Kind)
			}
		}
		c.net.HealAll()
		until(t, "the member follows", func() bool { return old.Leader() != "" })
		c.allRead(1)
	})
}

func TestReadIsNotConfirmedByLaterTerms(t *testing.T) {
	withReadClusters(t, func(t *testing.T, c readCluster) {
		claim, _ := c.first.cluster.claimIndex()
		c.first.HandOver()
		c.allRead(0)
		if err := c.first.cluster.askMajority(claim, nil); !errors.Is(err, errUnconfirmed) {
			t.Errorf("askMajority = %v, want errUnconfirmed", err)
		}
	})
}

// The leader acknowledges a change, and is lost before the others learn that it is committed.
func TestReadWaitsForTheFirstCommitOfANewLeader(t *testing.T) {
	withReadClusters(t, func(t *testing.T, c readCluster) {
		defer c.delay(c.first, 20*time.Millisecond)()
		c.first.propose(t, "x")
		c.isolate(c.first)
		c.slowDisks(60 * time.Millisecond)
		var readers sync.WaitGroup
		for _, m := range c.followers {
			readers.Go(func() { until(t, "a read succeeds", func() bool { return c.read(m, 1) == nil }) })
		}
		readers.Wait()
		c.net.HealAll()
	})
}

func TestReadWaitsForTheStateMachine(t *testing.T) {
	withReadClusters(t, func(t *testing.T, c readCluster) {
		slow := func() error {
			time.Sleep(time.Second)
			return nil
		}
		c.first.state.beforeApply.Store(&slow)
		c.followers[0].state.beforeApply.Store(&slow)
		c.followers[1].propose(t, "x")
		c.allRead(1)
	})
}

func TestReadAvoidsASilentVoter(t *testing.T) {
	withReadClusters(t, func(t *testing.T, c readCluster) {
		time.Sleep(time.Millisecond)
		quickest := c.first.cluster.reads.quickest.Load().ids
		c.isolate(c.members[quickest[0]])
		for _, want := range []time.Duration{askAllAfter, 0} {
			began := time.Now()
			if err := c.read(c.first, 0); err != nil || time.Since(began) != want {
				t.Errorf("read = %v after %v, want success after %v", err, time.Since(began), want)
			}
		}
		c.net.HealAll()
	})
}

func TestReadAvoidsASlowVoter(t *testing.T) {
	withReadClusters(t, func(t *testing.T, c readCluster) {
		time.Sleep(time.Millisecond)
		quickest := c.first.cluster.reads.quickest.Load().ids
		defer c.delay(c.members[quickest[0]], askAllAfter/2)()
		for began := time.Now(); time.Since(began) < askAllEvery; time.Sleep(time.Millisecond) {
			_ = c.read(c.first, 0)
		}
		began := time.Now()
		if err := c.read(c.first, 0); err != nil || time.Since(began) != 0 {
			t.Errorf("read = %v after %v, want success at once", err, time.Since(began))
		}
	})
}

func TestReadThroughARelay(t *testing.T) {
	withReadClusters(t, func(t *testing.T, c readCluster) {
		reader := c.followers[0]
		defer c.net.Drop(func(from, to string) bool { return from == at(reader.cfg.ID) && to == at(c.first.cfg.ID) })()
		until(t, "there is a relay", func() bool { return reader.cluster.relay.Load() != nil })
		c.first.propose(t, "x")
		if took := c.allRead(1); took > askAllAfter {
			t.Errorf("a read took %v", took)
		}
	})
}

func TestSyncWaitsForOwnUncertainCommands(t *testing.T) {
	withReadClusters(t, func(t *testing.T, c readCluster) {
		m := c.followers[0]
		c.slowDisks(400 * time.Millisecond)
		short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if _, err := m.Propose(short, []byte("x")); !errors.Is(err, ErrUncertain) {
			t.Fatalf("Propose = %v, want ErrUncertain", err)
		}
		if took := c.allRead(0); took != 0 {
			t.Errorf("SyncRead has waited %v for a command that is not committed", took)
		}
		if err := m.Sync(t.Context()); err != nil || m.state.count("x") != 1 {
			t.Errorf("Sync = %v with %d changes, want 1", err, m.state.count("x"))
		}
	})
}

// BenchmarkSyncRead reads on three members over real sockets. Its budget is that nothing is written.
func BenchmarkSyncRead(b *testing.B) {
	c := newTrio(b, nil)
	c.logger = slog.New(slog.DiscardHandler)
	c.form()
	leader := c.leader()
	leader.propose(b, "x")
	c.agree("x", 1)
	for i, m := range []*running{leader, c.followersOf(leader)[0]} {
		b.Run([]string{"leader", "follower"}[i], func(b *testing.B) {
			before := c.writes()
			b.ReportAllocs()
			for b.Loop() {
				if err := m.SyncRead(b.Context()); err != nil {
					b.Fatal(err)
				}
			}
			digests := uint64(len(c.members)) // at most one entry follows the last command
			if writes := c.writes() - before; writes > digests {
				b.Errorf("%d reads caused %d writes", b.N, writes)
			}
		})
	}
}
