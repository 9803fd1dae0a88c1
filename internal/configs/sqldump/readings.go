package sqldump

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// reading says how the backslashes in the content of a row were read.
type reading uint8

const (
	certain   reading = iota // it has none, or md5 confirms that they are escapes
	unescaped                // md5 confirms that they are a part of the content
	unchecked                // they were read as escapes, and md5 confirms no reading
)

// confirmContent gives a new row the reading of its content that its column md5 confirms. Some tools
// write backslashes and Windows line ends as they are, and MySQL would drop them. An md5 that fits no
// reading is ignored, because people edit contents without it.
func (p *parser) confirmContent(t *table, r *row) {
	written := r.written
	r.written = ""
	fits := func(content string) bool {
		return utf8.ValidString(content) && strings.EqualFold(catalog.Sum(content).String(), r.values["md5"])
	}
	if written == "" || fits(r.values["content"]) {
		return
	}
	hasBackslash := strings.Contains(written, `\`)
	for _, content := range []string{written, strings.ReplaceAll(written, "\r\n", "\n")} {
		if fits(content) {
			p.store(t, r, "content", value{text: content, known: true})
			if hasBackslash {
				r.reading = unescaped
			}
			return
		}
	}
	if hasBackslash {
		r.reading = unchecked
		p.checkEscapes(t, written)
	}
}

// checkEscapes refuses a text with backslashes in a statement for PostgreSQL, where they are no escapes.
func (p *parser) checkEscapes(t *table, written string) {
	if t.inPublicSchema && strings.Contains(written, `\`) {
		p.refuse("the name public.%s suggests a dump of PostgreSQL, whose backslashes would be misread; %s", t.name, otherWays)
	}
}

// noteReadings says if the dump does not escape its backslashes, and names the rows whose contents
// are then in doubt.
func (d *Dump) noteReadings(rows []*row) {
	confirmed := 0
	for _, r := range rows {
		if r.reading == unescaped {
			confirmed++
		}
	}
	if confirmed == 0 {
		return
	}
	d.Notes = append(d.Notes, fmt.Sprintf("the dump does not escape backslashes. They were kept as written wherever the row's md5 column confirms the content (configurations: %d)", confirmed))
	for _, r := range rows {
		if r.reading == unchecked {
			d.Notes = append(d.Notes, r.name()+" may have lost backslashes, because its md5 is missing or out of date; check its content")
		}
	}
}
