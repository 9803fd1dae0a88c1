package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/backups/location"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// ListCommand returns the command that lists scheduled backups.
func ListCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backups [FOLDER|URL]",
		Short: "List the scheduled backups with their time, size and contents",
		Long: `List the scheduled backups in a folder or in s3://BUCKET/PREFIX. That needs no running
server and no private key. Without an argument, the server lists the backups in the
location of its --backup-to. INSTANCES counts the persistent instances.`,
		Example: `  rollcall backups
  rollcall backups 's3://backups/rollcall?endpoint=https://minio.example:9000'`,
		Args: program.Args(0, 1),
	}
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) (err error) {
		var list opsv1.StoredBackups
		if len(args) == 0 {
			list, err = listOfServer(ctx, c)
		} else {
			list, err = listOfLocation(ctx, args[0], p.Getenv)
		}
		if err != nil {
			return err
		}
		return c.Show(list, func(w io.Writer) { printBackups(w, list) })
	})
}

func listOfServer(ctx context.Context, c *remote.Client) (list opsv1.StoredBackups, err error) {
	err = c.Get(ctx, "/backups", nil, &list)
	if refused, ok := errors.AsType[*remote.StatusError](err); ok && refused.UnknownPath() {
		return list, fmt.Errorf("%s is too old for scheduled backups; upgrade it, or name a folder or bucket", c.Server())
	}
	if err == nil && list.Location == "" {
		return list, fmt.Errorf("%s makes no scheduled backups; start it with --backup-to, or name a folder or bucket", c.Server())
	}
	return list, err
}

func listOfLocation(ctx context.Context, text string, getenv func(string) string) (opsv1.StoredBackups, error) {
	store, err := location.Open(text, getenv)
	if err != nil {
		return opsv1.StoredBackups{}, &program.UsageError{Err: err}
	}
	defer store.Close()
	if !location.IsURL(text) {
		if _, err := os.Stat(text); err != nil { // a mistyped folder must not look like one without backups
			return opsv1.StoredBackups{}, err
		}
	}
	return backups.List(ctx, store)
}

func printBackups(w io.Writer, list opsv1.StoredBackups) {
	if len(list.Backups) == 0 {
		fmt.Fprintf(w, "%s has no scheduled backups\n", table.Printable(list.Location))
		return
	}
	table.Row(w, "TIME", "CLUSTER", "SIZE", "CONFIGS", "INSTANCES", "NAMESPACES", "USERS", "REMARKS")
	for _, b := range list.Backups {
		var remarks []string
		if b.Encrypted {
			remarks = append(remarks, "encrypted")
		}
		if b.RestoredFrom != "" {
			remarks = append(remarks, "continues "+b.RestoredFrom)
		}
		if b.Error != "" {
			remarks = append(remarks, b.Error)
		}
		table.Row(w, table.Stamp(b.Time), b.Cluster, formatSize(b.Bytes), strconv.Itoa(b.Contents.Configs), strconv.Itoa(b.Contents.Instances),
			strconv.Itoa(b.Contents.Namespaces), strconv.Itoa(b.Contents.Users), strings.Join(remarks, ", "))
	}
}

func formatSize(bytes int64) string {
	if bytes < 1<<20 {
		return fmt.Sprintf("%.1f KiB", float64(bytes)/(1<<10))
	}
	return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20))
}
