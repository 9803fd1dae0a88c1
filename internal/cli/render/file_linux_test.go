package render

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

func TestFullDiskKeepsTheFile(t *testing.T) {
	for _, check := range []string{"", "true"} {
		f := openFile(t, tooltest.Disk(t, "64k", 0), check, "")
		install(t, f, "old", "")
		install(t, f, strings.Repeat("x", 1<<17), "no space left")
		wantContent(t, f.path, "old")
		wantNoHiddenFiles(t, f)
	}
}

func TestOwnerIsKeptOrTheFileStays(t *testing.T) {
	const owner, stranger = 4001, 4002
	dir := tooltest.Disk(t, "1m", 0) // it needs root, like this test
	f := openFile(t, dir, "", "")
	must(t, errors.Join(os.WriteFile(f.path, nil, 0o600), os.Chmod(f.path, 0o644), os.Chown(f.path, owner, owner), os.Chmod(filepath.Dir(dir), 0o755)))
	install(t, f, "old", "")
	var info syscall.Stat_t
	if err := syscall.Stat(f.path, &info); err != nil || info.Uid != owner || info.Gid != owner {
		t.Errorf("got the owner %d:%d, %v, want %d", info.Uid, info.Gid, err, owner)
	}
	f.spareFolder = func() string { return "" } // that of root is closed to the stranger
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine, and its user with it
		_, _, _ = syscall.RawSyscall(syscall.SYS_SETFSUID, stranger, 0, 0)
		_, err := f.install(t.Context(), []byte("new"))
		result <- err
	}()
	if err := <-result; err == nil || !strings.Contains(err.Error(), "cannot keep the owner 4001") {
		t.Errorf("got %v, want an error that names the owner", err)
	}
	wantContent(t, f.path, "old")
}

func TestSinglyMountedFileIsRefused(t *testing.T) {
	dir := tooltest.Disk(t, "1m", 0)
	source, path := filepath.Join(dir, "source"), filepath.Join(dir, fileName)
	must(t, errors.Join(os.WriteFile(source, []byte("old"), 0o600), os.WriteFile(path, nil, 0o600), syscall.Mount(source, path, "", syscall.MS_BIND, "")))
	f := openFile(t, dir, "true", "")
	install(t, f, "new", "mount its folder instead")
	wantContent(t, path, "old")
	wantNoHiddenFiles(t, f)
}

func TestProgramSeesOnlyItsFile(t *testing.T) {
	const list = `ls -A "$DIR" >> "$DIR.spare/seen"`
	for _, check := range []string{list, list + " # {}"} {
		dir := t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, fileName), []byte("old"), 0o600))
		install(t, openFile(t, dir, check, list), "new", "")
		wantContent(t, dir+".spare/seen", fileName+"\n"+fileName+"\n")
	}
}

func TestAccessListIsKept(t *testing.T) {
	const access, inherited = "system.posix_acl_access", "system.posix_acl_default"
	// The owner may write, the user 65534 may read, and the group may not.
	list := binary.LittleEndian.AppendUint32(nil, 2)
	for _, e := range [][3]uint32{{0x01, 6, 1<<32 - 1}, {0x02, 4, 65534}, {0x04, 0, 1<<32 - 1}, {0x10, 4, 1<<32 - 1}, {0x20, 0, 1<<32 - 1}} {
		list = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(list, e[0]|e[1]<<16), e[2])
	}
	for _, hasList := range []bool{true, false} {
		dir := tooltest.Disk(t, "1m", 0)
		f := openFile(t, dir, `grep -q good "$RENDER_FILE"`, "")
		must(t, os.WriteFile(f.path, nil, 0o640))
		var want []byte
		path, name := dir, inherited // a list that the file does not have must not reach it either
		if hasList {
			path, name, want = f.path, access, list
		}
		if err := unix.Setxattr(path, name, list, 0); err != nil {
			t.Skip("the file system has no access control lists:", err)
		}
		for content, wantErr := range map[string]string{"good": "", "bad": "the check failed"} {
			install(t, f, content, wantErr)
			got := make([]byte, 256)
			n, _ := unix.Getxattr(f.path, access, got)
			got = got[:max(n, 0)]
			if !bytes.Equal(got, want) {
				t.Errorf("after %s: got the list %x, want %x", content, got, want)
			}
		}
	}
}
