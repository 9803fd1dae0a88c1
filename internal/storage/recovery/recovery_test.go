package recovery

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// step is a named change of a registry.
type step struct {
	name string
	do   func(*rig)
}

// changes returns steps with every kind of change that must survive a restart.
func changes() []step {
	described := func(text string) func(*registry.Instance) {
		return func(i *registry.Instance) { i.Metadata = registry.Metadata(text) }
	}
	return []step{
		{"register", func(h *rig) { h.register(overHTTP, 1) }},
		{"register an instance to remove", func(h *rig) { h.register(overHTTP, 2) }},
		{"register over gRPC", func(h *rig) { h.register(connected("c1"), 3, described(`{"zone":"a"}`)) }},
		{"a second owner", func(h *rig) { h.register(connected("c2"), 1) }},
		{"a third one", func(h *rig) { h.register(connected("c1"), 1) }},
		{"deregister", func(h *rig) { h.deregister(overHTTP, 2) }},
		{"update", func(h *rig) {
			h.register(overHTTP, 1, described(`{"zone":"b"}`), func(i *registry.Instance) { i.Weight = 7; i.Enabled = false })
		}},
		{"an owner deregisters", func(h *rig) { h.deregister(connected("c1"), 1) }},
		{"register again", func(h *rig) { h.register(overHTTP, 2) }},
		{"miss heartbeats", func(h *rig) { h.wait(20 * time.Second) }},
		{"close a connection", func(h *rig) {
			h.register(connected("c4"), 4)
			h.apply(&registry.CloseClient{Meta: h.meta(), Client: "c4"})
		}},
	}
}

// TestKilledAtAnyMoment takes a snapshot after each step in turn and kills the server after the
// last one. The state must be restored, whichever part of it is in the snapshot and in the
// history.
func TestKilledAtAnyMoment(t *testing.T) {
	steps := changes()
	for saved := range len(steps) + 1 {
		name := "no snapshot"
		if saved > 0 {
			name = "snapshot after " + steps[saved-1].name
		}
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := open(t, t.TempDir(), startTime.Wall).run()
				for n, s := range steps {
					s.do(h)
					if n+1 == saved {
						if err := h.save(); err != nil {
							t.Fatal(err)
						}
					}
				}
				after := open(t, h.killed(), startTime.Wall)
				if got, want := after.state(), h.state(); got != want || want == "" {
					t.Errorf("restored\n%swant\n%s", got, want)
				}
			})
		})
	}
}

// TestStoppedInOrder checks that the snapshot of an orderly stop is complete without the
// history.
func TestStoppedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := open(t, t.TempDir(), startTime.Wall).run()
		for _, s := range changes() {
			s.do(h)
		}
		if err := h.stop(); err != nil {
			t.Fatal(err)
		}
		if err := os.RemoveAll(filepath.Join(h.dir, "history")); err != nil {
			t.Fatal(err)
		}
		after := open(t, h.dir, startTime.Wall)
		if got, want := after.state(), h.state(); got != want {
			t.Errorf("restored\n%swant\n%s", got, want)
		}
		if !strings.Contains(after.logs.String(), "remembered ephemeral instances") {
			t.Errorf("the log is incomplete: %s", after.logs)
		}
	})
}

// TestDurableInstancesAreNotRestored checks that persistent instances come only from the durable
// log. One of them may have been removed after the last record of the history.
func TestDurableInstancesAreNotRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := open(t, t.TempDir(), startTime.Wall).run()
		h.register(registry.Owner{Kind: registry.OwnerDurable}, 1)
		h.register(overHTTP, 2)
		after := open(t, h.killed(), startTime.Wall)
		if after.has(1) || !after.has(2) {
			t.Errorf("restored\n%swant the ephemeral one alone", after.state())
		}
	})
}

// TestRemovedServicesAreNotRestored checks that replaying the history of its instances does not
// restore a deleted service.
func TestRemovedServicesAreNotRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := open(t, t.TempDir(), startTime.Wall).run()
		h.register(overHTTP, 1)
		h.deregister(overHTTP, 1)
		h.apply(&registry.DeleteService{Meta: h.meta(), Service: orders, IfEmpty: true})
		after := open(t, h.killed(), startTime.Wall)
		if n := after.store.Counts().Services; n != 0 {
			t.Errorf("%d services are back, want none:\n%s", n, after.state())
		}
	})
}

// TestOverridesAreNotRestored checks that an instance is restored as its owner registered it. An
// operator's override is in the durable log and may have been removed.
func TestOverridesAreNotRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := open(t, t.TempDir(), startTime.Wall).run()
		off := false
		h.register(overHTTP, 1)
		h.apply(&registry.SetOverride{Meta: h.meta(), Service: orders, Entries: []registry.TargetOverride{
			{Target: instance(1), Override: registry.Override{Enabled: &off}},
		}})
		h.register(overHTTP, 1, func(i *registry.Instance) { i.Weight = 3 })
		const under = "1 healthy=true weight=3 enabled=false"
		if got := h.state(); !strings.HasPrefix(got, under) {
			t.Fatalf("under the override: %s, want %s", got, under)
		}
		after := open(t, h.killed(), startTime.Wall) // without the durable log, which has the override
		const want = "1 healthy=true weight=3 enabled=true"
		if got := after.state(); !strings.HasPrefix(got, want) {
			t.Errorf("restored %s, want %s", got, want)
		}
	})
}

// TestFreshLease checks that restored instances get a new lease, however long the server was
// down.
func TestFreshLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := open(t, t.TempDir(), startTime.Wall).run()
		h.register(overHTTP, 1)
		h.wait(14 * time.Second)
		after := open(t, h.killed(), startTime.Wall+time.Hour.Milliseconds())
		after.wait(15 * time.Second)
		if got := after.state(); !strings.HasPrefix(got, "1 healthy=true") {
			t.Errorf("after its beat timeout: %s", got)
		}
		after.wait(time.Millisecond)
		if got := after.state(); !strings.HasPrefix(got, "1 healthy=false") {
			t.Errorf("beyond its beat timeout: %s", got)
		}
	})
}

// TestRevisionsIncrease checks that revisions increase across a restart even if the wall clock
// was set back. Clients ignore a list with a lower revision than theirs.
func TestRevisionsIncrease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := open(t, t.TempDir(), startTime.Wall).run()
		h.register(overHTTP, 1)
		if err := h.save(); err != nil {
			t.Fatal(err)
		}
		h.register(overHTTP, 2)
		before := h.store.View(orders).Revision
		after := open(t, h.killed(), startTime.Wall-time.Hour.Milliseconds())
		after.register(overHTTP, 3)
		if got := after.store.View(orders).Revision; got <= before {
			t.Errorf("revision %d after the restart, want more than %d", got, before)
		}
	})
}

func TestRestoredClientsAreAwaitedByTheirSDKs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		python := func(id registry.ClientID) registry.Owner {
			owner := connected(id)
			owner.Fingerprint = registry.NewFingerprint(registry.SDKSlow, "python", string(id))
			return owner
		}
		h := open(t, t.TempDir(), startTime.Wall).run()
		h.register(connected("c1"), 1)
		h.register(python("c2"), 2)
		if err := h.save(); err != nil {
			t.Fatal(err)
		}
		h.register(connected("c3"), 3) // known from the history alone
		h.register(python("c4"), 4)

		after := open(t, h.killed(), startTime.Wall).run()
		synctest.Wait()
		for seconds, want := range map[int][]registry.ClientID{14: nil, 15: {"c1", "c3"}, 45: {"c1", "c2", "c3", "c4"}} {
			waited := time.Duration(seconds) * time.Second
			var got []registry.ClientID
			for _, v := range after.waits.Due(time.Now().Add(waited), registry.MemberRun{}) {
				got = append(got, v.Client)
				if v.Cause.String() != "restart: not reconnected within "+waited.String() || v.Remove != (waited == after.cfg.ReconnectTime) {
					t.Errorf("after %v, the verdict is %+v", waited, v)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("after %v, the clients %v are overdue, want %v", waited, got, want)
			}
		}
		for _, id := range []registry.ClientID{"c2", "c4"} {
			if got := after.store.FingerprintOf(id); got != python(id).Fingerprint {
				t.Errorf("%s has the fingerprint %d, want %d", id, got, python(id).Fingerprint)
			}
		}
	})
}

// The Java SDK connects twice if its server ends during a health check. It may register on the first connection, and then closes it.
func TestRestoredClientsMayConnectTwice(t *testing.T) {
	for name, tt := range map[string]struct {
		former       registry.Owner
		closedAfter  time.Duration
		hasTakenOver bool
		want         bool
	}{
		"returned client":       {former: connected("c1"), closedAfter: time.Second, hasTakenOver: true, want: true},
		"new client":            {former: connected("c1"), closedAfter: time.Second},
		"after a minute":        {former: connected("c1"), closedAfter: time.Minute, hasTakenOver: true},
		"no former gRPC client": {former: overHTTP, closedAfter: time.Second, hasTakenOver: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := open(t, t.TempDir(), startTime.Wall).run()
			h.register(tt.former, 1)
			after := open(t, h.killed(), startTime.Wall).run()
			time.Sleep(tt.closedAfter)
			now := time.Now()
			if got := after.waits.MayBeMoving(now, now.Add(-200*time.Millisecond), registry.SDKQuick, tt.hasTakenOver); got != tt.want {
				t.Errorf("%s: MayBeMoving = %t, want %t", name, got, tt.want)
			}
			if after.waits.MayBeMoving(now.Add(5*time.Second), now, registry.SDKQuick, tt.hasTakenOver) {
				t.Errorf("%s: the close of a connection that has lasted 5 s is excused", name)
			}
			for _, sdk := range []registry.SDKKind{registry.SDKMedium, registry.SDKSlow} {
				if after.waits.MayBeMoving(now, now.Add(-200*time.Millisecond), sdk, tt.hasTakenOver) {
					t.Errorf("%s: the close is excused for SDKs of kind %d, which have a long deadline", name, sdk)
				}
			}
		})
	}
}

// TestSnapshotsAreTaken checks that a snapshot is written each interval and that the history
// before it may then be deleted.
func TestSnapshotsAreTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := open(t, t.TempDir(), startTime.Wall).run()
		h.register(overHTTP, 1)
		if got := h.SavedAt(); got != 0 {
			t.Errorf("saved at %d before the first interval", got)
		}
		seq := h.history.LastSeq()
		time.Sleep(h.cfg.SnapshotInterval)
		synctest.Wait()
		if got := h.SavedAt(); got != startTime.Wall {
			t.Errorf("saved at %d, want %d", got, startTime.Wall)
		}
		if got := h.history.Stats().RecoveryFloor; got != seq {
			t.Errorf("the history is needed after %d, want after %d", got, seq)
		}
	})
}

func TestUnchangedSnapshotIsNotWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := open(t, t.TempDir(), startTime.Wall).run()
		afterInterval := func() os.FileInfo {
			time.Sleep(h.cfg.SnapshotInterval)
			synctest.Wait()
			info, err := os.Stat(h.path)
			if err != nil {
				t.Fatal(err)
			}
			return info
		}
		h.register(overHTTP, 1)
		first := afterInterval()
		if !os.SameFile(first, afterInterval()) {
			t.Error("the snapshot was written again without a change")
		}
		h.register(overHTTP, 2)
		if afterInterval().Size() <= first.Size() {
			t.Error("the snapshot lacks the new instance")
		}
		if err := os.Remove(h.path); err != nil {
			t.Fatal(err)
		}
		afterInterval() // a missing file is written again
	})
}

// TestSnapshotCannotBeWritten checks that the error is logged and that the history since the
// last snapshot is kept.
func TestSnapshotCannotBeWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := open(t, t.TempDir(), startTime.Wall).run()
		if err := os.MkdirAll(filepath.Join(h.path, "in the way"), 0o700); err != nil {
			t.Fatal(err)
		}
		h.register(overHTTP, 1)
		time.Sleep(h.cfg.SnapshotInterval)
		synctest.Wait()
		if floor := h.history.Stats().RecoveryFloor; floor != 0 || h.SavedAt() != 0 {
			t.Errorf("the history is let go up to %d, saved at %d", floor, h.SavedAt())
		}
		dir := h.killed()
		if err := h.stop(); err == nil || !strings.Contains(err.Error(), h.path) {
			t.Errorf("the end without a snapshot: %v, want one that names %s", err, h.path)
		}
		if !strings.Contains(h.logs.String(), "cannot write the snapshot") {
			t.Errorf("the log is incomplete: %s", h.logs)
		}
		if err := os.RemoveAll(filepath.Join(dir, "ephemeral")); err != nil {
			t.Fatal(err)
		}
		if after := open(t, dir, startTime.Wall); !after.has(1) {
			t.Error("the instance was not restored from the history")
		}
	})
}

// TestIncompleteRecord checks that a kill during a write loses only that record.
func TestIncompleteRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := open(t, t.TempDir(), startTime.Wall).run()
		h.register(overHTTP, 1)
		h.register(overHTTP, 2)
		dir := h.killed()
		segments, err := filepath.Glob(filepath.Join(dir, "history", "*"))
		if err != nil || len(segments) == 0 {
			t.Fatalf("segments %v, %v", segments, err)
		}
		newest := slices.Max(segments)
		info, err := os.Stat(newest)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(newest, info.Size()-5); err != nil {
			t.Fatal(err)
		}
		if after := open(t, dir, startTime.Wall); !after.has(1) || after.has(2) {
			t.Errorf("restored\n%swant 1", after.state())
		}
	})
}

// TestMissingRecord checks that the other records are restored and that the gap is logged.
func TestMissingRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := open(t, t.TempDir(), startTime.Wall).run()
		h.register(overHTTP, 1)
		h.register(overHTTP, 2)
		h.register(overHTTP, 3)
		dir := h.killed()
		segments, err := filepath.Glob(filepath.Join(dir, "history", "*"))
		if err != nil || len(segments) == 0 {
			t.Fatalf("segments %v, %v", segments, err)
		}
		text, err := os.ReadFile(segments[0])
		if err != nil {
			t.Fatal(err)
		}
		lines := strings.SplitAfter(string(text), "\n")
		at := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, `"p":2`) })
		if at < 0 {
			t.Fatalf("no record of 2 in %s", text)
		}
		damaged := strings.Join(slices.Delete(lines, at, at+1), "")
		if err := os.WriteFile(segments[0], []byte(damaged), 0o600); err != nil {
			t.Fatal(err)
		}
		after := open(t, dir, startTime.Wall)
		if !after.has(1) || after.has(2) || !after.has(3) {
			t.Errorf("restored\n%swant 1 and 3", after.state())
		}
		if got := after.logs.String(); !strings.Contains(got, "part of the history since the last snapshot is missing") {
			t.Errorf("the log is incomplete: %s", got)
		}
	})
}

// TestDamagedSnapshot checks that the server starts with a damaged snapshot: it renames the
// file, logs the new name, and restores the instances from the history.
func TestDamagedSnapshot(t *testing.T) {
	original := t.TempDir()
	sound := soundSnapshot(t, original)
	for _, tt := range []struct {
		name   string
		damage func(file []byte) []byte
		why    string
	}{
		{"empty", func([]byte) []byte { return nil }, "it is truncated: the end marker is missing"},
		{"cut", func(b []byte) []byte { return b[:len(b)-8] }, "it is truncated: the end marker is missing"},
		{"cut in half", func(b []byte) []byte { return b[:len(b)/2] }, "it is truncated: the end marker is missing"},
		{"changed", func(b []byte) []byte { b[len(b)*2/3] ^= 1; return b }, "it is damaged at byte"},
		{"other text", func([]byte) []byte { return []byte("{}\n{}\n{}\n") }, "it does not have a Rollcall file header"},
		{"another file", func([]byte) []byte { return stream(t, "backup", 1) }, `\"ephemeral\" was expected`},
		{"no snapshot in it", func([]byte) []byte { return stream(t, "ephemeral", 1, "x\n") }, "part 1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := filepath.Join(t.TempDir(), "copy")
				if err := os.CopyFS(dir, os.DirFS(original)); err != nil {
					t.Fatal(err)
				}
				damaged := tt.damage(slices.Clone(sound))
				if err := os.WriteFile(filepath.Join(dir, "ephemeral"), damaged, 0o600); err != nil {
					t.Fatal(err)
				}
				h := open(t, dir, startTime.Wall)
				for port := range int32(5) {
					if !h.has(port + 1) {
						t.Errorf("instance %d was not restored from the history", port+1)
					}
				}
				aside := filepath.Join(dir, "ephemeral-damaged-20261130T000000.000Z")
				if got := h.logs.String(); !strings.Contains(got, "level=ERROR") || !strings.Contains(got, aside) || !strings.Contains(got, tt.why) {
					t.Errorf("the log is incomplete, with %s and %s:\n%s", aside, tt.why, got)
				}
				if left, err := os.ReadFile(aside); err != nil || string(left) != string(damaged) {
					t.Errorf("the file was changed: %v", err)
				}
				if err := h.save(); err != nil {
					t.Error(err)
				}
				if again := open(t, dir, startTime.Wall); !again.has(1) || strings.Contains(again.logs.String(), "level=ERROR") {
					t.Errorf("the start after it:\n%s", again.logs)
				}
			})
		})
	}
}

// TestSoundPartOfASnapshot checks that the entries before the damage are restored without the
// history, and that revisions still increase.
func TestSoundPartOfASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		h := open(t, dir, startTime.Wall)
		const all = 2000
		for port := range int32(all) {
			h.register(overHTTP, port+1)
		}
		if err := h.save(); err != nil {
			t.Fatal(err)
		}
		before := h.store.View(orders).Revision
		path := filepath.Join(dir, "ephemeral")
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(path, info.Size()*2/3); err != nil {
			t.Fatal(err)
		}
		after := open(t, dir, startTime.Wall-time.Hour.Milliseconds())
		view := after.store.View(orders)
		if view == nil || len(view.Instances) < all/3 || len(view.Instances) >= all {
			t.Fatalf("restored %d of %d instances, want about two thirds", len(view.Instances), all)
		}
		if view.Revision <= before {
			t.Errorf("revision %d after %d", view.Revision, before)
		}
	})
}

// TestNewerSnapshot checks that Open returns an error for a snapshot of a newer version and does
// not change the file.
func TestNewerSnapshot(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ephemeral")
	newer := stream(t, "ephemeral", 2)
	if err := os.WriteFile(path, newer, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := (&Snapshotter{path: path}).Open()
	if !errors.Is(err, datadir.ErrNewer) || !strings.Contains(err.Error(), path) || strings.Contains(err.Error(), "\n") {
		t.Errorf("got %v", err)
	}
	if left, err := os.ReadFile(path); err != nil || string(left) != string(newer) {
		t.Errorf("the file was changed: %v", err)
	}
}

// stream returns a checksummed stream with the given name, version and body.
func stream(t *testing.T, name string, version uint16, body ...string) []byte {
	t.Helper()
	var b bytes.Buffer
	err := datadir.WriteStream(&b, datadir.Kind{Name: name, Version: version}, head{}, func(w io.Writer) error {
		_, err := io.WriteString(w, strings.Join(body, ""))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// soundSnapshot returns the snapshot of a registry with a few instances.
func soundSnapshot(t *testing.T, dir string) []byte {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h := open(t, dir, startTime.Wall).run()
		for port := range int32(5) {
			h.register(overHTTP, port+1)
		}
		if err := h.stop(); err != nil {
			t.Fatal(err)
		}
	})
	file, err := os.ReadFile(filepath.Join(dir, "ephemeral"))
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// TestSnapshotForm checks the format of the file, which later versions must be able to read.
func TestSnapshotForm(t *testing.T) {
	dir := t.TempDir()
	f := strings.NewReader(string(soundSnapshot(t, dir)))
	var first json.RawMessage
	body, err := datadir.ReadStream(f, datadir.Kind{Name: "ephemeral", Version: 1}, &first)
	if err != nil {
		t.Fatal(err)
	}
	if want := `{"seq":7,"revision":1795996800005}`; string(first) != want {
		t.Errorf("head %s, want %s", first, want)
	}
	text, err := io.ReadAll(body)
	if err != nil {
		t.Fatal(err)
	}
	const want = `{"instance":{"ns":"public","group":"DEFAULT_GROUP","service":"orders","owner":{"kind":0},"healthy":true,` +
		`"instance":{"ip":"10.0.0.1","cluster":"DEFAULT","weight":1,"port":1,"healthy":true,"enabled":true,"ephemeral":true}}}`
	if line, _, _ := strings.Cut(string(text), "\n"); line != want {
		t.Errorf("first line\n%s\nwant\n%s", line, want)
	}
}

func TestConfig(t *testing.T) {
	if err := DefaultConfig().Validate(); err != nil {
		t.Errorf("the default: %v", err)
	}
	err := Config{SnapshotInterval: time.Second - 1, ReconnectTime: -1}.Validate()
	want := errors.Join(
		errors.New("recovery.snapshot-interval: 999.999999ms is below 1s"),
		errors.New("recovery.reconnect-time: -1ns is negative"),
	)
	if err == nil || err.Error() != want.Error() {
		t.Errorf("got %v, want %v", err, want)
	}
}
