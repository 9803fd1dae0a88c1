package config

import (
	"context"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/configs/keyedit"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
)

func deleteKeyCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete-key NAME KEY...",
		Short: "Delete single keys of a YAML or properties configuration",
		Long: `Delete keys, and keep all other lines. KEY is a dotted path, such as cache.ttl, or a whole list.
Parents that become empty go too. So do the comments inside a key and directly above it, except for
a comment that begins the file. Running Spring applications may keep a deleted value until they restart.

All keys are deleted in one version. Nothing is published if one key cannot be deleted, or does not
exist. If someone else publishes meanwhile, the command edits the newer version, for 10s, or for up
to a minute if its attempts are slow. It fails if they have changed one of its keys.

With --steps, the change is rolled out gradually, as with "config rollout". The rollout stops if
someone else publishes meanwhile.

Use "config edit" for what this command refuses:
  - a mapping, a part of a list, a key between braces, or a key that occurs twice
  - the last key of the file or of a YAML document
  - a key that another value of the file uses, through an anchor or as ${key} without a default
  - a key that limits a document to a profile, or a property next to #---`,
		Example: `  rollcall config delete-key --dry-run orders.yaml cache.ttl cache.size
  rollcall config delete-key --wait -m "the mock is gone" orders.yaml mock
  rollcall config delete-key --steps 10%,50% orders.yaml mock`,
		Args: program.NonEmptyArgs(2, math.MaxInt),
	}
	f := addChangeFlags(cmd)
	steps := addStepFlags(cmd, "")
	return keyCommand(p, cmd, func(ctx context.Context, s *session, key opsv1.ConfigKey, names []string) error {
		e := &keyEditor{session: s, flags: f, key: key}
		for i, name := range names {
			switch {
			case strings.Contains(name, "="): // the error for an unknown key would print the value
				return program.Usagef("argument %d has a =; give only the KEY, without its value", i+2)
			case slices.Contains(names[:i], name):
				return errKeyTwice(name)
			}
			e.batch.Edits = append(e.batch.Edits, keyedit.Edit{Op: keyedit.Delete, Key: name})
		}
		e.annotate = func(before, _ *syntax.File) {
			for _, name := range names {
				s.noteProfiles(before, name)
			}
			s.note("note: running Spring applications may keep a deleted value until they restart; see %s#a-change-is-fetched-but-not-applied",
				s.manualPage("docs/troubleshooting.md"))
		}
		return e.runOrRollOut(ctx, cmd, steps)
	})
}

// manualPage returns the address of a page of the manual, or its path in the repository if the server is Nacos.
func (s *session) manualPage(path string) string {
	if s.nacos {
		return path
	}
	return s.Server().JoinPath("/", path).String()
}
