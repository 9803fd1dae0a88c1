package argcheck

import (
	"bytes"
	"io"
	"os"
)

// FileKind says what a file contains.
type FileKind uint8

// The kinds of files that commands with similar names read or write.
const (
	NoFile     FileKind = iota // missing, empty, unreadable, or no regular file
	BackupFile                 // plain or encrypted
	ExportFile                 // JSON, as `rollcall export` writes it
	KeyFile                    // an identity of age
	OtherFile
)

// KindOf looks at the beginning of a file.
func KindOf(file string) FileKind {
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() {
		return NoFile
	}
	f, err := os.Open(file)
	if err != nil {
		return NoFile
	}
	defer f.Close()
	start, _ := io.ReadAll(io.LimitReader(f, 4<<10)) // the command reports errors
	switch {
	case len(start) == 0:
		return NoFile
	case bytes.HasPrefix(start, []byte("RLCL")), bytes.HasPrefix(start, []byte("age-encryption.org/")):
		return BackupFile
	case bytes.Contains(append([]byte("\n"), start...), []byte("\nAGE-SECRET-KEY-")):
		return KeyFile
	case start[0] == '{':
		return ExportFile
	default:
		return OtherFile
	}
}
