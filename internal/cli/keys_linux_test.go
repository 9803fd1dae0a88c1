package cli

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rollcall-registry/rollcall/servertest"
)

// terminalWith returns a pseudo-terminal at which a person has typed text.
func terminalWith(t *testing.T, text string) *os.File {
	t.Helper()
	_, terminal := openTerminal(t, text)
	return terminal
}

// openTerminal is [terminalWith], and also returns the person's end.
func openTerminal(t *testing.T, text string) (keyboard, terminal *os.File) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	t.Cleanup(func() { _ = keyboard.Close() })
	check(unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	check(err)
	terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	t.Cleanup(func() { _ = terminal.Close() })
	settings, err := unix.IoctlGetTermios(int(terminal.Fd()), unix.TCGETS)
	check(err)
	settings.Iflag &^= unix.ICRNL // the command reads in raw mode, but the text is typed before that
	check(unix.IoctlSetTermios(int(terminal.Fd()), unix.TCSETS, settings))
	_, err = keyboard.WriteString(text)
	check(err)
	return keyboard, terminal
}

func TestKeysDeleteAsksOnATerminal(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withKeyAdmin)
	for name, tt := range map[string]struct {
		inUse         bool
		flags         []string
		typed         string
		asks, deletes bool
	}{
		"unused":  {false, nil, "n\r", false, true},
		"no":      {true, nil, "\r", true, false},
		"yes":     {true, nil, "y\r", true, true},
		"by flag": {true, []string{"--yes"}, "n\r", false, true},
	} {
		t.Run(name, func(t *testing.T) {
			admin := keyAdmin{t, s}
			key := admin.add()
			if tt.inUse {
				signOverHTTP(t, s, key)
			}
			terminal := terminalWith(t, tt.typed)
			var stderr bytes.Buffer
			args := append([]string{"keys", "delete", key.ID}, tt.flags...)
			code := Run(t.Context(), Process{Args: args, Environ: admin.environ(), Stdin: terminal, Stdout: terminal, Stderr: &stderr})
			asked := strings.Contains(stderr.String(), "Go on?")
			warned := strings.Contains(stderr.String(), "is in use by")
			deleted := admin.useOf(key).State == ""
			if asked != tt.asks || warned != tt.inUse || deleted != tt.deletes || (code == 0) != deleted {
				t.Errorf("code %d, deleted: %v, %s", code, deleted, &stderr)
			}
		})
	}
}
