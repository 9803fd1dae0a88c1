package render

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
)

// maxNeighbors limits the links for one folder above that of the file.
const maxNeighbors = 1000

// withCopy calls check with a temporary copy of a content. The program must not see it, so it is in another folder. It has the
// name of the file, because some checks choose a syntax by the extension. Links to the file's neighbors, also those in the folders
// above, keep relative includes working.
func (f *file) withCopy(content []byte, check func(path string) error) error {
	var root string
	var err error
	for _, dir := range f.copyFolders() {
		if root, err = os.MkdirTemp(dir, f.copyPrefix()); err == nil {
			break
		}
	}
	if err != nil {
		return err
	}
	defer os.RemoveAll(root)
	if root, err = filepath.Abs(root); err != nil { // the loop below ends only at a clean path, and TMPDIR may be ./tmp
		return err
	}
	path := filepath.Join(root, strings.TrimPrefix(f.target, filepath.VolumeName(f.target)))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := writeLike(f.target, path, content); err != nil {
		return err
	}
	original, mirror := f.target, path
	for mirror != root {
		isOwn := mirror == path
		original, mirror = filepath.Dir(original), filepath.Dir(mirror)
		mirrorFolder(original, mirror, isOwn)
	}
	return check(path)
}

// mirrorFolder links to the entries of a folder that mirror lacks, and lets the same users enter it. What fails is left out, and the
// check then says what it misses.
func mirrorFolder(original, mirror string, isOwn bool) {
	entries, _ := os.ReadDir(original)
	if isOwn || len(entries) <= maxNeighbors {
		for _, entry := range entries {
			_ = os.Symlink(filepath.Join(original, entry.Name()), filepath.Join(mirror, entry.Name()))
		}
	}
	info, err := os.Stat(original)
	if err != nil {
		return
	}
	dir, err := os.Open(mirror)
	if err != nil {
		return
	}
	defer dir.Close()
	if keepPermissions(dir, original, info) == nil {
		_ = dir.Chmod(info.Mode().Perm()&0o055 | 0o700) // nobody else may replace the copy
	}
}

// copyFolders returns where copies may be, the best first. A container may be able to write only the folder of its file.
func (f *file) copyFolders() []string {
	return []string{cmp.Or(f.process.Getenv("TMPDIR"), os.TempDir()), filepath.Dir(f.target)}
}

func (f *file) copyPrefix() string { return ".rollcall-check-" + f.id() + "-" }

// removeCopies removes the copies that a killed run has left.
func (f *file) removeCopies() {
	for _, dir := range f.copyFolders() {
		entries, _ := os.ReadDir(dir) // then it has none
		for _, entry := range entries {
			if strings.HasPrefix(entry.Name(), f.copyPrefix()) {
				_ = os.RemoveAll(filepath.Join(dir, entry.Name())) // it may belong to another user
			}
		}
	}
}
