package server

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/ops"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// A restore saves the state that it replaces as a backup, in a file of the data directory
// named before-restore-TIME. The newest keptReplaced files are kept.
const (
	replacedPrefix = "before-restore-"
	keptReplaced   = 3
)

// Restore replaces the durable state with a backup. sound is false if the backup is
// damaged.
func (d *durableLog) Restore(r io.Reader) (made opsv1.BackupInfo, sound bool, err error) {
	if err := d.writable(); err != nil {
		return opsv1.BackupInfo{}, true, err
	}
	if len(d.log.Members()) > 0 {
		return opsv1.BackupInfo{}, true, ops.ErrCluster
	}
	d.restoring.Lock()
	defer d.restoring.Unlock()
	d.replaced = ""
	info, err := d.log.Restore(r)
	if err != nil {
		if d.replaced != "" {
			_ = os.Remove(d.replaced) // nothing was replaced, so the file is not needed
		}
		return opsv1.BackupInfo{}, !errors.Is(err, consensus.ErrBadBackup), err
	}
	d.removeOldReplaced()
	made = wireBackup(info)
	made.Replaced = d.replaced
	return made, true, nil
}

// keepReplaced writes the current state to a file. The durable log calls it during Restore,
// before it replaces that state.
func (d *durableLog) keepReplaced() error {
	path := d.dir.Path(replacedPrefix + time.Now().UTC().Format("20060102T150405.000Z"))
	err := datadir.WriteFile(path, func(w io.Writer) error {
		_, err := d.log.Backup(w)
		return err
	})
	if err == nil {
		d.replaced = path
	}
	return err
}

func (d *durableLog) removeOldReplaced() {
	files, _ := filepath.Glob(d.dir.Path(replacedPrefix + "*")) // sorted by name, and thus by time
	for _, path := range files[:max(len(files)-keptReplaced, 0)] {
		if err := os.Remove(path); err != nil {
			d.slog.Warn("a backup from before an earlier restore cannot be removed", "err", err)
		}
	}
}
