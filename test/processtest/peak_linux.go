package processtest

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
)

var peakLine = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)

// TakePeakMemory returns the highest resident memory of the server since the previous call, in bytes.
func (p *Process) TakePeakMemory() int64 {
	p.t.Helper()
	dir := fmt.Sprintf("/proc/%d/", p.cmd.Process.Pid)
	status, err := os.ReadFile(dir + "status")
	match := peakLine.FindSubmatch(status)
	if match == nil {
		p.t.Fatalf("the server has ended: %v", err)
	}
	kibibytes, _ := strconv.ParseInt(string(match[1]), 10, 64) // only digits
	const resetPeak = "5"
	if err := os.WriteFile(dir+"clear_refs", []byte(resetPeak), 0); err != nil {
		p.t.Logf("the peak cannot be reset here, so it includes earlier ones: %v", err)
	}
	return kibibytes << 10
}
