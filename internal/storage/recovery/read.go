package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// snapshot is the content of a snapshot file.
type snapshot struct {
	head
	instances *registry.Snapshot
}

// read reads the snapshot file. If there is none, the snapshot is empty. A damaged file does not
// prevent the start, because clients register again: read renames it and returns the entries
// before the damage.
func (k *Snapshotter) read() (*snapshot, error) {
	f, err := os.Open(k.path)
	if errors.Is(err, fs.ErrNotExist) {
		return &snapshot{instances: &registry.Snapshot{}}, nil
	}
	if err != nil {
		return nil, datadir.Explain("open", k.path, err)
	}
	defer f.Close()
	snap, damage := decode(f)
	var disk *fs.PathError
	switch {
	case damage == nil:
		return snap, nil
	case errors.As(damage, &disk):
		return nil, datadir.Explain("read", k.path, damage)
	case errors.Is(damage, datadir.ErrNewer):
		return nil, fmt.Errorf("snapshot of ephemeral instances %s: %w; start the newer version, or move the file away to start without it", k.path, damage)
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return nil, datadir.Explain("read", k.path, err)
	}
	return salvage(f), k.setAside(damage)
}

func decode(r io.Reader) (*snapshot, error) {
	var snap snapshot
	body, err := datadir.ReadStream(r, snapshotKind, &snap.head)
	if err != nil {
		return nil, err
	}
	snap.instances, err = naming.ReadSnapshot(body)
	if err != nil {
		return nil, err
	}
	return &snap, nil
}

// salvage returns the entries of a damaged snapshot that precede the damage. Its Seq is
// 0, so that the whole history is replayed, which may have the lost entries. Its Revision
// is kept, because revisions must not go back.
func salvage(r io.Reader) *snapshot {
	snap := &snapshot{instances: &registry.Snapshot{}}
	body, err := datadir.ReadStream(r, snapshotKind, &snap.head)
	if err != nil {
		return &snapshot{instances: &registry.Snapshot{}}
	}
	snap.Seq = 0
	sound, _ := io.ReadAll(body) // the part before the damage
	sound = sound[:bytes.LastIndexByte(sound, '\n')+1]
	if instances, err := naming.ReadSnapshot(bytes.NewReader(sound)); err == nil {
		snap.instances = instances
	}
	return snap
}

// setAside renames the damaged file, so that it can be examined, and logs the new name.
func (k *Snapshotter) setAside(damage error) error {
	at := time.UnixMilli(k.clock.Now().Wall).UTC()
	aside := k.path + "-damaged-" + at.Format("20060102T150405.000Z")
	if err := os.Rename(k.path, aside); err != nil {
		return datadir.Explain("rename", k.path, err)
	}
	k.log.Error("the snapshot of ephemeral instances is damaged. Any missing instance returns when its client sends a heartbeat or reconnects",
		"err", damage, "moved_to", aside)
	return datadir.SyncDir(filepath.Dir(k.path))
}
