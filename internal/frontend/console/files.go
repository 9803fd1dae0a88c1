package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	template "github.com/DataDog/datadog-agent/pkg/template/html"
)

//go:embed web
var web embed.FS

//go:embed help.html
var helpPage []byte

//go:embed page.html
var pageTemplate string

const typeHTML = "text/html;charset=UTF-8"

// file is a file that browsers load.
type file struct {
	contentType string
	body        []byte
}

// bundle has everything that browsers load.
type bundle struct {
	files   map[string]file // by their path below web
	version string          // of all files together
	page    []byte
	// movingPage is the page that moves to HTTPS if the browser has loaded it in clear text, and no HTTP proxy is in between.
	movingPage []byte
}

func readBundle() (*bundle, error) {
	files, version, err := readFiles()
	if err != nil {
		return nil, err
	}
	b := &bundle{files: files, version: version}
	if b.page, err = b.renderPage(false); err != nil {
		return nil, err
	}
	b.movingPage, err = b.renderPage(true)
	return b, err
}

// readFiles returns the files that browsers load, by their path below web, and a version: a hash
// of all of them.
func readFiles() (files map[string]file, version string, err error) {
	types := map[string]string{".js": "text/javascript;charset=UTF-8", ".css": "text/css;charset=UTF-8", ".svg": "image/svg+xml"}
	files = make(map[string]file)
	sum := sha256.New()
	err = fs.WalkDir(web, "web", func(name string, entry fs.DirEntry, err error) error {
		contentType := types[path.Ext(name)]
		if err != nil || entry.IsDir() || contentType == "" { // licences of libraries are not served
			return err
		}
		body, err := fs.ReadFile(web, name)
		if err != nil {
			return err
		}
		files[strings.TrimPrefix(name, "web/")] = file{contentType, body}
		fmt.Fprintf(sum, "%s %d\n%s", name, len(body), body)
		return nil
	})
	return files, hex.EncodeToString(sum.Sum(nil))[:16], err
}

// loadedLater reports whether a script is no module that the first page needs.
func loadedLater(name string) bool {
	folder := path.Dir(name)
	return name == "theme.js" || name == "configs/editor.js" || name == "configs/masks.js" || name == "configs/maskedits.js" ||
		folder == "uplot" || folder == "codemirror" || folder == "dagre"
}

// renderPage returns the page with links to the files. It lists all modules, so that the browser
// loads them in parallel.
func (b *bundle) renderPage(movesToHTTPS bool) ([]byte, error) {
	t, err := template.New("page").Parse(pageTemplate)
	if err != nil {
		return nil, err
	}
	var modules []string
	for name := range b.files {
		if strings.HasSuffix(name, ".js") && !loadedLater(name) {
			modules = append(modules, name)
		}
	}
	slices.Sort(modules)
	var page bytes.Buffer
	err = t.Execute(&page, map[string]any{"Files": strings.TrimPrefix(filesPath, "/") + b.version, "Modules": modules, "MovesToHTTPS": movesToHTTPS})
	return page.Bytes(), err
}
