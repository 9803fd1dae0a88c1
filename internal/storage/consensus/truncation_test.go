package consensus

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// deposeWithFailingDisk leaves the leader with an uncommitted entry, and lets another leader commit "majority".
// Once the former leader has deleted its entry, its writes fail for as long as fails is set.
func (c *trio) deposeWithFailingDisk(t *testing.T, fails *atomic.Bool) (old *running) {
	t.Helper()
	var deposed atomic.Pointer[running]
	var uncommitted atomic.Uint64
	c.formWith(func(cfg *Config) {
		id := cfg.ID
		cfg.DiskFault = func() error {
			m := deposed.Load()
			if m == nil || m.cfg.ID != id || !fails.Load() {
				return nil
			}
			if last, _ := m.node.logs.LastIndex(); last < uncommitted.Load() {
				return syscall.EIO
			}
			return nil
		}
	})
	old = c.leader()
	old.propose(t, "before")
	c.agree("before", 1)
	rest := c.isolate(old)
	if p := old.ProposeAsLeader(t.Context(), old.LeaderTerm(), []byte("cut off"))[0]; !errors.Is(p.Err, ErrUncertain) {
		t.Fatalf("decision of a leader that is cut off = %+v, want ErrUncertain", p)
	}
	rest[0].propose(t, "majority")
	uncommitted.Store(old.node.raft.LastIndex())
	deposed.Store(old)
	fails.Store(true)
	c.net.HealAll()
	until(t, "a write of the former leader has failed", func() bool { return old.Health() != nil })
	return old
}

func TestMemberCatchesUpAfterFailedWriteBehindTruncation(t *testing.T) {
	for _, lasts := range []time.Duration{0, time.Minute} {
		bubble(t, func(t *testing.T, c *trio) {
			var fails atomic.Bool
			old := c.deposeWithFailingDisk(t, &fails)
			time.Sleep(lasts)
			if err := old.Health(); !errors.Is(err, syscall.EIO) {
				t.Errorf("Health after %v = %v, want the error of the disk", lasts, err)
			}
			for _, m := range c.followersOf(old) {
				m.propose(t, "meanwhile")
				until(t, m.cfg.ID+" shows the disk of the former leader", func() bool { return lasts == 0 || symptomOf(m, old).Kind == SymptomDisk })
			}
			fails.Store(false)
			c.agree("majority", 1)
			c.agree("meanwhile", 2)
			c.agree("cut off", 0)
			until(t, "the former leader is healthy", func() bool { return old.Health() == nil })
		})
	}
}

// The log has the entries 1 to 10, and the disk fails three times.
func TestOnlyTheWriteBehindATruncationIsRepeated(t *testing.T) {
	for _, tt := range []struct {
		name        string
		first, last uint64 // deleted
		stored      uint64 // the entry that is stored before the disk fails, or 0
		next        uint64
		standalone  bool
		repeated    bool
	}{
		{name: "a suffix", first: 8, last: 10, next: 8, repeated: true},
		{name: "the whole log", first: 1, last: 10, next: 1, repeated: true},
		{name: "the second write", first: 8, last: 10, stored: 8, next: 9},
		{name: "a compaction", first: 1, last: 6, next: 11},
		{name: "a compaction of the whole log", first: 1, last: 10, next: 11},
		{name: "a standalone server", first: 8, last: 10, next: 8, standalone: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := logOfTen(t)
			if tt.standalone {
				s.awaitRetry = nil
			}
			err := s.DeleteRange(tt.first, tt.last)
			if err == nil && tt.stored != 0 {
				err = s.StoreLogs(entries(tt.stored, tt.stored, 2))
			}
			if err != nil {
				t.Fatal(err)
			}
			s.fault = failTimes(3)
			if err := s.StoreLogs(entries(tt.next, tt.next, 2)); (err == nil) != tt.repeated || (s.disk.get() == nil) != tt.repeated {
				t.Errorf("StoreLogs = %v with the health %v, want success: %t", err, s.disk.get(), tt.repeated)
			}
		})
	}
}

func TestFailedTruncationIsRepeatedIfItHasTakenEffect(t *testing.T) {
	for _, takesEffect := range []bool{false, true} {
		s := logOfTen(t)
		fault := failTimes(3)
		err := s.truncate(8, func() error {
			if !takesEffect {
				return fault()
			}
			return errors.Join(s.file.Remove(8, 10), fault())
		})
		if (err == nil) != takesEffect {
			t.Errorf("truncate = %v, want success: %t", err, takesEffect)
		}
	}
}

// A snapshot of the entries up to 7 finishes meanwhile. The leader repeats its request, which needs entry 7.
func TestLogIsNotCompactedWhileAWriteIsRepeated(t *testing.T) {
	s := logOfTen(t)
	s.fault = failTimes(2)
	s.awaitRetry = func() bool { return s.DeleteRange(1, 7) == nil }
	if err := errors.Join(s.DeleteRange(8, 10), s.StoreLogs(entries(8, 8, 2)), s.GetLog(7, new(raft.Log))); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.DeleteRange(1, 7), s.GetLog(7, new(raft.Log))); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("entry 7 after a later compaction: %v, want none", err)
	}
}

// logOfTen returns the log of a member with the entries 1 to 10. It retries without a pause.
func logOfTen(t *testing.T) *logStore {
	t.Helper()
	s, err := openLogStore(Config{Dir: t.TempDir(), Simulated: true}, newDiskHealth(), new(atomic.Uint64))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.close() })
	s.awaitRetry = func() bool { return true }
	if err := s.StoreLogs(entries(1, 10, 1)); err != nil {
		t.Fatal(err)
	}
	return s
}

// failTimes returns a fault for the next n writes.
func failTimes(n int) func() error {
	return func() error {
		n--
		if n >= 0 {
			return syscall.EIO
		}
		return nil
	}
}

// A snapshot needs the library's goroutine that repeats the write, and a stopping member waits for its snapshot.
func TestMemberStopsWhileItRepeatsAWrite(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		var fails atomic.Bool
		defer fails.Store(false)
		old := c.deposeWithFailingDisk(t, &fails)
		old.node.logs.bytes.Store(2 * snapshotBytes)
		time.Sleep(2 * snapshotCheck)
		stopped := make(chan error, 1)
		go func() { stopped <- old.stop() }()
		select {
		case err := <-stopped:
			if err != nil {
				t.Errorf("stop = %v", err)
			}
		case <-time.After(shutdownTime / 2):
			t.Fatal("the member does not stop")
		}
		fails.Store(false)
		until(t, "the member is ready again", c.start(old.cfg).isReady)
		c.agree("majority", 1)
		c.agree("cut off", 0)
	})
}
