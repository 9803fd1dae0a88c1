package main

import (
	"fmt"
	"strings"
	"time"
)

// maintainer has an address in a reserved domain, because package formats require one.
const maintainer = "The Rollcall authors <rollcall@example.invalid>"

// debianFiles returns the documents that Debian Policy, chapter 12, asks of each package.
func (r *release) debianFiles() []file {
	copyright := fmt.Appendf(nil, `Format: https://www.debian.org/doc/packaging-manuals/copyright-format/1.0/
Upstream-Name: Rollcall
Comment: THIRD-PARTY-LICENSES.txt has the licences of the libraries in the program.

Files: *
Copyright: %d The Rollcall authors
License: Apache-2.0
 The text of the licence is in /usr/share/common-licenses/Apache-2.0.
`, r.time.Year())
	// A pre-release has ~ in a Debian version, so that it sorts before the release.
	changelog := fmt.Appendf(nil, "rollcall (%s-1) stable; urgency=medium\n\n  * Release %s. changelog.gz lists the changes.\n\n -- %s  %s\n",
		strings.Replace(r.number(), "-", "~", 1), r.version, maintainer, r.time.UTC().Format(time.RFC1123Z))
	return []file{{"debian/copyright", copyright, 0o644}, {"debian/changelog.Debian.gz", changelog, 0o644}}
}
