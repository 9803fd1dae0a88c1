//go:build integration

package cluster

import (
	"bytes"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/test/processtest"
)

var (
	allDiskFaults = flag.Bool("disk-faults", false, "run the whole table of TestDiskFaults")
	diskBinary    = flag.String("disk-binary", "", "the `program` for TestDiskFaults, instead of a build of the working tree")
)

// TestDiskFaults lets each rename, deletion and sync of an operation fail in turn, writes again, and restarts the server.
//
//   - No acknowledged write is lost.
//   - An operation that has failed has no later effect, unless it has called its outcome unknown or incomplete.
//   - After an erasure, no file has the content, at the latest after the restart.
//   - A safety copy stays while the outcome is in doubt.
//
// Without -disk-faults, only the steps that the column sample names fail.
func TestDiskFaults(t *testing.T) {
	binary := *diskBinary
	if binary == "" {
		binary = processtest.Build(t)
	}
	t.Parallel()
	data := newDiskData(t, binary)
	all := []diskFault{failsOnce, failsAndDies, failsAlways, diskOutage, diskDies}
	passing := []diskFault{failsOnce, diskOutage} // for operations that end the process or wait for the disk
	killing := []diskFault{killedThere}
	background := []diskFault{failsOnce, diskDies}
	for _, row := range []struct {
		name    string
		members int // 0 for a standalone server; otherwise the first one has the faulty disk
		run     func(*diskTrial)
		faults  []diskFault
		sample  []string
	}{
		{"restore/standalone", 0, (*diskTrial).restore, all, []string{"sync raft/snapshots", "delete raft/snapshots/N/state.bin"}},
		{"first-restore/standalone", 0, (*diskTrial).restoreAtStart, passing, []string{"rename restoring"}},
		{"first-restore/member", 3, (*diskTrial).restoreAtStart, passing, nil},
		{"snapshot/standalone", 0, (*diskTrial).snapshot, background, nil},
		{"snapshot/member", 1, (*diskTrial).snapshot, background, nil},
		{"snapshot/received", 2, (*diskTrial).receiveSnapshot, passing, nil},
		{"migration/standalone", 0, (*diskTrial).migrate, passing, []string{"rename format.json.tmp-rollcall-N"}},
		{"migration/member", 1, (*diskTrial).migrate, passing, nil},
		{"conversion/standalone", 0, (*diskTrial).convert, []diskFault{failsOnce, killedThere}, []string{"rename format.json.tmp-rollcall-N"}},
		{"erasure/standalone", 0, (*diskTrial).erase, append(all, killedThere), []string{"sync raft/log.db", "rename raft/log.db.tmp-rollcall-copy"}},
		{"erasure/member", 1, (*diskTrial).erase, append(all, killedThere), nil},
		{"erasure/leader", 3, (*diskTrial).commitErasure, all, nil},
		{"erasure/purging-leader", 3, (*diskTrial).purge, []diskFault{diskDies}, nil}, // three members are slow, and one meets the other faults
		{"erasure/beside-lagging", 3, (*diskTrial).eraseBesideLagging, killing, []string{"sync raft/log.db.tmp-rollcall-copy"}},
		{"erasure/lagging", 3, (*diskTrial).eraseWhileLagging, []diskFault{failsOnce, killedThere}, []string{"sync raft/log.db.tmp-rollcall-copy"}},
		{"sealing/standalone", 0, (*diskTrial).seal, append(all, killedThere), []string{"sync raft/log.db", "rename raft/log.db.tmp-rollcall-copy"}},
		{"sealing/member", 1, (*diskTrial).seal, append(all, killedThere), nil},
		{"recover/member", 1, (*diskTrial).recoverMembers, passing, []string{"sync raft/snapshots", "delete raft/committed"}},
	} {
		if !*allDiskFaults && row.sample == nil {
			continue
		}
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			sound := data.newTrial(t, row.members, diskStep{}, failsOnce)
			row.run(sound)
			sound.killAll()
			steps := slices.DeleteFunc(sound.disk.seen(), func(s diskStep) bool { return !*allDiskFaults && !slices.Contains(row.sample, s.call) })
			if len(steps) < max(len(row.sample), 1) {
				t.Fatalf("the operation has the steps %v, want at least one, and all of %q", sound.disk.seen(), row.sample)
			}
			for _, step := range steps {
				for _, fault := range row.faults {
					t.Run(fmt.Sprint(strings.ReplaceAll(step.call, "/", ":"), " ", step.nth, " ", fault), func(t *testing.T) {
						t.Parallel()
						trial := data.newTrial(t, row.members, step, fault)
						row.run(trial)
						if !trial.disk.hasFailed() {
							t.Skip("this run did not have the step, which depends on timing")
						}
					})
				}
			}
		})
	}
}

func (d *diskTrial) restore() {
	d.startWithData()
	copies := d.files("before-restore-*")
	var got outcome
	d.disk.during(func() { got = d.request(http.MethodPost, "/restore", readText(d.t, d.backup)) })
	isRestored := func() bool { return d.content("state") == backedUp }
	d.checkEffect("the restore", got, isRestored())
	d.writeAndRestart()
	d.checkEffect("after a restart, the restore", got, isRestored())
	if got == failed {
		return
	}
	newest := slices.Max(d.files("before-restore-*"))
	if slices.Contains(copies, newest) {
		d.t.Fatal("the copy of the previous state is gone")
	}
	if d.request(http.MethodPost, "/restore", readText(d.t, newest)) != succeeded || d.content("state") != current {
		d.t.Error("the copy does not bring the previous state back")
	}
}

func (d *diskTrial) restoreAtStart() {
	d.Settings = []string{"--restore", d.backup}
	for _, m := range d.members {
		m.Expect = len(d.members)
		for _, other := range d.members {
			m.Join = append(m.Join, other.clusterAddress())
		}
	}
	for _, m := range d.members[1:] {
		m.start()
	}
	if !d.tryStart() {
		// Without the file "restored", no start serves the data unless it is asked for the restore again.
		if d.HasLogged("restore " + d.backup + ": ") {
			d.checkEffect("the restore", outcomeOf(false, d.Output()), len(d.files("restored")) > 0)
		}
		d.restart()
	}
	d.writeAndRestart()
	d.wantState(backedUp)
}

func (d *diskTrial) snapshot() {
	d.Settings = []string{"--log-level", "debug", "--configs-history-versions", "1"}
	d.startWithData()
	d.disk.skipUntil("sync raft/snapshots/")
	// A snapshot is due after 16 MiB of changes, and on a member up to half as much later.
	d.disk.during(func() {
		for i := 0; i < 100 && len(d.disk.seen()) == 0; i++ {
			d.operate(http.MethodPut, "/config?dataId=ballast", fmt.Sprint(i, strings.Repeat("x", 256<<10)))
		}
		until(d.t, "the snapshot has ended", func() bool { return d.HasLogged("snapshot complete") || d.HasLogged("failed to take snapshot") })
	})
	d.writeAndRestart()
	d.wantState(current)
}

// receiveSnapshot lets a member join a cluster whose log begins with a snapshot.
func (d *diskTrial) receiveSnapshot() {
	leader := d.members[1]
	copyDirectory(d.t, d.sole, leader.Dir)
	leader.start()
	leader.Await()
	d.Join = []string{leader.clusterAddress()}
	d.disk.skipUntil("sync raft/snapshots/")
	if !d.tryStart() {
		d.restart()
	}
	d.writeAndRestart()
	d.wantState(current)
}

func (d *diskTrial) migrate() {
	d.copyData()
	// The previous format differs only in its number.
	path := filepath.Join(d.Dir, "format.json")
	previous := fmt.Sprintf(`{"format":%d,"id":%q}`, datadir.CurrentFormat()-1, directoryID(d.t, d.Dir))
	if err := os.WriteFile(path, []byte(previous), 0o600); err != nil {
		d.t.Fatal(err)
	}
	original := map[string]string{}
	for _, file := range slices.Concat([]string{path}, d.files("raft/log.*"), d.files("raft/snapshots/*/*")) {
		original[strings.TrimPrefix(file, d.Dir)] = readText(d.t, file)
	}
	checkCopy := func() {
		for name, want := range original {
			if readText(d.t, filepath.Join(d.Dir, fmt.Sprint("before-format-", datadir.CurrentFormat()), name)) != want {
				d.t.Errorf("the copy of %s differs from the original", name)
			}
		}
	}
	if !d.tryStart() {
		hasChanged := readText(d.t, path) != previous
		d.checkEffect("the migration", outcomeOf(d.HasLogged("migrated the data directory"), d.Output()), hasChanged)
		if hasChanged {
			checkCopy()
		}
		d.restart()
	}
	d.writeAndRestart()
	d.wantState(current)
	checkCopy()
}

// leaked is the content of version 1 of the configuration "leak".
const leaked = "the password is hush"

const eraseLeak = "/config/erase?dataId=leak&versions=1"

// startWithLeak is like startWithData. The log of each member then has an old version with a secret.
func (d *diskTrial) startWithLeak() {
	d.startWithData()
	d.publish(d.t, "leak", leaked)
	d.publish(d.t, "leak", "corrected")
	for _, m := range d.members {
		until(d.t, m.IP+" has the secret", func() bool { return filesWith(m, leaked) != nil })
	}
}

// purgeBegins is the prefix of the first step of a purge.
const purgeBegins = "sync raft/purge"

func (d *diskTrial) erase() { d.eraseWithout() }

// commitErasure has the steps of an erasure before its purge.
func (d *diskTrial) commitErasure() {
	d.disk.stopAt(purgeBegins)
	d.erase()
}

// purge has the steps of an erasure from its purge on.
func (d *diskTrial) purge() {
	d.disk.skipUntil(purgeBegins)
	d.erase()
}

// eraseBesideLagging erases while the last member is down. It then needs a snapshot, because the log has been cut.
func (d *diskTrial) eraseBesideLagging() { d.eraseWithout(d.members[2]) }

func (d *diskTrial) eraseWithout(absent ...*member) {
	d.startWithLeak()
	for _, m := range absent {
		m.Stop(syscall.SIGKILL)
	}
	var got outcome
	d.disk.during(func() {
		got = d.request(http.MethodPost, eraseLeak, "")
		if got == succeeded {
			d.awaitPurgeOrFault()
		}
	})
	d.writeAndRestart()
	for _, m := range absent {
		m.start()
		m.Await()
	}
	d.checkErasure(got)
}

// eraseWhileLagging lets the member with the faulty disk miss the erasure.
func (d *diskTrial) eraseWhileLagging() {
	d.startWithLeak()
	d.Stop(syscall.SIGKILL)
	other := d.members[1]
	until(d.t, "the others have erased the secret", func() bool {
		status, _ := other.operate(http.MethodPost, eraseLeak, "")
		return status == http.StatusOK && filesWith(other, leaked) == nil && filesWith(d.members[2], leaked) == nil
	})
	d.disk.skipUntil(purgeBegins)
	d.disk.during(func() {
		d.disk.start(d.t, d.launch)
		d.awaitPurgeOrFault()
	})
	d.writeAndRestart()
	d.checkErasure(succeeded)
}

func (d *diskTrial) awaitPurgeOrFault() {
	until(d.t, "the purge has ended", func() bool {
		state, _ := os.ReadFile(filepath.Join(d.Dir, "raft", "purge"))
		return d.disk.hasFailed() || string(state) == "done\n" && filesWith(d.member, leaked) == nil
	})
}

// checkErasure checks that an erasure is complete at all members or has had no effect, and that nothing else is lost.
func (d *diskTrial) checkErasure(reported outcome) {
	_, versions := d.operate(http.MethodGet, "/config/versions?dataId=leak", "")
	isErased := bytes.Contains(versions, []byte(`"erased":true`))
	d.checkEffect("after a restart, the erasure", reported, isErased)
	d.wantState(current)
	for _, m := range d.members {
		until(d.t, "the files of "+m.IP+" have the secret unless it was erased", func() bool { return (filesWith(m, leaked) == nil) == isErased })
		_, earlier := m.operate(http.MethodGet, "/config?dataId=state&version=1", "")
		if d.contentAt(m, "leak") != "corrected" || d.contentAt(m, "last") != "written" || !bytes.Contains(earlier, []byte(backedUp)) {
			d.t.Errorf("%s has lost another version", m.IP)
		}
	}
}

func (d *diskTrial) recoverMembers() {
	copyDirectory(d.t, d.survivor, d.Dir)
	id := directoryID(d.t, d.Dir)
	command := func(voters string) *exec.Cmd {
		return exec.CommandContext(d.t.Context(), d.binary, "members", "recover", "--data-dir", d.Dir, "--voters", voters)
	}
	var report bytes.Buffer
	var err error
	first := command(id)
	first.Stderr = &report
	d.disk.during(func() {
		d.disk.start(d.t, func() { err = first.Start() })
		if err == nil {
			err = first.Wait()
		}
	})
	d.t.Logf("members recover: %v: %s", err, &report)
	refusal, _ := command("nobody").CombinedOutput() // lists the members
	d.checkEffect("the recovery", outcomeOf(err == nil, report.Bytes()), bytes.Contains(refusal, []byte("of the cluster are "+id+"\n")))
	if err != nil {
		if out, err := command(id).CombinedOutput(); err != nil {
			d.t.Fatalf("the repeated recovery: %v: %s", err, out)
		}
	}
	d.restart()
	d.writeAndRestart()
	d.wantState(current)
}
