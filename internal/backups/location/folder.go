package location

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// folder is a [Store] in a directory. Put creates the directory.
type folder string

func (f folder) String() string { return string(f) }

func (f folder) Close() {}

func (f folder) path(name string) string { return filepath.Join(string(f), name) }

func (f folder) List(_ context.Context, prefix string) ([]File, error) {
	entries, err := os.ReadDir(string(f))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var files []File
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), prefix) {
			continue
		}
		info, err := os.Stat(f.path(entry.Name())) // follows links, as in a mounted Secret
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if info.Mode().IsRegular() {
			files = append(files, File{Name: entry.Name(), Size: info.Size()})
		}
	}
	return files, nil
}

func (f folder) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	if err := os.MkdirAll(string(f), 0o700); err != nil {
		return err
	}
	return datadir.WriteFile(f.path(name), func(w io.Writer) error { return write(contextWriter{ctx.Err, w}) })
}

func (f folder) Get(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(f.path(name))
}

func (f folder) Remove(_ context.Context, name string) error {
	if err := os.Remove(f.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (f folder) RemoveUnfinished(ctx context.Context, match func(name string) bool) error {
	files, err := f.List(ctx, "")
	if err != nil {
		return err
	}
	tempMark := strings.TrimSuffix(datadir.TempPattern(""), "*")
	for _, file := range files {
		name, _, isTemporary := strings.Cut(file.Name, tempMark)
		if !isTemporary || !match(name) {
			continue
		}
		if err := f.Remove(ctx, file.Name); err != nil {
			return err
		}
	}
	return nil
}

// contextWriter fails once its context has ended.
type contextWriter struct {
	contextErr func() error
	w          io.Writer
}

func (c contextWriter) Write(p []byte) (int, error) {
	if err := c.contextErr(); err != nil {
		return 0, err
	}
	return c.w.Write(p)
}
