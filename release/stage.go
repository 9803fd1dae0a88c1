package main

import (
	"bytes"
	"compress/gzip"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// stage writes the files that GoReleaser packs with the program, into the folders archive and package.
func (r *release) stage(common []file) error {
	staged := make(map[string][]byte)
	for _, f := range common {
		staged["archive/"+f.path] = f.content
		if path := packagedAs(f.path); path != "" {
			staged["package/"+path] = f.content
		}
	}
	for _, f := range r.debianFiles() {
		staged["package/"+f.path] = f.content
	}
	for path, content := range staged {
		if err := writeStaged(filepath.Join(r.work, path), content); err != nil {
			return err
		}
	}
	// Packages record the times of files and folders.
	return filepath.WalkDir(r.work, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Chtimes(path, r.time, r.time)
	})
}

// packagedAs returns the path in the folder package for a file of the archives. It is empty for the files that
// .goreleaser.yaml places one by one.
func packagedAs(name string) string {
	switch {
	case name == "LICENSE" || strings.HasPrefix(name, "completions/"):
		return ""
	case name == "CHANGELOG.md":
		return "doc/changelog.gz"
	case strings.HasPrefix(name, "man/"):
		return name + ".gz"
	}
	return "doc/" + name
}

// writeStaged writes a file, and compresses it if its name ends in .gz.
func writeStaged(path string, content []byte) error {
	if strings.HasSuffix(path, ".gz") {
		packed, err := gzipped(content)
		if err != nil {
			return err
		}
		content = packed
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o644)
}

func gzipped(content []byte) ([]byte, error) {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(content); err != nil {
		return nil, err
	}
	err = w.Close()
	return packed.Bytes(), err
}
