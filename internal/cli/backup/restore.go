package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// restoreTime is the default timeout of a restore. The server answers only after the
// restore is complete.
const restoreTime = "15m"

// RestoreCommand returns the command that sends a backup to a standalone server.
func RestoreCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore FILE|FOLDER|URL|-",
		Short: "Replace the persistent data of a running server with a backup",
		Long: `Replace the persistent data of a running server with a backup. The server first checks the whole
backup, and changes nothing if the backup is damaged. Ephemeral instances stay registered, but
maintenance in the backup can take them out of traffic. The command names the addresses.

If the backup is the server's own, the server keeps its present users, permissions, tokens and keys.
It takes those of the backup, without what it has deleted or revoked, if the backup is another
server's. Deleted users return only if the server is on hold or in a conflict with its backups, or
if you undo a restore that has replaced them. Erased contents stay erased. To get exactly the
backup, start a server with an empty data directory and --restore.

The command objects if the server already has persistent data. Switches and the initial administrator
do not count as such data.

If the argument is a folder or s3://BUCKET/PREFIX, the newest scheduled backup is restored. The
command decrypts the backup locally, so the private key never reaches the server.

To restore a cluster, start its members with --restore instead.`,
		Example: `  rollcall restore registry.backup
  rollcall restore --time 2h --identity backup.key s3://backups/rollcall`,
		Args: program.Args(1, 1),
	}
	source := backups.Source{Getenv: p.Getenv}
	consent := remote.NewConsent(p, cmd, "restore")
	until := cmd.Flags().String("time", "", "Restore the newest backup made at or before this `time`, such as 2026-01-02T15:04:05Z, or 2h for two hours ago.")
	program.AcceptAs(cmd.Flags(), "at", "time")
	cmd.Flags().StringVar(&source.Cluster, "cluster", "", "The `ID` of the cluster to restore, if the location has backups of several clusters.")
	cmd.Flags().StringVar(&source.IdentityFile, "identity", "", "The `file` with the private key (from age-keygen) that decrypts the backup.")
	remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) (err error) {
		source.Location = args[0]
		if err := checkInput(source.Location); err != nil {
			return err
		}
		if *until != "" {
			if source.Until, err = textvalue.ParseZonedTime(*until, time.Now()); err != nil {
				return program.Usagef("time: %q %v", *until, err)
			}
		}
		return restore(ctx, c, source, consent)
	})
	timeout := cmd.Flags().Lookup("timeout")
	timeout.DefValue = restoreTime
	_ = timeout.Value.Set(restoreTime) // a duration, so there is no error
	return remote.Guard(cmd, "time", "cluster")
}

// restore sends a backup to the server, once the user has accepted what it replaces.
func restore(ctx context.Context, c *remote.Client, source backups.Source, consent *remote.Consent) error {
	if len(c.Servers) > 1 {
		return program.Usagef("--server: restore requires a single standalone server; to restore a cluster, start its members with empty data directories and --restore")
	}
	backup, err := openBackup(ctx, c, source)
	if err != nil {
		return err
	}
	defer backup.Close()
	err = consent.Change(func(accepted confirm.Accepted) error {
		if accepted.CoversAll(confirm.ReplacedData) {
			return nil
		}
		var preview opsv1.Restored
		body, err := c.Do(ctx, http.MethodPost, remote.OperatorAPI+"/restore", remote.Query("dryRun", "true"))
		if refused, ok := errors.AsType[*remote.StatusError](err); ok && refused.Status == http.StatusBadRequest { // v1.4 has no dry run
			return confirm.Check([]confirm.Objection{{Kind: confirm.ReplacedData, Why: phrase.Plain("the backup would replace any data of this server")}}, accepted)
		}
		if err != nil {
			return err
		}
		defer body.Close()
		if err := json.NewDecoder(body).Decode(&preview); err != nil {
			return c.ReadError(ctx, err)
		}
		return confirm.Check(remote.Objections(preview.Objections), accepted)
	})
	if err != nil {
		return err
	}
	if err := c.Authenticate(ctx); err != nil {
		return err
	}
	// The length is usually unknown. The server then waits for the end of the body, which it does not
	// get if the backup turns out to be damaged.
	content := sourceReader{backup: backup}
	body, err := c.Send(ctx, c.Server(), http.MethodPost, remote.OperatorAPI+"/restore", url.Values{"accept": consent.Accepted()}, &content, backup.Size)
	if failure := content.failure.Load(); failure != nil {
		return fmt.Errorf("nothing was restored: %s: %w", backup.Name, *failure)
	}
	if remote.ConnectionLost(err) {
		return fmt.Errorf("%w; to check whether the backup was restored, run `rollcall export`", err)
	}
	if err != nil {
		return err
	}
	defer body.Close()
	var answer opsv1.Restored
	if err := json.NewDecoder(body).Decode(&answer); err != nil {
		return c.ReadError(ctx, err)
	}
	return c.Show(answer, func(w io.Writer) { printRestored(w, &answer) })
}

func printRestored(w io.Writer, answer *opsv1.Restored) {
	fmt.Fprintf(w, "restored the backup of %s, made by the server %s\n", table.Stamp(answer.Time), answer.ID)
	if answer.Replaced != "" {
		fmt.Fprintf(w, "the previous state is kept on the server, as the backup %s\n", answer.Replaced)
	}
	for section := range strings.FieldsSeq(answer.Kept) {
		if section == "configs" {
			section = "configurations"
		}
		fmt.Fprintf(w, "the backup has no section for %s, so the server kept that part of its current data\n", table.Printable(section))
	}
	for _, note := range answer.Notes {
		fmt.Fprintln(w, table.Printable(note))
	}
}

// sourceReader keeps the error of reading a backup, which the HTTP client would report as one of the
// connection. That client reads on a goroutine of its own.
type sourceReader struct {
	backup  io.Reader
	failure atomic.Pointer[error]
}

func (r *sourceReader) Read(p []byte) (int, error) {
	n, err := r.backup.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		r.failure.Store(&err)
	}
	return n, err
}

// openBackup opens a backup, or standard input, and names the flag that is missing for that.
func openBackup(ctx context.Context, c *remote.Client, source backups.Source) (backup *backups.Backup, err error) {
	if source.Location == stdio {
		backup, err = backups.OpenStream(c.In, "standard input", source)
	} else {
		backup, err = backups.Open(ctx, source)
	}
	switch {
	case errors.Is(err, backups.ErrNoIdentity):
		return nil, fmt.Errorf("%w; pass the private key file with --identity", err)
	case errors.Is(err, backups.ErrSeveralClusters):
		return nil, fmt.Errorf("%w; list the backups with `rollcall backups`, and choose a cluster with --cluster", err)
	}
	return backup, err
}
