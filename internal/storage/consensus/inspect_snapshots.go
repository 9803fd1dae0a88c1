package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// snapshotName is the parsed name of a snapshot directory.
type snapshotName struct {
	id                  string // the complete name
	term, index, millis uint64
}

func (n snapshotName) String() string { return n.id }

// parseSnapshotName reads a name of the form term-index-milliseconds.
func parseSnapshotName(id string) (n snapshotName, ok bool) {
	n.id = id
	_, err := fmt.Sscanf(id, "%d-%d-%d", &n.term, &n.index, &n.millis)
	return n, err == nil && n.index > 0 && id == fmt.Sprintf("%d-%d-%d", n.term, n.index, n.millis)
}

// newer compares two names in the order of the library, newest first.
func newer(a, b snapshotName) int {
	return -cmp.Or(cmp.Compare(a.term, b.term), cmp.Compare(a.index, b.index), cmp.Compare(a.millis, b.millis))
}

// inspectSnapshots returns the newest valid snapshot below dir and all newer ones,
// which are damaged.
func inspectSnapshots(dir string) (newest snapshotName, bad []snapshotName, err error) {
	path := filepath.Join(dir, snapshotsName)
	names, err := listSnapshots(path)
	if err != nil || len(names) == 0 {
		return newest, nil, err
	}
	// This briefly creates a file in path to check the permissions.
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, keptSnapshots, hclog.NewNullLogger())
	if err != nil {
		return newest, nil, datadir.Explain("open", path, err)
	}
	for _, name := range names {
		if isValidSnapshot(files, name) {
			return name, bad, nil
		}
		bad = append(bad, name)
	}
	return newest, bad, nil
}

// listSnapshots returns the names of the finished snapshots, newest first.
func listSnapshots(path string) ([]snapshotName, error) {
	entries, err := os.ReadDir(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, datadir.Explain("read", path, err)
	}
	var names []snapshotName
	for _, entry := range entries {
		if !entry.IsDir() || strings.HasSuffix(entry.Name(), unfinished) {
			continue
		}
		name, ok := parseSnapshotName(entry.Name())
		if !ok {
			return nil, fmt.Errorf("%s holds %q, which is not a snapshot: move it elsewhere", path, entry.Name())
		}
		names = append(names, name)
	}
	slices.SortFunc(names, newer)
	return names, nil
}

// isValidSnapshot reports whether a snapshot is valid. The library verifies the checksum of the
// state. The metadata have no checksum, so they are compared with the name. They must also have a
// configuration, because the library starts no election without one.
func isValidSnapshot(files *raft.FileSnapshotStore, name snapshotName) bool {
	meta, state, err := files.Open(name.id)
	if err != nil {
		return false
	}
	state.Close()
	hasConfiguration := meta.ConfigurationIndex > 0 && len(meta.Configuration.Servers) > 0
	return hasConfiguration && meta.ID == name.id && meta.Term == name.term && meta.Index == name.index
}
