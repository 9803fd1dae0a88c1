package render

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
)

// lockInFolder locks a file without creating one: it locks one byte of the folder, which the name chooses. A folder can only get
// shared locks, so a run takes one and then looks for others.
func lockInFolder(target string) (unlock func(), err error) {
	dir, err := os.Open(filepath.Dir(target))
	if err != nil {
		return nil, errors.ErrUnsupported
	}
	name := fnv.New64a()
	name.Write([]byte(filepath.Base(target)))
	byteOfName := func(kind int16) *unix.Flock_t {
		return &unix.Flock_t{Type: kind, Start: int64(name.Sum64() >> 2), Len: 1}
	}
	unlock = func() {
		_ = unix.FcntlFlock(dir.Fd(), unix.F_OFD_SETLK, byteOfName(unix.F_UNLCK)) // a child may not have closed its copy yet
		_ = dir.Close()
	}
	other := byteOfName(unix.F_WRLCK)
	switch {
	case unix.Faccessat(unix.AT_FDCWD, dir.Name(), unix.W_OK, unix.AT_EACCESS) != nil,
		unix.FcntlFlock(dir.Fd(), unix.F_OFD_SETLK, byteOfName(unix.F_RDLCK)) != nil, unix.FcntlFlock(dir.Fd(), unix.F_OFD_GETLK, other) != nil:
		err = errors.ErrUnsupported
	case other.Type != unix.F_UNLCK:
		err = errLocked
	default:
		return unlock, nil
	}
	unlock()
	return nil, err
}

// keepAccessList gives out the access control list of another file, or none instead of the one that it has inherited. It also keeps
// the label of SELinux, if the policy allows that.
func keepAccessList(out *os.File, of string) error {
	const posixList = "system.posix_acl_access"
	value := make([]byte, 64<<10) // the limit of Linux
	fd := int(out.Fd())
	for _, name := range []string{"security.selinux", "system.nfs4_acl"} {
		if n, err := unix.Getxattr(of, name, value); err == nil {
			_ = unix.Fsetxattr(fd, name, value[:n], 0)
		}
	}
	n, err := unix.Getxattr(of, posixList, value)
	if err == nil {
		return unix.Fsetxattr(fd, posixList, value[:n], 0)
	}
	if errors.Is(err, unix.ENODATA) {
		err = unix.Fremovexattr(fd, posixList)
	}
	if errors.Is(err, unix.ENODATA) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

// listFamily returns a process and its children, without those that have ended.
func listFamily(_ context.Context, master int) (family, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	f := family{}
	for _, entry := range entries {
		id, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		stat, _ := os.ReadFile("/proc/" + entry.Name() + "/stat") // it may have ended
		// The state and the parent follow the name, which is in parentheses and may have any characters.
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		if len(fields) > 1 && fields[0] != "Z" && (id == master || fields[1] == strconv.Itoa(master)) {
			title, _ := os.ReadFile("/proc/" + entry.Name() + "/cmdline")
			f[id] = strings.TrimRight(string(title), "\x00 ")
		}
	}
	return f, nil
}

// reapPause is how long an orphan may remain a zombie.
const reapPause = 500 * time.Millisecond

// reaper waits for all children of the first process of a container. That process inherits each orphan, such as the daemon of a reload.
type reaper struct {
	mu sync.Mutex
	// command is the process ID of the last command. status says how it has ended, if the reaper has seen that first.
	command int
	status  syscall.WaitStatus
}

// reapOrphans starts a reaper if this process needs one.
func (s *shell) reapOrphans() (stop func()) {
	if os.Getpid() != 1 {
		return func() {}
	}
	s.reaper = new(reaper)
	ctx, cancel := context.WithCancel(context.Background())
	var reaping sync.WaitGroup
	reaping.Go(func() {
		for sleep.For(ctx, reapPause) {
			s.reaper.reap()
		}
	})
	return func() {
		cancel()
		reaping.Wait()
	}
}

func (r *reaper) reap() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		var status syscall.WaitStatus
		id, _ := syscall.Wait4(-1, &status, syscall.WNOHANG, nil) // it fails if there is no child
		if id <= 0 {
			return
		}
		if id == r.command {
			r.status = status
		}
	}
}

// run is [exec.Cmd.Run]. r may be nil.
func (r *reaper) run(cmd *exec.Cmd) error {
	if r == nil {
		return cmd.Run()
	}
	r.mu.Lock()
	err := cmd.Start()
	if err == nil {
		r.command = cmd.Process.Pid
	}
	r.mu.Unlock()
	if err == nil {
		err = cmd.Wait()
	}
	if !errors.Is(err, syscall.ECHILD) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.status.Signaled():
		return fmt.Errorf("signal: %v", r.status.Signal())
	case r.status.ExitStatus() != 0:
		return fmt.Errorf("exit status %d", r.status.ExitStatus())
	}
	return nil
}
