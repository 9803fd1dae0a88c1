package logfile

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
)

// firstPages is the number of pages that bbolt writes to a new file: two headers and two empty pages.
const firstPages = 4

// IsUnused reports whether the log file in dir has nothing but bbolt's first write, or parts of it with zeros in
// between. It returns false if the file cannot be read.
//
// A file that was used differs in three ways, and one is enough: it is larger, its headers count transactions, and
// its other pages have content.
func IsUnused(dir string) bool {
	path := filepath.Join(dir, Name)
	pageSize := os.Getpagesize()
	if info, err := os.Stat(path); err != nil || info.Size() > firstPages*int64(pageSize) {
		return false
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return false
	}
	const transaction, headerEnd = boltPageHeader + 48, boltPageHeader + boltMeta + 8
	for page := range slices.Chunk(content, pageSize) {
		if len(page) < headerEnd || binary.NativeEndian.Uint64(page[transaction:]) > 1 {
			return false
		}
		if slices.ContainsFunc(page[headerEnd:], func(b byte) bool { return b != 0 }) {
			return false
		}
	}
	return true
}
