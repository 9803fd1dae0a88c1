package config

import (
	"context"
	"io"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/textfile"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/configs/keyedit"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
)

func setKeyCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "set-key NAME KEY=VALUE...",
		Short: "Change single keys of a YAML or properties configuration",
		Long: `Change the values of keys, and keep all other bytes, including comments. KEY is a dotted path, such
as spring.redis.host, or an existing value in a list, such as routes[1].uri. Items count from 0.
VALUE is text: it gets the quotes or escapes with which Spring reads it as you typed it.

All keys are published as one version. Nothing is published if one key cannot be set, or if all keys
have their values already. If someone else publishes meanwhile, the command edits the newer version,
for 10s, or for up to a minute if its attempts are slow. It fails if they have changed one of its
keys, or the list item that it edits.

With --steps, the change is rolled out gradually, as with "config rollout". The rollout stops if
someone else publishes meanwhile.

Use "config edit" for what this command refuses:
  - a mapping, a whole list, a new item of a list, or a tagged or multi-line value
  - a key that occurs twice, even in different documents, or whose value an anchor shares
  - an unquoted YAML key such as 404 or on, which Spring renames
  - a new key between braces, or in a file whose documents use profiles`,
		Example: `  rollcall config set-key --wait orders.yaml pool.size=40 pool.idle=5
  rollcall config set-key orders.yaml --add cache.ttl=30s
  rollcall config set-key gateway.yaml 'routes[1].uri=lb://orders'
  rollcall config set-key orders.yaml db.password --seal --value-file ./secret
  rollcall config set-key --steps 10%,50% orders.yaml pool.size=40`,
		Args: cobra.MatchAll(program.NonEmptyArgs(2, math.MaxInt), func(_ *cobra.Command, args []string) error {
			if strings.Contains(args[0], "=") { // the usual error for a wrong name would print the value
				return program.Usagef("argument 1 must be the name of the configuration, before KEY=VALUE")
			}
			return nil
		}),
	}
	f := addChangeFlags(cmd)
	add := cmd.Flags().Bool("add", false, "Add the keys that do not exist. Without this flag, an unknown key is an error.")
	seal := cmd.Flags().Bool("seal", false, "Store the values sealed, so that only applications with the permission secret/ get them.")
	valueFile := cmd.Flags().String("value-file", "", "Read the value of a single KEY from this `file` (- for standard input), without white space around it.")
	argcheck.Refuse(cmd.Flags(), "value-file")
	steps := addStepFlags(cmd, "")
	return keyCommand(p, cmd, func(ctx context.Context, s *session, key opsv1.ConfigKey, rest []string) (err error) {
		if *valueFile != "" {
			if rest, err = s.withValueFrom(ctx, *valueFile, rest); err != nil {
				return err
			}
		}
		op := keyedit.Set
		if *add {
			op = keyedit.Add
		}
		edits, err := parseAssignments(op, rest)
		if err != nil {
			return err
		}
		e := &keyEditor{session: s, flags: f, key: key, batch: keyedit.Batch{Edits: edits}}
		for i := range edits {
			edits[i].IsSealed = *seal
		}
		e.batch.Seal = func(text string) (string, error) {
			answer, err := s.sealValue(ctx, key, opsv1.NewValue{Value: text}, f.dryRun)
			return answer.Text, err
		}
		e.annotate = func(before, after *syntax.File) { s.noteValues(edits, before, after) }
		return e.runOrRollOut(ctx, cmd, steps)
	})
}

// noteValues says which values have become text, and which keys may apply to only one profile.
func (s *session) noteValues(edits []keyedit.Edit, before, after *syntax.File) {
	var texts, numbers []string
	for _, e := range edits {
		s.noteProfiles(after, e.Key)
		switch {
		case !after.IsQuoted(e.Key):
		case isNumberOrBoolean(e.Value):
			numbers = append(numbers, e.Key)
		case !before.IsQuoted(e.Key):
			texts = append(texts, e.Key)
		}
	}
	if len(texts) > 0 {
		s.note("note: the value is put in quotes, so that it is read as text: %s", someOf(texts))
	}
	if len(numbers) > 0 {
		s.note("note: the value is in quotes, so it is read as text: %s. Spring converts it, but other programs may refuse it as a number or boolean; "+
			"to remove the quotes, use `rollcall config edit`", someOf(numbers))
	}
}

func isNumberOrBoolean(value string) bool {
	_, err := strconv.ParseFloat(value, 64)
	return err == nil || value == "true" || value == "false"
}

// withValueFrom turns the only operand, KEY, into KEY=VALUE with the value in a file.
func (s *session) withValueFrom(ctx context.Context, file string, operands []string) ([]string, error) {
	if len(operands) != 1 || strings.Contains(operands[0], "=") {
		return nil, program.Usagef("--value-file needs exactly one KEY, without =VALUE")
	}
	value, err := readInput(ctx, s, file, func(in io.Reader) (string, error) { return textfile.ReadSecretFrom(in, fileName(file)) })
	return []string{operands[0] + "=" + value}, err
}

// parseAssignments parses the operands after NAME. Its errors do not quote them, because they may be secrets.
func parseAssignments(op keyedit.Op, operands []string) (edits []keyedit.Edit, err error) {
	seen := map[string]bool{}
	for i, operand := range operands {
		name, value, ok := strings.Cut(operand, "=")
		switch {
		case !ok || name == "":
			return nil, program.Usagef("argument %d is not KEY=VALUE; write no spaces around the =, and quote a value that has spaces", i+2)
		case !utf8.ValidString(operand):
			return nil, program.Usagef("argument %d is not valid UTF-8; check the encoding of the terminal", i+2)
		case seen[name]:
			return nil, errKeyTwice(name)
		}
		seen[name] = true
		edits = append(edits, keyedit.Edit{Op: op, Key: name, Value: value})
	}
	return edits, nil
}

func errKeyTwice(name string) error {
	return program.Usagef("the key %q is given twice; remove one of them", name)
}
