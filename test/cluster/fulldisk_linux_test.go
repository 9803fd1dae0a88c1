//go:build integration

package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/test/processtest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// TestDiskFaultsAtStart starts a standalone server and a member on a disk that is read-only or full, and then
// repairs the disk. Without -disk-faults, it uses only file systems in memory.
func TestDiskFaultsAtStart(t *testing.T) {
	binary := processtest.Build(t)
	t.Parallel()
	for _, row := range []struct {
		name, fileSystem string
		spoil            func(t *testing.T, mount string) (repair func())
		cause            string // is in the server's messages
		needsCopy        bool
	}{
		{"read-only", "tmpfs", makeReadOnly, "read-only", true},
		{"no inodes", "tmpfs", useUpInodes, "no space left", true},
		{"read-only", "ext4", makeReadOnly, "read-only", true},
		{"stopped", "ext4", stopAfterError, "read-only", true},
		{"full", "ext4", fill, "no space left", false},
		{"full", "xfs", fill, "no space left", true},
	} {
		if !*allDiskFaults && row.fileSystem != "tmpfs" {
			continue
		}
		t.Run(fmt.Sprint("standalone/", row.name, " ", row.fileSystem), func(t *testing.T) {
			t.Parallel()
			m := prepareMembers(t, 1)[0]
			mount := m.useDisk(t, row.fileSystem)
			m.startStandalone()
			m.Await()
			m.publish(t, "upgrade", "old")
			m.Stop(syscall.SIGKILL)

			repair := row.spoil(t, mount)
			m.startStandalone()
			m.Await()
			awaitContent(t, []*member{m}, "old")
			if hasCopy := m.HasLogged("runs from a temporary copy"); hasCopy != row.needsCopy {
				t.Fatalf("the server uses a copy: %t, want %t", hasCopy, row.needsCopy)
			}
			status, answer := m.operate(http.MethodPut, "/config?dataId=upgrade", strings.Repeat("refused ", 1<<17))
			if status == http.StatusOK {
				t.Errorf("a publish got %d %s, want a refusal", status, answer)
			}
			isFullCopy := row.needsCopy && row.cause != "read-only"
			if isFullCopy && !(bytes.Contains(answer, []byte("once there is room")) && m.HasLogged("The disk is full")) {
				t.Errorf("the refusal is %s; want it and the log to ask for a restart once there is room", answer)
			}
			until(t, "a problem names the cause", func() bool {
				_, problems := m.operate(http.MethodGet, "/problems", "")
				return bytes.Contains(problems, []byte(row.cause)) || !row.needsCopy && bytes.Contains(problems, []byte("disk-space"))
			})

			if row.needsCopy {
				m.Stop(syscall.SIGTERM)
			}
			repair()
			if row.needsCopy {
				m.startStandalone()
				m.Await()
				awaitContent(t, []*member{m}, "old")
			}
			m.publish(t, "upgrade", "new")
			m.Stop(syscall.SIGKILL)
			m.startStandalone()
			m.Await()
			awaitContent(t, []*member{m}, "new")
		})
		t.Run(fmt.Sprint("member/", row.name, " ", row.fileSystem), func(t *testing.T) {
			t.Parallel()
			members := prepareMembers(t, 3)
			m := members[0]
			mount := m.useDisk(t, row.fileSystem)
			startCluster(t, members)
			m.publish(t, "upgrade", "old")
			m.Stop(syscall.SIGTERM)

			repair := row.spoil(t, mount)
			m.start()
			if _, err := m.Ready(); err == nil || !strings.Contains(err.Error(), "exit status 1") {
				t.Fatalf("the start: %v, want exit status 1", err)
			}
			if !m.HasLogged(row.cause) || m.HasLogged("temporary copy") {
				t.Errorf("want %q in the output, and no copy", row.cause)
			}
			m.Stop(syscall.SIGKILL)
			if row.cause == "read-only" {
				for _, args := range [][]string{{"serve", "--check"}, {"members", "recover", "--voters", directoryID(t, m.Dir)}} {
					out, err := exec.CommandContext(t.Context(), binary, append(args, "--data-dir", m.Dir)...).CombinedOutput()
					if err == nil || !bytes.Contains(out, []byte("needs a writable data directory")) {
						t.Errorf("%q: %v: %s; want a refusal of the read-only directory", args, err, out)
					}
				}
			}
			members[1].publish(t, "upgrade", "new")

			repair()
			m.start()
			m.Await()
			awaitContent(t, members, "new")
		})
	}
}

// A server that runs from a copy writes backups too. They must not make its own data look outdated afterwards.
func TestDiskFaultsCauseNoHold(t *testing.T) {
	t.Parallel()
	m := prepareMembers(t, 1)[0]
	mount := m.useDisk(t, "tmpfs")
	m.Settings = []string{"--backup-to", t.TempDir()}
	backups := func(n int) func() bool {
		return func() bool { return bytes.Count(m.Output(), []byte("wrote a backup")) >= n }
	}
	m.startStandalone()
	m.Await()
	m.publish(t, "upgrade", "in the first backup")
	until(t, "there is a backup", backups(1))
	m.publish(t, "upgrade", "in the second backup")
	m.Stop(syscall.SIGKILL)

	repair := useUpInodes(t, mount)
	m.Settings = append(m.Settings, "--backup-interval", "1s")
	m.startStandalone()
	until(t, "the copy is in a backup", backups(2))
	m.Stop(syscall.SIGTERM)
	repair()
	m.startStandalone()
	m.Await()
	if status, answer := m.operate(http.MethodPut, "/config?dataId=upgrade", "new"); status != http.StatusOK {
		t.Errorf("a publish got %d %s", status, answer)
	}
}

// useDisk puts the member's data on a new file system, and returns the mount point.
func (m *member) useDisk(t *testing.T, fileSystem string) string {
	t.Helper()
	mount := tooltest.Disk(t, "400m,nr_inodes=500", 0)
	if fileSystem != "tmpfs" {
		image := filepath.Join(t.TempDir(), "image")
		if err := errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, 400<<20)); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command(tooltest.Path(t, "mkfs."+fileSystem), "-q", image).CombinedOutput(); err != nil {
			t.Fatalf("mkfs: %v: %s", err, out)
		}
		if out, err := exec.Command("mount", "-o", "loop", image, mount).CombinedOutput(); err != nil {
			tooltest.Missing(t, fmt.Sprintf("a loop device with %s (%s)", fileSystem, bytes.TrimSpace(out)))
		}
		t.Cleanup(func() {
			if err := syscall.Unmount(mount, syscall.MNT_DETACH); err != nil {
				t.Errorf("unmount: %v", err)
			}
		})
	}
	m.Dir = filepath.Join(mount, "data")
	m.Env = []string{"TMPDIR=" + t.TempDir()} // for the copy of a standalone server
	t.Cleanup(func() { m.Stop(syscall.SIGKILL) })
	return mount
}

func makeReadOnly(t *testing.T, mount string) (repair func()) {
	t.Helper()
	tooltest.Remount(t, mount, syscall.MS_RDONLY)
	return func() { tooltest.Remount(t, mount, 0) }
}

// stopAfterError reports an error to the ext4 on a loop device, which then refuses writes.
func stopAfterError(t *testing.T, mount string) (repair func()) {
	t.Helper()
	run := func(name string, args ...string) string {
		out, err := exec.Command(name, args...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s %q: %v: %s", name, args, err, out)
		}
		return string(bytes.TrimSpace(out))
	}
	device := run("findmnt", "--noheadings", "--output", "SOURCE", "--types", "ext4", "--mountpoint", mount)
	if !strings.HasPrefix(device, "/dev/loop") {
		t.Fatalf("%s is on %s, want a loop device", mount, device)
	}
	image := run("losetup", "--noheadings", "--output", "BACK-FILE", device)
	run("mount", "-o", "remount,errors=remount-ro", mount)
	if err := os.WriteFile(filepath.Join("/sys/fs/ext4", filepath.Base(device), "trigger_fs_error"), []byte("test"), 0); err != nil {
		t.Fatal(err)
	}
	return func() {
		until(t, "the disk is unmounted", func() bool { return syscall.Unmount(mount, 0) == nil })
		run("mount", "-o", "loop", image, mount)
	}
}

// fill uses up all space, also the space that XFS keeps for new files.
func fill(t *testing.T, mount string) (repair func()) {
	t.Helper()
	size := int64(256 << 20)
	return addBallast(t, mount, func(file *os.File) error {
		for ; size > 0; size /= 2 {
			if syscall.Fallocate(int(file.Fd()), 0, 0, size) == nil {
				return file.Sync()
			}
		}
		return syscall.ENOSPC
	})
}

func useUpInodes(t *testing.T, mount string) (repair func()) {
	t.Helper()
	return addBallast(t, mount, func(*os.File) error { return nil })
}

// addBallast creates files and lets them grow until the disk is full.
func addBallast(t *testing.T, mount string, grow func(*os.File) error) (remove func()) {
	t.Helper()
	folder := filepath.Join(mount, "ballast")
	err := os.Mkdir(folder, 0o700)
	for n := 0; err == nil && n < 10_000; n++ {
		var file *os.File
		if file, err = os.Create(filepath.Join(folder, fmt.Sprint(n))); err == nil {
			err = errors.Join(grow(file), file.Close())
		}
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("fill the disk: %v", err)
	}
	return func() {
		if err := os.RemoveAll(folder); err != nil {
			t.Fatal(err)
		}
	}
}
