package configs

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/configwire"
	"github.com/rollcall-registry/rollcall/client/internal/disk"
)

// diskCache keeps the last content of each key in a file. It does nothing if dir is empty.
type diskCache struct {
	dir    string
	maxAge time.Duration // 0 for any age
	logger *slog.Logger
}

type cacheFile struct {
	configwire.Key
	configwire.Content
}

// path returns the file of a key. Its name is a hash, because keys can be longer than file names,
// and can differ only in case.
func (d diskCache) path(k configwire.Key) string {
	sum := sha256.Sum256([]byte(k.Tenant + "\x00" + k.Group + "\x00" + k.DataID))
	return filepath.Join(d.dir, "configs", hex.EncodeToString(sum[:16])+".json")
}

// store records a content, or that the configuration does not exist.
func (d diskCache) store(k configwire.Key, content configwire.Content) {
	if d.dir == "" {
		return
	}
	data, err := json.Marshal(cacheFile{k, content})
	if err == nil {
		err = disk.WriteFile(d.path(k), data)
	}
	if err != nil {
		d.logger.Warn("a configuration cannot be written to the disk cache", "data_id", k.DataID, "err", err)
	}
}

// touch records that the stored content is still current.
func (d diskCache) touch(k configwire.Key) {
	if d.dir != "" && d.maxAge > 0 {
		_ = os.Chtimes(d.path(k), time.Time{}, time.Now()) // store has reported a failing disk
	}
}

// load returns the stored content, unless it is missing, too old or damaged.
func (d diskCache) load(k configwire.Key) (content configwire.Content, ok bool) {
	if d.dir == "" {
		return content, false
	}
	info, err := os.Stat(d.path(k))
	if errors.Is(err, fs.ErrNotExist) || err == nil && d.maxAge > 0 && time.Since(info.ModTime()) > d.maxAge {
		return content, false
	}
	var file cacheFile
	data, err := os.ReadFile(d.path(k))
	if err != nil || json.Unmarshal(data, &file) != nil || file.Key != k {
		d.logger.Warn("a file of the disk cache is damaged or cannot be read", "file", d.path(k), "err", err)
		return content, false
	}
	return file.Content, true
}
