package folder

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// maxSource is the length of the longest source that servers accept, in characters.
const maxSource = 256

// Source returns a label for a folder. In a clone of a git repository it is "git:REPOSITORY:PATH",
// which is the same in every clone, over HTTPS and SSH. Otherwise it is "HOST:PATH".
func Source(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return "", err
	}
	host, _ := os.Hostname() // the path alone is a label too
	label := host + ":" + filepath.ToSlash(dir)
	for top := dir; ; top = filepath.Dir(top) {
		if _, err := os.Stat(filepath.Join(top, ".git")); err == nil {
			if repository := repositoryName(originURL(top)); repository != "" {
				inner, _ := filepath.Rel(top, dir) // top is a parent of dir
				label = "git:" + repository + ":" + filepath.ToSlash(inner)
			}
			break
		}
		if top == filepath.Dir(top) {
			break
		}
	}
	if runes := []rune(label); len(runes) > maxSource {
		label = fmt.Sprintf("%s#%.8x", string(runes[:maxSource-17]), sha256.Sum256([]byte(label)))
	}
	return strings.ToValidUTF8(label, "?"), nil
}

// originURL returns the URL of the remote "origin" of a work tree, or "". It reads the files,
// because the containers of pipelines often have no git.
func originURL(top string) string {
	// follow returns the folder that a file names, or else dir.
	follow := func(dir, file, base string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			return dir
		}
		target := strings.TrimSpace(strings.TrimPrefix(string(text), "gitdir:"))
		if filepath.IsAbs(target) {
			return target
		}
		return filepath.Join(base, target)
	}
	dir := filepath.Join(top, ".git")
	dir = follow(dir, dir, top) // submodules and linked work trees
	dir = follow(dir, filepath.Join(dir, "commondir"), dir)
	text, _ := os.ReadFile(filepath.Join(dir, "config")) // without it there is no origin
	section := ""
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if name, value, _ := strings.Cut(line, "="); strings.HasPrefix(line, "[") {
			section = line
		} else if section == `[remote "origin"]` && strings.TrimSpace(name) == "url" {
			return strings.Trim(value, " \t\"")
		}
	}
	return ""
}

// repositoryName returns the path in the URL of a repository. It leaves out the credentials, and
// the host and port, which differ between protocols and inside pipelines.
func repositoryName(address string) string {
	if strings.Contains(address, "://") {
		u, err := url.Parse(address)
		if err != nil {
			return ""
		}
		address = u.Path
	} else if _, after, ok := strings.Cut(address, ":"); ok { // user@host:path
		address = after
	}
	return strings.TrimSuffix(strings.Trim(address, "/"), ".git")
}
