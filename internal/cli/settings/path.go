package settings

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"
)

// FindPath returns the file or directory that a setting names. A path that exists is returned
// as it is. Otherwise a leading ~ stands for the home directory, and a relative path is also
// looked for in dir, the directory of the settings file, unless dir is empty.
func FindPath(path, dir string, getenv func(string) string) (string, error) {
	if path == "" || filepath.IsAbs(path) || exists(path) {
		return path, nil
	}
	if rest, ok := strings.CutPrefix(path, "~"); ok {
		home := cmp.Or(getenv("HOME"), getenv("USERPROFILE"))
		switch {
		case rest != "" && !os.IsPathSeparator(rest[0]):
			return "", errors.New("begins with the home directory of another user; use the full path")
		case home == "":
			return "", errors.New("begins with ~, but HOME is not set; use the full path")
		}
		return filepath.Join(home, rest), nil
	}
	if beside := filepath.Join(dir, path); dir != "" && exists(beside) {
		return beside, nil
	}
	// A new data directory would otherwise be created under such a name.
	switch first, _ := utf8.DecodeRuneInString(path); first {
	case '$', '%':
		return "", errors.New("begins with a variable, which is not expanded here; use the full path, or ~ for the home directory")
	case '“', '”', '„', '‘', '’':
		return "", errors.New("begins with a typographic quotation mark; remove the quotes, or use ASCII quotes")
	}
	return path, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
