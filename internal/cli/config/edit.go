package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/configs"
)

func editCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "edit NAME",
		Short: "Change a configuration in an editor",
		Long: `Open a configuration in $VISUAL or $EDITOR, and publish it when you close the editor. Nothing is
published if your text has a syntax error, or if someone else has changed the configuration in the
meantime. In both cases, your text is saved to a file.`,
		Example: `  rollcall config edit -m "raise the timeout" orders.yaml
  EDITOR="code --wait" rollcall config edit orders.yaml`,
		Args: program.Args(1, 1),
	}
	f := addChangeFlags(cmd)
	return keyCommand(p, cmd, func(ctx context.Context, s *session, key opsv1.ConfigKey, _ []string) error {
		base, err := s.get(ctx, key)
		switch {
		case isNotFound(err):
			return fmt.Errorf("%w; to create it: %s", s.withNamesakes(ctx, err), s.hint("publish", key, nil, "FILE"))
		case err != nil:
			return err
		case isEncrypted(key.DataID, base.DataKey):
			return fmt.Errorf("an SDK has encrypted %s, so it cannot be edited here", s.name(key))
		case !base.Writable:
			return fmt.Errorf("you may read %s, but have no permission to change it", s.name(key))
		}
		if p.OnTerminal() { // the editor shows the whole content there
			f.diff = true
			s.masks = nil
		}
		return s.edit(ctx, f, base)
	})
}

// edit lets the user change base in a temporary file. The file is removed unless it has text that
// was not published.
func (s *session) edit(ctx context.Context, f *changeFlags, base *opsv1.Config) error {
	dir, err := os.MkdirTemp(s.process.Getenv("TMPDIR"), "rollcall-edit-")
	if err != nil {
		return err
	}
	ending := configs.TypeByEnding(base.DataID)
	if ending == "text" && configs.IsType(base.Type) {
		ending = base.Type
	}
	file := filepath.Join(dir, "config."+ending) // editors choose their mode by the ending
	if err := os.WriteFile(file, []byte(base.Content), 0o600); err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	done, base, err := s.editUntilPublished(ctx, f, base, file)
	if text, unreadable := os.ReadFile(file); (err != nil || f.dryRun) && unreadable == nil && string(text) != base.Content {
		var flags []string
		if !s.nacos {
			flags = []string{"--if-version", strconv.FormatInt(base.Version, 10)}
		}
		defer s.note("your text is kept in %s; to publish it: %s", file, s.hint("publish", base.ConfigKey, flags, file))
	} else {
		_ = os.RemoveAll(dir) // the outcome matters more
	}
	if err != nil {
		return err
	}
	return s.finish(ctx, f, done)
}

// editUntilPublished runs the editor and publishes the file. On a terminal, it offers to mend a
// problem in the editor. It also returns the last version that the user was shown.
func (s *session) editUntilPublished(ctx context.Context, f *changeFlags, base *opsv1.Config, file string) (*opsv1.ConfigOutcome, *opsv1.Config, error) {
	for {
		if err := s.runEditor(file); err != nil {
			return nil, base, err
		}
		d, err := s.readDraft(ctx, base.ConfigKey, []string{file})
		if err != nil {
			return nil, base, err
		}
		if d.Content == base.Content {
			return &opsv1.ConfigOutcome{ConfigKey: base.ConfigKey, Change: opsv1.ConfigUnchanged, Version: base.Version}, base, nil
		}
		d.ifUnchanged = true
		if !s.nacos {
			d.IfVersion = &base.Version
		}
		done, err := s.publish(ctx, f, d, base)
		if err == nil {
			s.noteReleases(base)
			return done, base, nil
		}
		if now, failed := s.lookUp(ctx, base.ConfigKey); failed == nil && (now.Version != base.Version || now.MD5 != base.MD5) {
			s.showConcurrentChange(base, now)
			base, err = now, fmt.Errorf("%s has changed while you edited it, so nothing was published; merge that change into your text", s.name(base.ConfigKey))
		}
		if !s.inputIsTerminal() || ctx.Err() != nil {
			return nil, base, err
		}
		s.note("%v", err)
		if answer, err := s.process.Ask("Edit again? [Y/n] "); err != nil || strings.HasPrefix(strings.ToLower(answer), "n") {
			return nil, base, program.ErrReported
		}
	}
}

func (s *session) showConcurrentChange(base, now *opsv1.Config) {
	switch {
	case now.MD5 == "":
		s.note("someone has deleted %s meanwhile", s.name(now.ConfigKey))
		return
	case !s.nacos:
		s.note("%s", joined(fmt.Sprintf("%s has published version %d meanwhile", now.Author.Name(), now.Version), now.Message))
	}
	fmt.Fprint(s.Notes, s.formatDiff(s.unified(now.ConfigKey, "what you opened", "the server now", base.Content, now.Content)))
}

// windowsWords splits a command at the spaces outside double quotes. The path of an existing file is one
// word even without quotes.
func windowsWords(command string) []string {
	if isFile(command) {
		return []string{command}
	}
	words := windowsWord.FindAllString(command, -1)
	for i, word := range words {
		words[i] = strings.ReplaceAll(word, `"`, "")
	}
	return words
}

var windowsWord = regexp.MustCompile(`(?:"[^"]*"?|[^\s"])+`)

// runEditor opens a file in the user's editor and waits for it. The variable is a shell command,
// as for git. The editor handles Ctrl-C itself.
func (s *session) runEditor(file string) error {
	p := s.process
	editor := cmp.Or(strings.TrimSpace(p.Getenv("VISUAL")), strings.TrimSpace(p.Getenv("EDITOR")))
	if editor == "" && !p.OnTerminal() {
		return program.Usagef("edit needs a terminal or $EDITOR; use `rollcall config publish` in scripts")
	}
	words := []string{"sh", "-c", cmp.Or(editor, "vi") + ` "$@"`, "sh"}
	if runtime.GOOS == "windows" {
		words = windowsWords(cmp.Or(editor, "notepad"))
	}
	cmd := exec.Command(words[0], append(words[1:], file)...) //nolint:gosec,noctx // the user chooses the editor, and ends it
	cmd.Env = p.Environ
	cmd.Stdin = p.Stdin
	cmd.Stdout = p.Stdout
	cmd.Stderr = p.Stderr
	if locked, ok := p.Stderr.(*program.LockedWriter); ok {
		cmd.Stderr = locked.W // editors want the terminal itself
	}
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("the editor %q failed (%w), so nothing was published", cmp.Or(editor, "vi"), err)
	}
	return nil
}
