//go:build integration

package cluster

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/processtest"
)

var allLostMajorities = flag.Bool("lost-majorities", false, "run the whole table of TestLostMajority")

// The states of the survivors while the emptied servers start.
const (
	survivorsRun  = "run"
	survivorsHang = "hang"
	survivorsLate = "late"
)

// lostMajority is a cluster whose first members lose their disks.
type lostMajority struct {
	size int
	// listed is the number of members in join, counted from the first, and the value of bootstrap-expect.
	listed    int
	byName    bool // join is one DNS name
	survivors string
}

func (l lostMajority) String() string {
	return fmt.Sprintf("%d of %d in %s, survivors %s", l.listed, l.size, map[bool]string{false: "a list", true: "a name"}[l.byName], l.survivors)
}

func (l lostMajority) lost() int { return l.size/2 + 1 }

// isUnknowable reports whether enough emptied servers meet while no survivor can call them.
func (l lostMajority) isUnknowable() bool { return l.listed <= l.lost() && l.survivors != survivorsRun }

// TestLostMajority empties most members, and starts them with their usual settings. They must form no second
// cluster, or else both clusters must report it. The manual's recovery must then bring the data back to all.
func TestLostMajority(t *testing.T) {
	binary := processtest.Build(t)
	t.Parallel()
	table := []lostMajority{{3, 3, false, survivorsLate}, {4, 3, true, survivorsHang}, {5, 3, false, survivorsRun}, {7, 7, true, survivorsRun}}
	if *allLostMajorities {
		table = nil
		for _, size := range []int{3, 4, 5, 7} {
			for _, listed := range []int{size, min(size-1, 3)} {
				for _, survivors := range []string{survivorsRun, survivorsHang, survivorsLate} {
					table = append(table, lostMajority{size, listed, false, survivors}, lostMajority{size, listed, true, survivors})
				}
			}
		}
	}
	for _, l := range table {
		t.Run(l.String(), func(t *testing.T) {
			t.Parallel()
			l.run(t, binary)
		})
	}
}

func (l lostMajority) run(t *testing.T, binary string) {
	members := l.form(t)
	members[0].publish(t, "upgrade", "kept")
	awaitContent(t, members, "kept")
	lost, survivors := members[:l.lost()], members[l.lost():]
	for _, m := range survivors {
		switch l.survivors {
		case survivorsHang:
			m.Signal(syscall.SIGSTOP)
		case survivorsLate:
			m.Stop(syscall.SIGKILL)
		}
	}
	restartEmpty(t, lost)
	for _, m := range lost {
		until(t, m.IP+" has decided", func() bool { return m.hasBeenReady() || !l.isUnknowable() && m.HasLogged("still waiting") })
	}
	for _, m := range survivors {
		switch l.survivors {
		case survivorsHang:
			m.Signal(syscall.SIGCONT)
		case survivorsLate:
			m.start()
		}
	}
	for _, m := range survivors {
		until(t, m.IP+" is back", func() bool {
			status, _ := m.call(http.MethodGet, "/livez")
			return status == http.StatusOK
		})
	}
	if l.isUnknowable() {
		awaitOtherCluster(t, true, lost[0], survivors[0])
		destroy(t, lost...)
	} else if i := slices.IndexFunc(lost, (*member).hasBeenReady); i >= 0 {
		t.Fatalf("%s has become ready without the survivors' data", lost[i].IP)
	}

	recoverMembers(t, binary, survivors...)
	if l.isUnknowable() {
		restartEmpty(t, lost)
	}
	awaitContent(t, members, "kept")
	awaitOtherCluster(t, false, members...)
}

// form starts the cluster, and returns its members with the voters first.
func (l lostMajority) form(t *testing.T) []*member {
	t.Helper()
	members := prepareMembers(t, l.size)
	var join, ips []string
	for _, m := range members[:l.listed] {
		join = append(join, m.clusterAddress())
		ips = append(ips, m.IP)
	}
	if l.byName {
		join = []string{net.JoinHostPort("members.test", strconv.Itoa(members[0].Port+2000))}
	}
	for _, m := range members {
		m.Join, m.Expect, m.Environ = join, l.listed, []string{ownIP + "=" + strings.Join(ips, ",")}
		m.start()
	}
	for _, m := range members {
		m.Await()
	}
	observers := members[0].awaitVoters(t, l.size)
	isObserver := func(m *member) bool { return slices.Contains(observers, m.clusterAddress()) }
	return slices.Concat(
		slices.DeleteFunc(slices.Clone(members), isObserver),
		slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return !isObserver(m) }),
	)
}

// awaitVoters waits until the cluster has size members, of which up to five vote. It returns the addresses of the others.
func (m *member) awaitVoters(t *testing.T, size int) (observers []string) {
	t.Helper()
	until(t, "all members have their roles", func() bool {
		var list opsv1.Members
		m.get(t, "/rollcall/v1/members", &list)
		observers = nil
		for _, other := range list.Members {
			if other.Role == "observer" {
				observers = append(observers, other.Address)
			}
		}
		return len(list.Members) == size && len(observers) == max(size-5, 0)
	})
	return observers
}

// restartEmpty kills members, and starts them with empty disks and empty logs.
func restartEmpty(t *testing.T, members []*member) {
	t.Helper()
	destroy(t, members...)
	for _, m := range members {
		m.Process = processtest.New(t)
		m.start()
	}
}

func (m *member) hasBeenReady() bool { return m.HasLogged("ready http=") }

// recoverMembers stops members, makes them the only voters, and waits until they are ready again.
func recoverMembers(t *testing.T, binary string, kept ...*member) {
	t.Helper()
	var ids []string
	for _, m := range kept {
		m.Stop(syscall.SIGKILL)
		ids = append(ids, directoryID(t, m.Dir))
	}
	for _, m := range kept {
		recovery := exec.CommandContext(t.Context(), binary, "members", "recover", "--data-dir", m.Dir, "--voters", strings.Join(ids, ","))
		if out, err := recovery.CombinedOutput(); err != nil {
			t.Fatalf("members recover: %v: %s", err, out)
		}
	}
	for _, m := range kept {
		m.start()
	}
	for _, m := range kept {
		m.Await()
	}
}

// awaitOtherCluster waits until each member has the problem of a second cluster, or until none has it.
func awaitOtherCluster(t *testing.T, want bool, members ...*member) {
	t.Helper()
	for _, m := range members {
		until(t, fmt.Sprintf("%s reports another cluster: %v", m.IP, want), func() bool {
			var list opsv1.Problems
			status, body := m.operate(http.MethodGet, "/problems", "")
			return status == http.StatusOK && json.Unmarshal(body, &list) == nil &&
				want == slices.ContainsFunc(list.Problems, func(p opsv1.Problem) bool { return p.Kind == "member-other-cluster" })
		})
	}
}

// TestRecoveryBesideTheOldMajority recovers a member whose cluster was only cut off.
func TestRecoveryBesideTheOldMajority(t *testing.T) {
	binary := processtest.Build(t)
	t.Parallel()
	members := prepareMembers(t, 3)
	links := newLinks(t, members)
	startCluster(t, members)
	members[0].awaitVoters(t, 3)
	links.isolate(0, true)
	recoverMembers(t, binary, members[0])
	members[0].publish(t, "upgrade", "recovered")
	for _, m := range members[1:] {
		m.publish(t, "upgrade", "old")
	}
	links.isolate(0, false)
	awaitOtherCluster(t, true, members...)
	restartEmpty(t, members[1:])
	awaitContent(t, members, "recovered")
	awaitOtherCluster(t, false, members...)
}

// TestFirstStarts forms new clusters. The other tests start all founders at once, with this version.
func TestFirstStarts(t *testing.T) {
	previous := processtest.BuildPrevious(t)
	t.Parallel()
	source := prepareMembers(t, 2)
	for _, m := range source {
		m.Binary = previous // so that the founders convert the backup
	}
	startCluster(t, source)
	source[0].publish(t, "upgrade", "saved")
	backup := source[0].saveBackup(t)
	destroy(t, source...)
	for name, tt := range map[string]struct {
		binaries          []string
		inTurn, isRestore bool
	}{
		"in turn":                 {binaries: []string{thisVersion, thisVersion, thisVersion}, inTurn: true},
		"restore":                 {binaries: []string{thisVersion, thisVersion, thisVersion}, isRestore: true},
		"one of the last release": {binaries: []string{previous, thisVersion, thisVersion}, inTurn: true},
		"two of the last release": {binaries: []string{thisVersion, previous, previous}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			members := prepareMembers(t, len(tt.binaries))
			var join []string
			for _, m := range members {
				join = append(join, m.clusterAddress())
			}
			for i, m := range members {
				m.Join, m.Binary = join, tt.binaries[i]
				if tt.isRestore {
					m.Settings = []string{"--restore", backup}
				}
				m.start()
				if tt.inTurn && i < len(members)-1 {
					until(t, m.IP+" names the missing server", func() bool {
						_, warning, _ := bytes.Cut(m.Output(), []byte("still waiting"))
						return bytes.Contains(warning, []byte(join[i+1]))
					})
				}
			}
			for _, m := range members {
				m.Await()
			}
			if tt.isRestore {
				awaitContent(t, members, "saved")
			}
			members[0].awaitVoters(t, len(members))
			checkPublish(t, members, "in the new cluster")
		})
	}
}
