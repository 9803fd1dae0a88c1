// Package docs has the pages of the manual, which the server serves at /docs/.
package docs

import (
	"embed"
	"io/fs"
)

//go:embed *.md protocol/*.md zh-CN/*.md internals/*.md images
var pages embed.FS

// Pages returns the Markdown files for users, and their pictures. It also has those of the folder internals, because
// the manual links to them for rare cases.
func Pages() fs.FS { return pages }
