package syntax

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// An edit splices the text, because the YAML library cannot write a file back as it was. [File.apply] then parses
// the result and compares all keys, so the code that finds the place does not have to understand every construct.

// ErrPresent is matched by the error for a copy of a key that the target has with another value.
var ErrPresent = errors.New("exists with another value")

// maxNewName limits the name of an added key, in bytes. YAML reads no key of more than 1024 characters.
const maxNewName = 1000

// splice replaces the bytes from start to end.
type splice struct {
	start, end int
	text       string
}

// edit is what a splice is meant to do.
type edit struct {
	Key
	want []entry // the entries of the key afterwards
	// filled is the empty key, such as "cache:", that becomes the parent of a new key.
	filled *branch
}

// Set returns the file with another value for an existing key. It changes only the bytes of the value, and
// returns f itself if the key has that value. name must be spelled as in the file.
func (f *File) Set(name, value string) (*File, error) {
	v, entries, err := f.find(name)
	if err != nil {
		return nil, err
	}
	e := &entries[0]
	switch {
	case v.Name != name:
		return nil, v.errorf("is spelled differently from %.300q; use the spelling of the file", name)
	case v.List || strings.HasSuffix(name, "[]"):
		return nil, v.errorf("is a list")
	case e.yaml.list != nil:
		return nil, v.errorf("is part of a list")
	case e.value == value && !e.rewritten:
		return f, nil
	}
	if err := f.checkLineEnds(name); err != nil {
		return nil, err
	}
	replace := f.replaceProperty
	if f.isYAML() {
		replace = f.replaceYAML
	}
	s, err := replace(e, value)
	if err != nil {
		return nil, err
	}
	return f.apply(s, edit{Key: v.Key, want: []entry{{id: e.id, value: value}}})
}

// validName matches the names that [File.Add] accepts. It is compiled on use, because its tables are large and servers never need them.
const validName = `^(\[[^\]\pC]+\]|[^.\[\]\pC\pZ]+)(\.?\[[^\]\pC]+\]|\.[^.\[\]\pC\pZ]+)*$`

// Add is like [File.Set], but adds lines for a key that is absent.
func (f *File) Add(name, value string) (*File, error) {
	if changed, err := f.Set(name, value); !errors.Is(err, ErrAbsent) {
		return changed, err
	}
	if !regexp.MustCompile(validName).MatchString(name) || !utf8.ValidString(name) {
		return nil, fmt.Errorf("%.300q is not a valid key; write a dotted path without spaces, such as pool.size", name)
	}
	return f.insert(name, f.spell(value), []entry{{id: KeyID(name), value: value}})
}

// Copy returns the file with a key of another file added, which may be a list. It keeps the spelling of the
// value, and returns f itself if f has the key with the same value.
func (f *File) Copy(from *File, name string) (*File, error) {
	v, want, err := from.find(name)
	if err == nil {
		err = from.checkAddable(v.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("in the source, %w", err)
	}
	if err := f.checkAddable(v.Name); err != nil {
		return nil, err
	}
	switch present, entries, err := f.find(name); {
	case err == nil && sameValues(entries, want):
		return f, nil
	case err == nil:
		return nil, fmt.Errorf("the key %.300q in line %d %w", present.Name, present.Line, ErrPresent)
	case !errors.Is(err, ErrAbsent):
		return nil, err
	}
	switch {
	case f.typ != from.typ && (v.List || v.Rewritten):
		return nil, v.errorf("of the source has a value that cannot be copied to another format")
	case f.typ != from.typ && from.isYAML() && want[0].yaml.renamed:
		return nil, fmt.Errorf("in the source, %w", errRenamed(v.Key))
	case f.typ != from.typ:
		return f.insert(f.respell(v.Name), f.spell(v.Text), want)
	case !f.isYAML():
		return f.insertProperties(v.Name, from.propertyLines(want), want)
	}
	spelled, err := from.spellingOf(v, want)
	if err != nil {
		return nil, fmt.Errorf("in the source, %w", err)
	}
	return f.insertYAML(f.respell(v.Name), spelled, want, from.innerDots(v.Name, want[0].keyPlace().key))
}

// spell returns how the format of f writes a new value.
func (f *File) spell(value string) string {
	if f.isYAML() {
		return spellYAML(value, 0, false)
	}
	return escapeProperty(value, "")
}

// insert adds an absent key, whose value is spelled in the format of f.
func (f *File) insert(name, spelled string, want []entry) (*File, error) {
	if err := f.checkAddable(name); err != nil {
		return nil, err
	}
	if f.isYAML() {
		return f.insertYAML(name, spelled, want, nil)
	}
	return f.insertProperties(name, []string{f.propertyLine(name, spelled)}, want)
}

// checkAddable returns an error if a key can neither be added to f nor be copied from it.
func (f *File) checkAddable(name string) error {
	if len(name) > maxNewName || strings.Count(name, ".")+strings.Count(name, "[") >= springDepth {
		return fmt.Errorf("the key %.300q is too long to add; the limits are %d bytes and %d levels", name, maxNewName, springDepth)
	}
	if listIndex.MatchString(name) {
		return fmt.Errorf("the key %.300q is part of a list, and cannot be added by itself", name)
	}
	if line := f.ProfileLine(); line != 0 {
		return fmt.Errorf("it is unclear which document the key %.300q belongs in, because line %d limits a document to a profile", name, line)
	}
	return f.checkLineEnds(name)
}

// checkLineEnds refuses the line ends on which editors and parsers disagree. name is for the message.
func (f *File) checkLineEnds(name string) error {
	odd := "\r"
	if f.isYAML() {
		odd += "\u0085\u2028\u2029"
	}
	number := 0
	for line := range strings.Lines(f.text) {
		number++
		if strings.ContainsAny(strings.TrimSuffix(line, "\r\n"), odd) {
			return fmt.Errorf("the key %.300q cannot be edited, because line %d has a line break other than LF or CRLF", name, number)
		}
	}
	return nil
}

// lineStart returns the offset of the line with a number from 1, or the length of the text.
func (f *File) lineStart(number int) (offset int) {
	for ; number > 1 && offset < len(f.text); number-- {
		_, offset = cutLine(f.text, offset)
	}
	return offset
}

// newLines returns the splice that inserts lines at the start of a line or at the end of the text.
// They get the line ending of the line before them.
func (f *File) newLines(offset int, lines []string) splice {
	nearest := max(strings.LastIndexByte(f.text[:offset], '\n'), strings.IndexByte(f.text, '\n'))
	ending := "\n"
	if nearest > 0 && f.text[nearest-1] == '\r' {
		ending = "\r\n"
	}
	text := strings.Join(lines, ending) + ending
	if offset > 0 && f.text[offset-1] != '\n' {
		text = ending + text
	}
	return splice{offset, offset, text}
}

// apply returns the file after a splice, if the key of e then has the wanted value, and every other key its former one.
func (f *File) apply(s splice, e edit) (*File, error) {
	after, err := readFile(f.typ, f.mark+f.text[:s.start]+s.text+f.text[s.end:])
	if err != nil {
		return nil, e.errorf("cannot be written, because the result would be unreadable (%s)", err.Error())
	}
	id := KeyID(e.Name)
	others := func(entries []entry) []entry {
		return slices.DeleteFunc(slices.Clone(entries), func(x entry) bool {
			return x.belongsTo(id) || e.filled != nil && x.name == e.filled.name && x.line == e.filled.line
		})
	}
	if other := firstChange(others(f.entries), others(after.entries)); other != nil {
		return nil, e.errorf("cannot be written without also changing the key %.300q, for example through an anchor", other.name)
	}
	if _, got, err := after.find(e.Name); err != nil || !sameValues(got, e.want) {
		return nil, e.errorf("would not be read back with the new value")
	}
	if after.hasBadTab() && !f.hasBadTab() {
		return nil, e.errorf("is followed by a tab, which Spring cannot read after quotes")
	}
	return after, nil
}

// firstChange returns the first entry that differs between two lists, or nil.
func firstChange(a, b []entry) *entry {
	if len(a) < len(b) {
		a, b = b, a
	}
	for i := range a {
		if i == len(b) || a[i].name != b[i].name || !sameEntry(a[i], b[i]) {
			return &a[i]
		}
	}
	return nil
}
