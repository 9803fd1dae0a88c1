package datadir

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// Only the server's user may access the files.
const (
	dirMode  = 0o700
	fileMode = 0o600
)

// tempMark is part of the names of temporary files. [Open] removes those that a crashed
// server has left, so no file of another program may have it.
const tempMark = ".tmp-rollcall-"

// TempPattern returns the [os.CreateTemp] pattern for a temporary file that may later be
// renamed to name. The next [Open] removes remaining files with such names.
func TempPattern(name string) string { return name + tempMark + "*" }

// WriteFile atomically replaces the file at path with the output of write. After a crash
// the file has either the old or the new content. The content is synced before the rename,
// and the directory after it. If write fails, the old file is kept.
func WriteFile(path string, write func(io.Writer) error) error { return writeFile(path, 64<<10, write) }

// WriteText is [WriteFile] for a short text. It needs no large buffer.
func WriteText(path, text string) error {
	return writeFile(path, len(text), func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}

func writeFile(path string, bufferSize int, write func(io.Writer) error) (err error) {
	dir, name := filepath.Split(path)
	f, err := os.CreateTemp(dir, TempPattern(name)) // mode 0600
	if err != nil {
		return Explain("create", path, err)
	}
	defer func() {
		if err != nil {
			f.Close()
			os.Remove(f.Name())
			err = Explain("write", path, err)
		}
	}()
	buf := bufio.NewWriterSize(f, bufferSize)
	if err := write(buf); err != nil {
		return err
	}
	if err := errors.Join(buf.Flush(), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	return SyncDir(dir)
}

// SyncDir syncs a directory, which makes new, renamed and removed file names durable. It
// does nothing on Windows, which has no such call.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	f, err := os.Open(filepath.Clean(dir))
	if err != nil {
		return Explain("open", dir, err)
	}
	defer f.Close()
	return Explain("sync", dir, f.Sync())
}

// removeTemps deletes remaining temporary files below dir and returns their number.
func removeTemps(dir string) (int, error) {
	removed := 0
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if entry != nil && entry.Name() == lostAndFound {
			return fs.SkipDir
		}
		if err != nil {
			return err
		}
		if !entry.Type().IsRegular() || !strings.Contains(entry.Name(), tempMark) {
			return nil
		}
		removed++
		return os.Remove(path)
	})
	return removed, Explain("clean up", dir, err)
}

// copyTree copies the directories and regular files below src to dst and syncs them. It
// creates dst. It leaves out paths, relative to src, for which skip returns true.
func copyTree(src, dst string, skip func(rel string) bool) error {
	return copyTreeWith(SyncDir, src, dst, skip)
}

// copyTreeWith implements [copyTree]. It calls syncDir for each directory once that is complete, because copyFile
// does not sync a directory that holds only directories.
func copyTreeWith(syncDir func(string) error, src, dst string, skip func(rel string) bool) error {
	var dirs []string
	err := filepath.WalkDir(src, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(src, path)
		if err != nil {
			return err
		}
		target := filepath.Join(dst, rel)
		switch {
		case skip(rel) && entry.IsDir():
			return fs.SkipDir
		case skip(rel) || !entry.IsDir() && !entry.Type().IsRegular():
			return nil
		case entry.IsDir():
			dirs = append(dirs, target)
			return os.MkdirAll(target, dirMode)
		}
		return copyFile(path, target)
	})
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := syncDir(dir); err != nil {
			return err
		}
	}
	return nil
}

func copyFile(src, dst string) error {
	in, err := os.Open(src)
	if err != nil {
		return err
	}
	defer in.Close()
	return WriteFile(dst, func(w io.Writer) error {
		_, err := io.Copy(w, in)
		return err
	})
}
