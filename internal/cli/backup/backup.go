// Package backup has the commands backup, backups, restore and export.
package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

// stdio is the file name for standard input and output.
const stdio = "-"

func BackupCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup [FILE|-]",
		Short: "Back up a running server to a file",
		Long: `Back up a running server to a file or to standard output. The backup contains persistent instances,
service and cluster settings, configurations, namespaces, switches, operators' changes to instances,
and accounts. Checksums let "rollcall restore" detect a damaged backup. An existing FILE is replaced
only when the new backup is complete.

The backup is encrypted for --recipient, or else for the server's backup-recipient. Without either,
keep the file secret, because anybody who reads it can act as an administrator.

For scheduled backups, start the server with --backup-to. "rollcall backups" lists them.`,
		Example: `  rollcall backup registry.backup
  rollcall backup --recipient age1... registry.backup.age`,
		Args: program.NonEmptyArgs(0, 1),
	}
	keys := cmd.Flags().StringSlice("recipient", nil, "Encrypt the backup with this public `key`, created by age-keygen. May be repeated.")
	argcheck.Refuse(cmd.Flags(), "recipient")
	isPlain := cmd.Flags().Bool("unencrypted", false, "Do not encrypt the backup, even if the server has a backup-recipient.")
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		target := fileOf(args)
		if target == stdio && isTerminal(c.Out) {
			return program.Usagef("cannot write a binary backup to a terminal; specify a file or use a pipe")
		}
		if *isPlain && len(*keys) > 0 {
			return program.Usagef("--unencrypted cannot be combined with --recipient")
		}
		recipients, err := backups.ParseRecipients(*keys)
		if err != nil {
			return program.Usagef("recipient: %v", err)
		}
		if target == stdio {
			p.ProtectOutput()
		}
		if err := checkOutput(c.Notes, target, argcheck.BackupFile); err != nil {
			return err
		}
		if len(*keys) == 0 && !*isPlain {
			if recipients, err = serverRecipients(ctx, c); err != nil {
				return err
			}
			if len(recipients) == 0 && strings.HasSuffix(target, ".age") {
				return program.Usagef("%s would not be encrypted, because the server has no backup-recipient; add --recipient, or choose another name", target)
			}
		}
		return download(ctx, c, "/backup", target, recipients)
	})
}

// serverRecipients returns the keys for which the server encrypts its scheduled backups.
func serverRecipients(ctx context.Context, c *remote.Client) (backups.Recipients, error) {
	var all opsv1.Settings
	if err := c.Get(ctx, "/settings", nil, &all); err != nil {
		return nil, err
	}
	if len(all.Recipients) > 0 {
		fmt.Fprintln(c.Notes, "note: encrypting for the server's backup-recipient, so a restore needs its private key")
		return backups.ParseRecipients(all.Recipients)
	}
	return nil, nil
}

func ExportCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export [FILE|-]",
		Short: "Export the persistent data of a running server as JSON Lines",
		Long: `Export the persistent data of a running server to a file or to standard output, with one JSON object
per line. The output is for other programs, and cannot be restored. For backups, use "rollcall
backup". For configurations as files, use "rollcall config export".`,
		Example: "  rollcall export | jq .instance",
		Args:    program.NonEmptyArgs(0, 1),
	}
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		target := fileOf(args)
		if target == stdio {
			p.ProtectOutput()
		}
		if err := checkOutput(c.Notes, target, argcheck.ExportFile); err != nil {
			return err
		}
		return download(ctx, c, "/export", target, nil)
	})
}

func fileOf(args []string) string {
	if len(args) == 0 {
		return stdio
	}
	return args[0]
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&fs.ModeCharDevice != 0
}

// download writes the answer for a path of the operator API to a file, or to standard output. It
// encrypts the answer if there are recipients.
func download(ctx context.Context, c *remote.Client, path, target string, recipients backups.Recipients) error {
	body, err := c.Do(ctx, http.MethodGet, remote.OperatorAPI+path, nil)
	if err != nil {
		return err
	}
	defer body.Close()
	whole := &countingBody{body: body}
	content, err := recipients.EncryptReader(whole)
	if err != nil {
		return err
	}
	written := &countingBody{body: content}
	if target == stdio {
		_, err = io.Copy(c.Out, written)
	} else {
		err = program.ReplaceFile(target, written)
	}
	switch {
	case whole.err != nil && ctx.Err() != nil:
		return context.Cause(ctx)
	case whole.err != nil:
		return fmt.Errorf("%s closed the connection after %d bytes: %w. The copy is incomplete; check the server's log", c.Server(), whole.n, whole.err)
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w; choose another folder. In a container, use `- > FILE` instead of the file name, so that the host's shell writes the file", err)
	case err != nil:
		return err
	}
	warnIfBehind(ctx, c)
	if target == stdio {
		return nil
	}
	answer := struct {
		File  string `json:"file"`
		Bytes int64  `json:"bytes"`
	}{target, written.n}
	return c.Show(answer, func(w io.Writer) { fmt.Fprintf(w, "wrote %s, %d bytes\n", target, written.n) })
}

// warnIfBehind warns if the server is a member of a cluster without a leader.
func warnIfBehind(ctx context.Context, c *remote.Client) {
	var all opsv1.Members
	if c.Get(ctx, "/members", nil, &all) == nil && all.Leader == "" && len(all.Members) > 1 {
		fmt.Fprintf(c.Notes, "warning: %s has no leader, so this copy may be missing the latest changes; run the command again after a leader is elected\n", c.Server())
	}
}

// countingBody counts the bytes that are read from body. It keeps the error of reading, so that
// callers can distinguish it from errors of writing.
type countingBody struct {
	body io.Reader
	n    int64
	err  error
}

func (f *countingBody) Read(p []byte) (int, error) {
	n, err := f.body.Read(p)
	f.n += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		f.err = err
	}
	return n, err
}
