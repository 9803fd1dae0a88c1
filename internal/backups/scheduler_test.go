package backups

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backups/location"
	"github.com/rollcall-registry/rollcall/internal/members"
)

const interval = 5 * time.Minute

// member is a server whose data is a text. It is also a [location.Store] with faults.
type member struct {
	location.Store
	scheduler *Scheduler
	stop      func()
	cluster   string
	origin    Origin
	dataDir   string
	log       *notes
	host      string
	holds     atomic.Bool
	promoted  atomic.Bool

	mu       sync.Mutex
	settings Settings
	data     string
	leader   *member
	jump     time.Duration    // of the wall clock
	faults   map[string]error // by operation
	corrupts bool             // Put changes the bytes
	hangs    bool             // Put never ends
}

// newMember returns a leader that makes backups to dir once it is started.
func newMember(t *testing.T, dir, cluster string, recipients ...string) *member {
	t.Helper()
	m := &member{cluster: cluster, host: "vm", data: "first", log: &notes{}, faults: map[string]error{}}
	m.leader = m
	m.dataDir = t.TempDir()
	m.settings = Settings{Config: Config{To: dir, Interval: interval, Recipients: recipients}, Site: "main"}
	s := NewScheduler(Deps{
		Data: m, Log: m, Ledger: m, Host: func() string { return m.host }, Hold: m.holds.Store, DescribeEndOfHold: func(context.Context) []string { return nil }, IsPromoted: m.promoted.Load,
		Settings: m.currentSettings, Others: peers{member: m}, DataDir: m.dataDir,
		Logger: slog.New(slog.DiscardHandler),
	})
	m.scheduler = s
	s.open = func(to string) (_ location.Store, err error) {
		m.Store, err = location.Open(to, nil)
		return m, err
	}
	s.now = func() time.Time { return time.Now().Add(locked(m, &m.jump)) }
	return m
}

func (m *member) start(t *testing.T) *member {
	ctx, cancel := context.WithCancel(t.Context())
	m.scheduler.Loaded()
	var running sync.WaitGroup
	running.Go(func() { _ = m.scheduler.Run(ctx) })
	m.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(m.stop)
	synctest.Wait()
	return m
}

func locked[T any](m *member, field *T) T {
	m.mu.Lock()
	defer m.mu.Unlock()
	return *field
}

func set[T any](m *member, field *T, value T) {
	m.mu.Lock()
	defer m.mu.Unlock()
	*field = value
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (m *member) ClusterID() string          { return m.cluster }
func (m *member) Origin() Origin             { return m.origin }
func (m *member) IsLeader() bool             { return locked(m, &m.leader) == m }
func (m *member) HasLeader() bool            { return locked(m, &m.leader) != nil }
func (m *member) Sync(context.Context) error { return locked(m, &m.faults)["sync"] }
func (m *member) Digest() (string, error)    { return locked(m, &m.data), nil }

func (m *member) Present() (int, time.Time) { return len(locked(m, &m.data)), time.Time{} }

func (m *member) Backup(w io.Writer) (string, opsv1.BackupContents, error) {
	data := locked(m, &m.data)
	_, err := io.WriteString(w, data)
	return data, opsv1.BackupContents{Configs: len(data)}, err
}

// peers sends the calls of a member to the member that it takes for the leader.
type peers struct {
	members.Cluster
	member *member
}

func (peers) Handle(string, members.Handler) {}

func (peers) Ask(context.Context, string, []byte, ...string) []members.Reply { return nil }

func (p peers) AskLeader(ctx context.Context, _ string, _ []byte) ([]byte, error) {
	if leader := locked(p.member, &p.member.leader); leader != nil {
		return leader.scheduler.Answer(ctx, nil)
	}
	return nil, errors.New("no leader")
}

func (m *member) List(ctx context.Context, prefix string) ([]location.File, error) {
	if err := locked(m, &m.faults)["list"]; err != nil {
		return nil, err
	}
	return m.Store.List(ctx, prefix)
}

func (m *member) Remove(ctx context.Context, name string) error {
	if err := locked(m, &m.faults)["remove"]; err != nil {
		return err
	}
	return m.Store.Remove(ctx, name)
}

func (m *member) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	if err := locked(m, &m.faults)["put "+filepath.Ext(name)]; err != nil {
		return err
	}
	if locked(m, &m.hangs) {
		<-ctx.Done()
		return ctx.Err()
	}
	var data bytes.Buffer
	if err := write(&data); err != nil {
		return err
	}
	if locked(m, &m.corrupts) {
		data.Bytes()[0] ^= 1
	}
	return m.Store.Put(ctx, name, func(w io.Writer) error {
		_, err := data.WriteTo(w)
		return err
	})
}

func (m *member) expect(t *testing.T, state string, kinds ...string) {
	t.Helper()
	var got []string
	for _, p := range m.scheduler.Problems() {
		got = append(got, p.Kind)
	}
	if status := m.scheduler.Status(); status.State != state || !slices.Equal(got, kinds) {
		t.Errorf("status %+v with the problems %v, want %s with %v", status, got, state, kinds)
	}
}

func stored(t *testing.T, dir string) []opsv1.StoredBackup {
	t.Helper()
	store, _ := location.Open(dir, nil)
	list, err := List(t.Context(), store)
	if err != nil {
		t.Fatal(err)
	}
	return list.Backups
}

// restored returns the content of a backup, or the error.
func restored(t *testing.T, s Source) string {
	t.Helper()
	backup, err := Open(t.Context(), s)
	if err != nil {
		return "error: " + err.Error()
	}
	defer backup.Close()
	data, err := io.ReadAll(backup)
	if err != nil {
		return "error: " + err.Error()
	}
	return string(data)
}

func expectBackups(t *testing.T, dir string, count int, newest string) {
	t.Helper()
	if got, data := len(stored(t, dir)), restored(t, Source{Location: dir}); got != count || data != newest {
		t.Errorf("%d backups, the newest with %q; want %d with %q", got, data, count, newest)
	}
}

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestBackupsFollowChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		m := newMember(t, dir, "a").start(t)
		expectBackups(t, dir, 1, "first")
		set(m, &m.data, "second")
		pass(interval - time.Second)
		expectBackups(t, dir, 1, "first")
		m.expect(t, opsv1.BackupsOK)
		pass(time.Second)
		expectBackups(t, dir, 2, "second")

		pass(time.Hour)
		expectBackups(t, dir, 2, "second")
		m.expect(t, opsv1.BackupsOK)
		set(m, &m.data, "third")
		pass(maxCheckPause)
		expectBackups(t, dir, 3, "third")

		m.stop()
		m = newMember(t, dir, "a")
		m.data = "third"
		m.start(t).expect(t, opsv1.BackupsOK)
		expectBackups(t, dir, 3, "third")
	})
}

func TestFailuresBecomeProblems(t *testing.T) {
	broken := errors.New("broken")
	for name, fault := range map[string]func(*member){
		"list":     func(m *member) { set(m, &m.faults, map[string]error{"list": broken}) },
		"backup":   func(m *member) { set(m, &m.faults, map[string]error{"put .backup": broken}) },
		"manifest": func(m *member) { set(m, &m.faults, map[string]error{"put .json": broken}) },
		"changed":  func(m *member) { set(m, &m.corrupts, true) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				m := newMember(t, dir, "a").start(t)
				fault(m)
				set(m, &m.data, "second")
				pass(interval)
				m.expect(t, opsv1.BackupsFailing, opsv1.KindBackupFailing)
				pass(interval + maxCheckPause)
				m.expect(t, opsv1.BackupsFailing, opsv1.KindBackupFailing, opsv1.KindBackupOld)
				expectBackups(t, dir, 1, "first")
				if files, _ := os.ReadDir(dir); len(files) > 3 {
					t.Errorf("failed attempts have left %d files", len(files)-2)
				}

				set(m, &m.faults, nil)
				set(m, &m.corrupts, false)
				pass(lastRetry)
				m.expect(t, opsv1.BackupsOK)
				expectBackups(t, dir, 2, "second")
				if files, _ := os.ReadDir(dir); len(files) != 4 {
					t.Errorf("two backups have the files %v", files)
				}
			})
		})
	}
}

func TestLostBackupIsReplaced(t *testing.T) {
	for name, lose := range map[string]func(path string) error{
		"removed":   os.Remove,
		"truncated": func(path string) error { return os.Truncate(path, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				newMember(t, dir, "a").start(t)
				if err := lose(filepath.Join(dir, stored(t, dir)[0].File)); err != nil {
					t.Fatal(err)
				}
				if got := restored(t, Source{Location: dir}); !strings.HasPrefix(got, "error") {
					t.Errorf("restored %q", got)
				}
				pass(interval)
				if got := restored(t, Source{Location: dir}); got != "first" {
					t.Errorf("restored %q after an interval", got)
				}
			})
		})
	}
}

func TestNewLeaderContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		old := newMember(t, dir, "a").start(t)
		next := newMember(t, dir, "a")
		next.leader = old
		next.hangs = true
		next.start(t).expect(t, opsv1.BackupsOK)

		set(old, &old.hangs, true)
		set(old, &old.data, "second")
		set(next, &next.data, "second")
		pass(2*interval + 2*maxCheckPause)
		old.expect(t, opsv1.BackupsOld, opsv1.KindBackupOld)
		old.stop()
		set(next, &next.leader, next)
		pass(maxCheckPause)
		next.expect(t, opsv1.BackupsOld, opsv1.KindBackupOld)
		expectBackups(t, dir, 1, "first")
	})
}

// The scheduler looks for changes only now and then, and not while it writes.
func TestComparedStatusSeesEveryChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		leader := newMember(t, dir, "a").start(t)
		follower := newMember(t, dir, "a")
		follower.leader = leader
		follower.start(t)
		for name, m := range map[string]*member{"leader": leader, "follower": follower} {
			if got := m.scheduler.ComparedStatus(t.Context()); got.State != opsv1.BackupsOK || got.WaitingMillis != 0 {
				t.Errorf("%s without a change: %+v", name, got)
			}
			set(m, &m.data, "second")
			if got := m.scheduler.ComparedStatus(t.Context()); got.State != opsv1.BackupsOK || got.WaitingMillis == 0 {
				t.Errorf("%s after a change: %+v", name, got)
			}
		}
		set(follower, &follower.data, "first")
		set(follower, &follower.faults, map[string]error{"sync": errors.New("no majority")})
		if got := follower.scheduler.ComparedStatus(t.Context()); got.State != opsv1.BackupsUnknown {
			t.Errorf("a member that may lack changes: %+v", got)
		}
	})
}

func TestNewLeaderKnowsTheOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		newMember(t, dir, "lost").start(t).stop()
		pass(time.Minute)
		seeder := newMember(t, dir, "restored")
		seeder.origin = Origin{Cluster: "lost", Time: time.Now()}
		seeder.hangs = true
		seeder.start(t)
		next := newMember(t, dir, "restored")
		next.leader = seeder
		next.data = "second"
		next.start(t)
		seeder.stop()
		set(next, &next.leader, next)
		pass(maxCheckPause)
		expectBackups(t, dir, 2, "second")
	})
}

func TestFollowerReportsOtherSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		follower := newMember(t, t.TempDir(), "a")
		follower.leader = newMember(t, t.TempDir(), "a").start(t)
		follower.start(t).expect(t, opsv1.BackupsOK, opsv1.KindBackupUnreachable)

		set(follower, &follower.leader, nil)
		follower.expect(t, opsv1.BackupsUnknown, opsv1.KindBackupUnreachable)

		withoutLocation := newMember(t, "", "a")

		set(follower, &follower.leader, withoutLocation)
		pass(maxCheckPause)
		follower.expect(t, opsv1.BackupsFailing, opsv1.KindBackupFailing)
	})
}

func TestRetentionRemovesOnlyOwnBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		other := newMember(t, dir, "b").start(t)
		other.stop()
		foreign := []string{
			"notes.txt", "rollcall-manual.backup", "rollcall-19990101T000000.000Z-b-7.backup", "rollcall-19990101T000000.000Z-a-1.backup.bak",
			"rollcall-19990101T000000.000Z-b-7.backup.tmp-1", "rollcall-19990101T000000.000Z-a-1.backup.tmp-copy", stored(t, dir)[0].File,
		}
		for _, name := range foreign[:len(foreign)-1] {
			writeFile(t, filepath.Join(dir, name), "foreign")
		}
		m := newMember(t, dir, "a")
		m.faults = map[string]error{"remove": errors.New("forbidden")}
		m.start(t)
		for i := range 24 {
			set(m, &m.data, fmt.Sprint(i))
			pass(interval)
		}
		m.expect(t, opsv1.BackupsOK, opsv1.KindBackupRetention)
		set(m, &m.faults, nil)
		set(m, &m.data, "last")
		pass(interval)
		m.expect(t, opsv1.BackupsOK)
		if got := len(stored(t, dir)); got != 1+13+1 {
			t.Errorf("%d backups, want 1 of the other cluster, 13 of the last hour and 1 of the hour before", got)
		}
		for _, name := range foreign {
			if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestClockJumps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const year = 365 * 24 * time.Hour
		dir := t.TempDir()
		m := newMember(t, dir, "a").start(t)
		for i, jump := range []time.Duration{year, -year, 0} {
			set(m, &m.jump, jump)
			set(m, &m.data, jump.String())
			pass(interval)
			expectBackups(t, dir, i+2, jump.String())
		}
	})
}

func TestExpired(t *testing.T) {
	var kept []entry
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	add := func(after time.Duration) {
		now = now.Add(after)
		kept = append(kept, entry{backupID: backupID{time: now}})
		removed := expired(kept)
		kept = slices.DeleteFunc(kept, func(e entry) bool { return slices.Contains(removed, e) })
	}
	for range 40*24*12 + 6 {
		add(interval)
	}
	for i, e := range kept[:len(kept)-1] {
		age := now.Sub(e.time)
		gap := kept[i+1].time.Sub(e.time)
		if age <= time.Hour && gap > interval || age <= 23*time.Hour && gap > time.Hour || gap > 24*time.Hour {
			t.Errorf("after the backup that is %v old, there is a gap of %v", age, gap)
		}
	}
	if oldest := now.Sub(kept[0].time); len(kept) > 13+24+30 || oldest < 28*24*time.Hour || oldest > 30*24*time.Hour {
		t.Errorf("%d backups, the oldest of %v", len(kept), oldest)
	}
	add(100 * 24 * time.Hour)
	if len(kept) < 60 {
		t.Errorf("one backup after a long pause leaves only %d", len(kept))
	}
}

func TestPromotionDoesNotWaitForTheInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		m := newMember(t, dir, "a").start(t)
		set(m, &m.data, "promoted")
		m.promoted.Store(true)
		pass(maxCheckPause)
		expectBackups(t, dir, 2, "promoted")

		set(m, &m.data, "changed")
		pass(interval / 2)
		expectBackups(t, dir, 2, "promoted")
	})
}
