// Package docs has the pages of the manual, which the server serves at /docs/.
package docs

import (
	"embed"
	"io/fs"
)

//go:embed *.md protocol/*.md zh-CN/*.md internals/bench.md images
var pages embed.FS

// Pages returns the Markdown files for users, and their pictures. Of the pages for contributors, it has only
// the one that describes a command.
func Pages() fs.FS { return pages }
