package consensus

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// oldMarkName is the file in the log's own directory that earlier versions used as the
// mark. It was lost if the directory was lost.
const oldMarkName = "begun"

// markOf returns the path of the file that records a completed first start in dir.
// Without it, a lost log would look like a new one. The file is beside dir, not in it,
// so that it survives the loss of dir.
func markOf(dir string) string { return filepath.Clean(dir) + ".begun" }

// readMark looks for the file that records the first start. begun reports whether a first start was completed in
// dir. marked reports whether the file is at its current path, and not only at the path that earlier versions used.
func readMark(dir string) (begun, marked bool, err error) {
	if marked, err = exists(markOf(dir)); err != nil || marked {
		return marked, marked, err
	}
	begun, err = exists(filepath.Join(dir, oldMarkName))
	return begun, false, err
}

// markedID returns the ID of the member that has written the mark; empty if it cannot be read.
func markedID(dir string) string {
	text, _ := os.ReadFile(markOf(dir)) // empty after an error
	return strings.TrimSpace(string(text))
}

// mark writes the mark after the first start, with the member's ID as its content for
// operators. If a mark of an earlier version exists, a write error is only logged, and
// the next start tries again.
func (f findings) mark(cfg Config, logger *slog.Logger) error {
	if f.marked {
		return nil
	}
	err := datadir.WriteFile(markOf(cfg.Dir), func(w io.Writer) error {
		_, err := fmt.Fprintln(w, cfg.ID)
		return err
	})
	if err != nil && f.begun {
		logger.Warn("cannot write the file that records the first start. Without that file, the server cannot detect a lost log directory. The next start tries again", "err", err)
		return nil
	}
	return err
}

// exists reports whether there is a file or directory at path.
func exists(path string) (bool, error) {
	_, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, datadir.Explain("open", path, err)
}
