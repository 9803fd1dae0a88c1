package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

func settingObjections() []objectionCase {
	return []objectionCase{
		{confirm.Setting, func(t *testing.T) (Process, []string, func()) {
			data, host := servertest.WithDataDir(t.TempDir()), servertest.WithOwnHost()
			folder := t.TempDir()
			backups := func(c *server.Config) { c.Backups.To = folder }
			newWorkplace(t, data, host, backups, func(c *server.Config) { c.Sites.Name = "east" }).server.Stop(t)
			w := newWorkplace(t, data, host, backups)
			return Process{Environ: w.environ}, w.words("settings apply"), func() {
				address := w.server.Addr()
				w.server.Stop(t)
				newWorkplace(t, data, func(c *server.Config) { c.Listen = []string{address} })
			}
		}},
		{confirm.BackupConflict, func(t *testing.T) (Process, []string, func()) {
			data, oldCopy, folder := t.TempDir(), t.TempDir(), t.TempDir()
			backups := func(c *server.Config) { c.Backups.To, c.Backups.Interval = folder, time.Second }
			for n, name := range []string{"a", "b"} {
				if err := os.CopyFS(filepath.Join(oldCopy, name), os.DirFS(data)); err != nil {
					t.Fatal(err)
				}
				w := newWorkplace(t, servertest.WithDataDir(data), backups)
				w.pipe("1", "config publish "+name, exitOK)
				w.awaitOutput("backups --json", fmt.Sprintf(`"configs": %d`, n+1))
				w.server.Stop(t)
			}
			w := newWorkplace(t, servertest.WithDataDir(filepath.Join(oldCopy, "b")), backups)
			w.run("settings apply", exitOK, "older than", "rollcall settings apply --only data")
			return Process{Environ: w.environ}, w.words("settings apply --only data"), nil
		}},
	}
}
