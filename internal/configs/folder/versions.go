package folder

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"

	"github.com/rollcall-registry/rollcall/internal/configs/archive"
)

// VersionsFile says from which versions an export has written its files.
const VersionsFile = ".exported.json"

// ReadVersions returns the versions of the exports to dir, by GROUP/DATAID. A folder that no export has written has none.
func ReadVersions(dir string) (map[string]archive.Note, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	versions := map[string]archive.Note{}
	data, err := root.ReadFile(VersionsFile)
	if err == nil {
		err = json.Unmarshal(data, &versions)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s in %s: %w; you can delete this file", VersionsFile, dir, cause(err))
	}
	return versions, nil
}

// AddVersions adds versions to those of the earlier exports to dir. A version that was exported before keeps its
// note, so that an export without news changes no file.
func AddVersions(dir string, versions map[string]archive.Note) error {
	earlier, err := ReadVersions(dir)
	if err != nil {
		return err
	}
	all := map[string]archive.Note{}
	maps.Copy(all, earlier)
	for name, note := range versions {
		if old := earlier[name]; old.ID != "" && old == (archive.Note{ID: old.ID, Namespace: note.Namespace, Created: note.Created, Version: note.Version}) {
			continue
		}
		all[name] = note
	}
	data, _ := json.MarshalIndent(all, "", "  ") // it has only strings and numbers
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return replace(root, VersionsFile, string(data)+"\n")
}
