package cli

import (
	"strings"
	"testing"
)

func TestMCPDeleteAsksOnATerminal(t *testing.T) {
	t.Parallel()
	m := newMCPRig(t)
	m.publish(gatewayFile("weather", "1.0"))
	for _, tt := range []struct {
		typed string
		code  int
	}{{"\r", exitFailed}, {"yes\r", exitOK}} {
		terminal := terminalWith(t, tt.typed)
		var notes strings.Builder
		code := Run(t.Context(), Process{Environ: m.environ, Args: []string{"mcp", "delete", "weather"}, Stdin: terminal, Stdout: terminal, Stderr: &notes})
		got := result{code: code, stderr: notes.String()}
		isListed := strings.Contains(m.want("mcp", exitOK), "weather")
		if got.code != tt.code || isListed != (tt.code != exitOK) || !strings.Contains(got.stderr, "version 1.0, the latest, of the MCP server weather") {
			t.Errorf("typed %q: got %+v, listed: %v", tt.typed, got, isListed)
		}
	}
}
