// Package cores assigns processes to processor cores. It needs the command taskset.
package cores

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"
)

// Pin moves all threads of a process to the cores in list, such as "0" or "2-3". With an empty list
// it does nothing.
func Pin(ctx context.Context, pid int, list string) error {
	if list == "" {
		return nil
	}
	out, err := exec.CommandContext(ctx, "taskset", "-a", "-p", "-c", list, strconv.Itoa(pid)).CombinedOutput()
	if err != nil {
		return fmt.Errorf("pin process %d to core %s (set by -server-cpu or -load-cpu): %w: %s", pid, list, err, out)
	}
	return nil
}
