package main

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/tools/bench/report"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/workload"
)

func TestMedian(t *testing.T) {
	for _, tt := range []struct {
		list []float64
		want float64
	}{
		{nil, 0}, {[]float64{3}, 3}, {[]float64{9, 1, 5}, 5}, {[]float64{4, 1, 2, 3}, 2.5},
	} {
		if got := median(tt.list); got != tt.want {
			t.Errorf("median of %v: got %v, want %v", tt.list, got, tt.want)
		}
	}
}

// The row of a soak has the median and the worst second, and the memory of the first and last
// minute.
func TestSoakRow(t *testing.T) {
	r := &report.Result{Done: 9000, Missed: 1, Config: workload.Config{Protocol: target.GRPC, Rate: 600}}
	for n := range 150 {
		s := report.Sample{Seconds: 1, P99: 2000, Resident: int64(20+n/60) << 20}
		switch n {
		case 70:
			s.At, s.P99, s.Failed, s.CPU, s.Stolen = 70, 7000, 3, 0.5, 20000
		case 71:
			s.P99 = 0 // no request ended in this second
		}
		r.Samples = append(r.Samples, s)
	}
	want := "grpc 1,000/s 600/s 9,000 1 2.00 ms 7.00 ms 3.5 20.0 MiB 22.0 MiB"
	if got := strings.Join(soakRow(string(r.Config.Protocol), r, 1000), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	lines := minuteLines(string(r.Config.Protocol), r)
	if want := "  minute 2: p99 of the median second 2.00 ms, of the worst 7.00 ms, memory 21.0 MiB, 3 errors"; len(lines) != 4 || lines[2] != want {
		t.Errorf("got %q", lines)
	}
	want = "  1 of 150 seconds above 6.00 ms; median steal time 0.00 ms\n    second 70: p99 7.00 ms, server 50 % of a core, steal time 20.00 ms"
	if got := strings.Join(slowLines(r), "\n"); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestBadAgainst(t *testing.T) {
	for _, text := range []string{"127.0.0.1:1", "=127.0.0.1:1", "x=127.0.0.1:1"} {
		if other, err := otherServer(text); err == nil {
			t.Errorf("%s: got process %d", text, other.PID)
		}
	}
}

func TestUsualParts(t *testing.T) {
	if list := usualParts(); strings.Contains(list, "soak") || !strings.Contains(list, "requests") {
		t.Errorf("got %s", list)
	}
}
