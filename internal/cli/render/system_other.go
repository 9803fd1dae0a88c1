//go:build !linux

package render

import (
	"context"
	"errors"
	"os/exec"
	"strconv"
	"strings"
)

func lockInFolder(string) (unlock func(), err error) { return nil, errors.ErrUnsupported }

// listFamily returns a process and its children, without those that have ended.
func listFamily(ctx context.Context, master int) (family, error) {
	out, err := exec.CommandContext(ctx, "ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "state=", "-o", "command=").Output()
	if err != nil {
		return nil, err
	}
	f := family{}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		if len(fields) < 4 || fields[2][0] == 'Z' {
			continue
		}
		if id, err := strconv.Atoi(fields[0]); err == nil && (id == master || fields[1] == strconv.Itoa(master)) {
			f[id] = strings.Join(fields[3:], " ")
		}
	}
	return f, nil
}

// reaper is needed only in the containers of Linux.
type reaper struct{}

func (*shell) reapOrphans() (stop func()) { return func() {} }

func (*reaper) run(cmd *exec.Cmd) error { return cmd.Run() }
