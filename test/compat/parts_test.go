//go:build unix

package compat

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestWorkflowRunsEverySDK(t *testing.T) {
	var got, want []string
	for _, match := range regexp.MustCompile(`(?m)^ +- (\S+)$`).FindAllStringSubmatch(contentsOf(t, "../../.github/workflows/compat.yaml")[0], -1) {
		got = append(got, match[1])
	}
	for _, d := range drivers() {
		want = append(want, d.name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the matrix of compat.yaml has %v, want %v", got, want)
	}
}

func TestScriptNamesTheFailedParts(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it needs bash")
	}
	const (
		sdksFail = "--- FAIL: TestSDKs (9s)\n    --- FAIL: TestSDKs/each (9s)\n        --- PASS: TestSDKs/each/go-v2 (1s)\n" +
			"        --- FAIL: TestSDKs/each/java-1.4 (1s)\n            --- FAIL: TestSDKs/each/java-1.4/cut (1s)\n        --- FAIL: TestSDKs/each/go-v1 (1s)\n"
		othersFail = "--- FAIL: TestProxyRestart (1s)\n    --- FAIL: TestProxyRestart/nginx (1s)\n--- PASS: TestLags (0s)\n--- FAIL: TestTLSRecipes (1s)\n"
		summary    = "FAIL\tcompat\t9s\nFAIL\n"
		end        = "FAIL\n" + summary
		repeatSDKs = "  make compat SDK=go-v1,java-1.4 RUN=TestSDKs\n"
	)
	for _, tt := range []struct{ log, status, want string }{
		{"--- PASS: TestSDKs (1s)\nPASS\n", "0", ""},
		{"testing: warning: no tests to run\nPASS\n", "0", "no test matches RUN='' and SKIP=''\n"},
		{sdksFail + end, "1", "parts:\n" + repeatSDKs},
		{sdksFail + othersFail + end, "1", repeatSDKs + "  make compat SDK=all RUN='TestProxyRestart|TestTLSRecipes'\n"},
		{"--- FAIL: TestSDKs (1s)\n" + end, "1", "parts:\n  make compat SDK=all RUN='TestSDKs'\n"},
		{othersFail + "panic: test timed out\n" + summary, "1", "Repeat all of it.\n"},
	} {
		script := exec.CommandContext(t.Context(), "../../scripts/compat.sh", "sh", "-c", `printf %s "$0"; exit "$1"`, tt.log, tt.status)
		script.Env = append(os.Environ(), "SDK=", "RUN=", "SKIP=")
		var advice strings.Builder
		script.Stderr = &advice
		if err := script.Run(); (err == nil) != (tt.want == "") || !strings.HasSuffix(advice.String(), tt.want) {
			t.Errorf("after\n%sgot %v and %q, want %q", tt.log, err, &advice, tt.want)
		}
	}
}
