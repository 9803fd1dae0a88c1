package config

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs"
)

// draft is a change with the file that its content comes from.
type draft struct {
	opsv1.ConfigChange
	file       string // for messages
	storedType string // of the configuration on the server; see [draft.check]
	// ifUnchanged makes Nacos, which has no versions, refuse the change if the content is no longer
	// the one that was read.
	ifUnchanged bool
}

// stdinName stands for standard input in messages.
const stdinName = "standard input"

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// readFile reads a file of up to limit bytes, or standard input for "-".
func (s *session) readFile(ctx context.Context, file string, limit int64) ([]byte, error) {
	data, err := readInput(ctx, s, file, func(in io.Reader) ([]byte, error) { return io.ReadAll(io.LimitReader(in, limit+1)) })
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("%s exceeds the maximum size of %d MiB", fileName(file), limit>>20)
	}
	return data, err
}

// readInput calls read with a file, or with standard input for "-". It returns early if ctx ends.
func readInput[T any](ctx context.Context, s *session, file string, read func(io.Reader) (T, error)) (none T, err error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	// A read of a pipe or terminal cannot be interrupted. After a signal, the end of the process
	// ends the goroutine.
	go func() {
		in := s.In
		if file != "-" {
			f, err := os.Open(file)
			if err != nil {
				done <- result{err: err}
				return
			}
			defer f.Close()
			in = f
		}
		value, err := read(in)
		done <- result{value, err}
	}()
	select {
	case <-ctx.Done():
		return none, context.Cause(ctx)
	case r := <-done:
		return r.value, r.err
	}
}

func (s *session) inputIsTerminal() bool {
	in, ok := s.In.(*os.File)
	return ok && term.IsTerminal(int(in.Fd()))
}

func fileName(file string) string {
	if file == "-" {
		return stdinName
	}
	return table.Printable(file)
}

// readDraft returns the publish of the file in operands, or of standard input.
func (s *session) readDraft(ctx context.Context, key opsv1.ConfigKey, operands []string) (*draft, error) {
	file := "-"
	if len(operands) > 0 {
		file = operands[0]
	} else if s.inputIsTerminal() {
		return nil, program.Usagef("the content is missing; specify a file after %s, or - to read standard input", s.name(key))
	}
	content, err := s.readFile(ctx, file, configs.MaxWriteSize)
	if err == nil && len(content) == 0 && len(operands) == 0 {
		return nil, program.Usagef("the content is missing; specify a file after %s, or pipe the content to the command", s.name(key))
	}
	return &draft{ConfigChange: opsv1.ConfigChange{ConfigKey: key, Content: string(content)}, file: fileName(file)}, err
}

// check returns an error if a server would refuse the content whatever the user accepts, or if it could only be sent
// damaged. current is the configuration on the server, and has no MD5 if there is none.
func (d *draft) check(current *opsv1.Config) error {
	d.storedType = current.Type
	if err := configs.CheckText(d.Content); err != nil {
		return fmt.Errorf("%s: %w", d.file, err)
	}
	return nil
}

// isEncrypted reports whether an SDK has encrypted a content.
func isEncrypted(dataID, dataKey string) bool {
	return dataKey != "" || strings.HasPrefix(dataID, "cipher-")
}
