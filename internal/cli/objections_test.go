package cli

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// objectionCase brings about objections of one kind.
type objectionCase struct {
	kind confirm.Kind
	// begin starts a server on which the command with args meets an objection of this kind. another makes that command meet a
	// second one, with another subject. It is called after the first refusal, and before anything is accepted.
	// It is nil if the command can meet only one subject at a time.
	begin func(t *testing.T) (p Process, args []string, another func())
}

func objectionCases() []objectionCase {
	return slices.Concat[[]objectionCase](
		// configurations
		configObjections(), undoObjections(),

		// accounts and namespaces
		accessObjections(),

		// instances, sites, settings and whole servers
		drainObjections(), siteObjections(), settingObjections(), restoreObjections(), mcpObjections(),

		// rollouts
		rolloutObjections(),

		// sealed values
		sealedObjections(),
	)
}

// printedCommand returns the arguments of the command that a refusal advises, as a shell reads them.
func printedCommand(t *testing.T, got result) []string {
	t.Helper()
	_, line, found := strings.Cut(got.stderr, "To accept that, run:\n    rollcall ")
	if got.code != exitFailed || !found {
		t.Fatalf("got %+v, want a refusal with a command", got)
	}
	shell, err := exec.LookPath("sh")
	if err != nil {
		t.Skip("missing tool: sh")
	}
	line, _, _ = strings.Cut(line, "\n")
	words, err := exec.Command(shell, "-c", `printf '%s\n' `+line).Output()
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return strings.Split(strings.TrimSuffix(string(words), "\n"), "\n")
}

func TestWayOutAcceptsOnlyWhatItNamed(t *testing.T) {
	t.Parallel()
	for _, c := range objectionCases() {
		t.Run(string(c.kind), func(t *testing.T) {
			t.Parallel()
			hasKind := func(arg string) bool { return strings.HasPrefix(arg, string(c.kind)+" ") }
			p, args, another := c.begin(t)
			first := printedCommand(t, run(t, p, args...))
			if !slices.ContainsFunc(first, hasKind) {
				t.Fatalf("the printed command %q accepts no %s", first, c.kind)
			}
			if another == nil {
				other := slices.Clone(first)
				other[slices.IndexFunc(other, hasKind)] += "0"
				printedCommand(t, run(t, p, other...))
				if got := run(t, p, first...); got.code != exitOK {
					t.Errorf("%q: got %+v", first, got)
				}
				return
			}
			another()
			second := printedCommand(t, run(t, p, first...))
			if !slices.ContainsFunc(second, func(arg string) bool { return hasKind(arg) && !slices.Contains(first, arg) }) {
				t.Fatalf("after %q, the printed command %q accepts no further %s", first, second, c.kind)
			}
			if got := run(t, p, second...); got.code != exitOK {
				t.Errorf("%q: got %+v", second, got)
			}
		})
	}
}

func TestEveryKindOfObjectionIsTriedAndDescribed(t *testing.T) {
	t.Parallel()
	for _, kind := range confirm.Kinds() {
		// A credential in use stops no script, so no command is printed. TestKeysDeleteAsksOnATerminal has it.
		if !slices.ContainsFunc(objectionCases(), func(c objectionCase) bool { return c.kind == kind }) && kind != confirm.CredentialInUse {
			t.Errorf("objectionCases lacks the kind %s", kind)
		}
		for _, page := range []string{"../../docs/cli.md", "../../docs/zh-CN/cli.md"} {
			if text, err := os.ReadFile(page); err != nil || !strings.Contains(string(text), "\n| `"+string(kind)+"` |") {
				t.Errorf("%s has no row for the kind %s: %v", page, kind, err)
			}
		}
	}
}
