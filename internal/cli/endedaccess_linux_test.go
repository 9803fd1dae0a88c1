package cli

import (
	"bytes"
	"strings"
	"testing"
)

func TestAccessIsDecidedOnATerminal(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	s.addUser("bob", "ROLE_ADMIN", "team")
	s.want("namespaces add stage", exitOK)
	s.want("permissions add team r stage:*:*", exitOK)
	s.as("bob").addToken("bobs", "r *")
	s.want("namespaces delete stage", exitOK)
	for _, tt := range []struct{ command, shown, consent string }{
		{"namespaces add stage", "team (bob) r stage:*:*", "y"},
		{"users delete bob", "token:bobs", "y"},
		{"roles add team nacos", "r stage:*:*", "yes"},
	} {
		for _, typed := range []string{"", tt.consent} {
			terminal := terminalWith(t, typed+"\r")
			var stderr bytes.Buffer
			code := Run(t.Context(), Process{Args: append(strings.Fields(tt.command), s.login...), Stdin: terminal, Stdout: terminal, Stderr: &stderr})
			if (code == exitOK) != (typed != "") || !strings.Contains(stderr.String(), tt.shown) {
				t.Errorf("%s, with the answer %q: code %d, %s", tt.command, typed, code, &stderr)
			}
		}
	}
	s.want("tokens", exitOK, "bobs never r * nacos")
}
