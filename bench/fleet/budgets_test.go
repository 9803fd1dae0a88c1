package main

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

func TestFixedBudgets(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it starts jq")
	}
	jq := tooltest.Path(t, "jq")
	const (
		memory = `{"server":"rollcall","config":{"workload":"fill","protocol":"grpc","services":10000,"instances":10,"duration_ns":60e9},` +
			`"process":{"resident_after":%d}}`
		call = `{"server":"rollcall","rounds":3,"config":{"workload":%q,"protocol":"grpc"},"process":{"cpu_per_unit_us":%d}}`
	)
	registration := func(micros int) string { return fmt.Sprintf(call+","+call, "beat", 10, "register", micros) }
	for results, kept := range map[string]bool{
		fmt.Sprintf(memory, 105<<20): true, fmt.Sprintf(memory, 115<<20): false, fmt.Sprintf(memory, 0): false,
		registration(20): true, registration(25): false, registration(0): false,
	} {
		cmd := exec.CommandContext(t.Context(), jq, "-rf", "../calls/budgets.jq")
		cmd.Stdin = strings.NewReader(`{"results":[` + results + `]}`)
		out, err := cmd.CombinedOutput()
		if (err == nil) != kept || strings.Contains(string(out), "MISSED") == kept {
			t.Errorf("%s ends with %v, want success %t:\n%s", results, err, kept, out)
		}
	}
}

// The budgets of both benchmarks allow a tenth more than the release, but not twice as much, or a missing figure.
func TestBudgets(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it starts jq")
	}
	jq := tooltest.Path(t, "jq")
	scale := func(own string) string {
		figures := "why_ip_ms dubbo_application_ms spring_application_ms applications_ms calls_ms clients_ms history_mib rss_peak_mib wire_mb hot_ms other_ms"
		others := strings.Join(strings.Fields(figures), "=100 ") + "=100/200/300"
		return fmt.Sprintf("rollcall RESULT cpu_s=%s %s\nrelease RESULT cpu_s=100 %[2]s\n", own, others)
	}
	calls := func(own string) string {
		const result = `{"server":%q,"config":{"workload":"query"},"process":{"cpu_per_unit_us":%s}}`
		return fmt.Sprintf(`{"results":[`+result+`,`+result+`]}`, "rollcall leader", own, "release leader", "100")
	}
	for own, kept := range map[string]bool{"50": true, "100": true, "110": true, "200": false, "null": false} {
		for input, args := range map[string][]string{scale(own): {"-nRrf", "budgets.jq"}, calls(own): {"-rf", "../calls/budgets.jq"}} {
			cmd := exec.CommandContext(t.Context(), jq, args...)
			cmd.Stdin = strings.NewReader(input)
			out, err := cmd.CombinedOutput()
			if (err == nil) != kept {
				t.Errorf("%s with %s beside 100 ends with %v, want success %t:\n%s", args[1], own, err, kept, out)
			}
		}
	}
}
