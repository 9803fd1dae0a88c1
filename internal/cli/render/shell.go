package render

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

const (
	// commandLimit limits a check or a reload.
	commandLimit = time.Minute
	// placeholder stands for the copy in a check, and for the file in a reload.
	placeholder = "{}"
	// fileVariable passes the name of the file to a command, so that the name needs no quoting.
	fileVariable = "RENDER_FILE"
)

// shell runs the commands of the user. Nothing from the registry reaches their text, their environment or their input.
type shell struct {
	process *program.Process
	limit   time.Duration
	reaper  *reaper // nil unless this is the first process of a container
}

// withFileReference replaces each placeholder in a command by the variable with the file's name. The shell then expands it to that name
// within any quotes, so that it also reaches a command that another program runs. A backslash before a placeholder keeps it.
func withFileReference(command string) (replaced string, hasPlaceholder bool) {
	var out strings.Builder
	var quote byte   // the open one, or 0
	var outer []byte // the quotes around each open parenthesis
	for i := 0; i < len(command); i++ {
		c := command[i]
		switch {
		case strings.HasPrefix(command[i:], placeholder):
			out.WriteString(fileReference(quote))
			hasPlaceholder = true
			i += len(placeholder) - 1
			continue
		case c == escapeCharacter && quote != '\'' && i+1 < len(command):
			out.WriteByte(c)
			i++
		case c == '(' && (quote == 0 || quote == '"' && command[i-1] == '$'):
			outer, quote = append(outer, quote), 0
		case c == ')' && quote == 0 && len(outer) > 0:
			outer, quote = outer[:len(outer)-1], outer[len(outer)-1]
		case c == quote:
			quote = 0
		case quote == 0 && strings.IndexByte(quoteCharacters, c) >= 0:
			quote = c
		}
		out.WriteByte(command[i])
	}
	return out.String(), hasPlaceholder
}

// run runs a command, which may be empty, for the file at path. Its output goes only to the log of this process, because it
// can quote secrets.
func (s *shell) run(ctx context.Context, command, path string) error {
	if command == "" {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, s.limit)
	defer cancel()
	cmd := shellCommand(limited, command)
	cmd.Env = slices.Concat(s.process.Environ, []string{fileVariable + "=" + path})
	cmd.Stdout = s.process.Stderr
	if locked, ok := cmd.Stdout.(*program.LockedWriter); ok {
		if file, ok := locked.W.(*os.File); ok {
			cmd.Stdout = file // a daemon that the command starts must not inherit a pipe that ends with this process
		}
	}
	cmd.Stderr = cmd.Stdout
	cmd.WaitDelay = time.Second
	switch err := s.reaper.run(cmd); {
	case err == nil, errors.Is(err, exec.ErrWaitDelay): // only its daemon still runs
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case limited.Err() != nil:
		return fmt.Errorf("it did not end within %v", s.limit)
	default:
		return err
	}
}
