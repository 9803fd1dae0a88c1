//go:build integration && linux

package examples

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/processtest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// BenchmarkRender measures `rollcall render` as a gateway of 100 and of 1,000 services, with 10 instances each. The changes are new
// instances and new services in turn. Each follows the last at once, so its time includes the pause between reloads. The limits are
// 3 s, 100 MiB, 1 % of a core for each 200 services while idle, and 15 times the processor time for 10 times the services.
//
//	go test -tags integration ./examples -run '^$' -bench Render -benchtime 10x
func BenchmarkRender(b *testing.B) {
	binary := processtest.Build(b)
	cost := map[int]float64{}
	for _, services := range []int{100, 1000} {
		b.Run(fmt.Sprint(services), func(b *testing.B) { cost[services] = benchmarkGateway(b, binary, services) })
	}
	if len(cost) == 2 && cost[1000] > 15*cost[100] {
		b.Errorf("1,000 services take %.2f s of a core, and 100 take %.2f s", cost[1000], cost[100])
	}
}

// benchmarkGateway returns the processor time of the start and the changes, in seconds.
func benchmarkGateway(b *testing.B, binary string, services int) (cost float64) {
	const instances, idle = 10, 65 * time.Second // idle covers two passes without a change
	s := servertest.New(b)
	register := func(service, n int) string {
		ip := fmt.Sprintf("127.%d.%d.%d", 1+service>>8, service&255, n&255)
		resp, err := http.PostForm(fmt.Sprintf("%s/nacos/v1/ns/instance?serviceName=s%d&ip=%s&port=8080", s.URL(), service, ip), map[string][]string{
			"metadata": {fmt.Sprintf(`{"zone":"z%d","preserved.heart.beat.timeout":"3600000","preserved.ip.delete.timeout":"3600000"}`, n%3)},
		})
		if err != nil || resp.StatusCode != http.StatusOK {
			b.Fatal(resp, err)
		}
		_ = resp.Body.Close()
		return ip + ":8080"
	}
	const template = `{{range services "*"}}upstream {{.}} { {{range instances .}}
  server {{.Address}} weight={{.Weight}}; # {{.Meta "zone" "-"}}{{end}}
}
{{end}}`
	for service := range services {
		for n := range instances {
			register(service, n)
		}
	}
	source, target := filepath.Join(b.TempDir(), "template"), filepath.Join(b.TempDir(), "file")
	if err := os.WriteFile(source, []byte(template), 0o600); err != nil {
		b.Fatal(err)
	}
	cmd := exec.CommandContext(b.Context(), binary, "render", source, target, "--check", "true", "--reload", "true", "-s", s.URL(), "--via", "grpc")
	cmd.Env = []string{"HOME=" + b.TempDir()}
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = cmd.Wait() }) // it is killed
	await := func(text string) {
		waittest.Until(b, "the file has "+text, func() bool {
			content, _ := os.ReadFile(target) // missing at first
			return bytes.Contains(content, []byte(text))
		})
	}
	await("upstream")

	var slowest time.Duration
	for n := instances; b.Loop(); n++ {
		began := time.Now()
		await(register(n%services+n%2*services, n))
		slowest = max(slowest, time.Since(began))
	}
	number := func(file, pattern string) float64 {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", cmd.Process.Pid, file))
		if err != nil {
			b.Fatal(err)
		}
		n, _ := strconv.ParseFloat(string(regexp.MustCompile(pattern).FindSubmatch(text)[1]), 64)
		return n
	}
	cpuSeconds := func() float64 {
		return (number("stat", `^(?:\S+ ){13}(\d+)`) + number("stat", `^(?:\S+ ){14}(\d+)`)) / 100
	}
	cost = cpuSeconds()
	time.Sleep(idle)
	load, memory := 100*(cpuSeconds()-cost)/idle.Seconds(), number("status", `VmHWM:\s+(\d+)`)/1024
	b.ReportMetric(slowest.Seconds(), "slowest-s")
	b.ReportMetric(memory, "peak-MiB")
	b.ReportMetric(cost, "CPU-s")
	b.ReportMetric(load, "idle-%CPU")
	if slowest > 3*time.Second || memory >= 100 || load >= float64(services)/200 {
		b.Errorf("got %v, %.0f MiB and %.2f %% of a core, which exceeds a limit", slowest, memory, load)
	}
	return cost
}
