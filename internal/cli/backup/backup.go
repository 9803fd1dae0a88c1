// Package backup has the commands backup, restore and export.
package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// stdio is the file name for standard input and output.
const stdio = "-"

func BackupCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup [FILE|-]",
		Short: "Copy the durable data of a running server into a file",
		Long: `Copy the durable data of a running server into a file, or to standard output:
persistent instances, service and cluster settings, configurations, namespaces,
switches, operators' changes and accounts. Checksums let restore detect a damaged
copy. An existing FILE is replaced once the copy is complete.

Keep the file secret: it has the signing keys, the secrets of access keys and the
hashes of passwords. Whoever reads it can act as an administrator.`,
		Example: "  rollcall backup registry.backup",
		Args:    program.Args(0, 1),
	}
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		target := fileOf(args)
		if target == stdio && isTerminal(c.Out) {
			return program.Usagef("file: a backup is binary data; name a file or write to a pipe")
		}
		return download(ctx, c, "/backup", target)
	})
}

func ExportCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export [FILE|-]",
		Short: "Write the durable data of a running server as JSON, one object a line",
		Long: `Write the durable data of a running server as JSON, one object a line, into a
file or to standard output. Other programs can read it; to put data back, use
backup and restore.`,
		Example: "  rollcall export | jq .instance",
		Args:    program.Args(0, 1),
	}
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		return download(ctx, c, "/export", fileOf(args))
	})
}

// restoreTime is the default timeout of a restore. The server answers only after the
// restore is complete.
const restoreTime = "15m"

func RestoreCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore FILE|-",
		Short: "Replace the durable data of a running server with a backup",
		Long: `Replace the durable data of a running server with a backup. The server first checks
the whole backup and changes nothing if it is damaged. Ephemeral instances are not
affected. Passwords, tokens and keys that this server has revoked since the backup
stay revoked. If the server has durable data other than switches and its first
administrator, --yes is required.`,
		Example: "  rollcall restore --yes registry.backup",
		Args:    program.Args(1, 1),
	}
	yes := cmd.Flags().Bool("yes", false, "Replace existing durable data.")
	remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		return restore(ctx, c, args[0], *yes)
	})
	timeout := cmd.Flags().Lookup("timeout")
	timeout.DefValue = restoreTime
	_ = timeout.Value.Set(restoreTime) // a duration, so there is no error
	return cmd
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

// download writes the answer for a path of the operator API to a file, or to standard output.
func download(ctx context.Context, c *remote.Client, path, target string) error {
	body, err := c.Do(ctx, http.MethodGet, remote.OperatorAPI+path, nil)
	if err != nil {
		return err
	}
	defer body.Close()
	whole := &countingBody{body: body}
	if target == stdio {
		_, err = io.Copy(c.Out, whole)
	} else {
		err = program.ReplaceFile(target, whole)
	}
	switch {
	case whole.err != nil && ctx.Err() != nil:
		return context.Cause(ctx)
	case whole.err != nil:
		return fmt.Errorf("%s closed the connection after %d bytes: %w; the copy is incomplete, see the log of the server", c.Server(), whole.n, whole.err)
	case err != nil:
		return err
	}
	if warnIfBehind(ctx, c); target == stdio {
		return nil
	}
	answer := struct {
		File  string `json:"file"`
		Bytes int64  `json:"bytes"`
	}{target, whole.n}
	return c.Show(answer, func(w io.Writer) { fmt.Fprintf(w, "wrote %s, %d bytes\n", target, whole.n) })
}

// warnIfBehind warns if the server is a member of a cluster without a leader.
func warnIfBehind(ctx context.Context, c *remote.Client) {
	var all opsv1.Members
	if c.Get(ctx, "/members", nil, &all) == nil && all.Leader == "" && len(all.Members) > 1 {
		fmt.Fprintf(c.Notes, "warning: %s has no leader, so this copy may lack the latest changes; repeat the command when the cluster has one\n", c.Server())
	}
}

// countingBody is the body of an answer. It counts the bytes, and distinguishes errors of the
// server from errors of writing the file.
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

// restore sends a backup to the server, which must hold no durable data unless
// replace is set.
func restore(ctx context.Context, c *remote.Client, source string, replace bool) error {
	if len(c.Servers) > 1 {
		return program.Usagef("server: restore takes exactly one server")
	}
	content, size, err := openBackup(c, source)
	if err != nil {
		return err
	}
	defer content.Close()
	if !replace {
		if err := checkEmpty(ctx, c); err != nil {
			return err
		}
		if err := checkNoAccounts(ctx, c); err != nil {
			return err
		}
	}
	if err := c.Authenticate(ctx); err != nil {
		return err
	}
	body, err := c.Send(ctx, c.Server(), http.MethodPost, remote.OperatorAPI+"/restore", nil, content, size)
	if remote.ConnectionLost(err) {
		return fmt.Errorf("%w; `rollcall export` shows whether the backup is in place", err)
	}
	if err != nil {
		return err
	}
	defer body.Close()
	var answer opsv1.Restored
	if err := json.NewDecoder(body).Decode(&answer); err != nil {
		return c.ReadError(ctx, err)
	}
	return c.Show(answer, func(w io.Writer) {
		fmt.Fprintf(w, "restored the backup of %s, made by the server %s\n", table.Stamp(answer.Time), answer.ID)
		if answer.Replaced != "" {
			fmt.Fprintf(w, "the state before it is kept on the server, as the backup %s\n", answer.Replaced)
		}
		for _, note := range answer.Notes {
			fmt.Fprintln(w, table.Printable(note))
		}
	})
}

// checkEmpty returns an error if the server has durable data other than switches, which
// every server has.
func checkEmpty(ctx context.Context, c *remote.Client) error {
	body, err := c.Do(ctx, http.MethodGet, remote.OperatorAPI+"/export", nil)
	if err != nil {
		return err
	}
	defer body.Close()
	records := map[string]int{}
	for lines := json.NewDecoder(body); ; {
		var record map[string]json.RawMessage
		switch err := lines.Decode(&record); {
		case errors.Is(err, io.EOF):
			return checkNoRecords(c, records)
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil:
			return fmt.Errorf("read what %s holds: %w", c.Server(), err)
		}
		for kind := range record {
			records[kind]++
		}
	}
}

// checkNoAccounts returns an error if the server has other accounts than the administrator of its
// first start.
func checkNoAccounts(ctx context.Context, c *remote.Client) error {
	var n opsv1.AccountCounts
	err := c.Get(ctx, "/accounts", nil, &n)
	if refused, ok := errors.AsType[*remote.StatusError](err); ok && refused.UnknownPath() {
		return nil // an older server cannot tell
	}
	if credentials := n.Tokens + n.AccessKeys + n.Certificates; err == nil && (n.Users > 1 || n.Permissions+credentials > 0) {
		return fmt.Errorf("%s has accounts (users: %d, permissions: %d, tokens, keys and certificates: %d), and a restore replaces them; back them up first, then repeat with --yes",
			c.Server(), n.Users, n.Permissions, credentials)
	}
	return err
}

// checkNoRecords returns an error if there are records other than switches. records has the
// number of records by kind.
func checkNoRecords(c *remote.Client, records map[string]int) error {
	total := -records["switches"]
	for _, n := range records {
		total += n
	}
	if total == 0 {
		return nil
	}
	return fmt.Errorf("%s holds %d records of durable data, %d services and %d persistent instances among them, and a restore replaces them; back them up first, then repeat with --yes",
		c.Server(), total, records["service"], records["instance"])
}

// openBackup opens a file, or standard input. size is -1 if it is unknown.
func openBackup(c *remote.Client, source string) (content io.ReadCloser, size int64, err error) {
	if source == stdio {
		return io.NopCloser(c.In), -1, nil
	}
	f, err := os.Open(source)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err == nil && info.IsDir() {
		err = fmt.Errorf("%s is a directory; name the file that backup wrote", source)
	}
	if err != nil {
		_ = f.Close()
		return nil, 0, err
	}
	if !info.Mode().IsRegular() {
		return f, -1, nil
	}
	return f, info.Size(), nil
}
