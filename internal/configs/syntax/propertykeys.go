package syntax

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// propertySpace has the characters that java.util.Properties takes for white space.
const propertySpace = " \t\f"

// propertyPlace says where a property is in the text.
type propertyPlace struct {
	start, end int    // of its lines, without the last line ending
	separator  string // between the key and the value, with the spaces
	valueSize  int    // of the value as it is written
	continued  bool   // a backslash continues its first line
}

// readProperties fills in the entries, as java.util.Properties reads them. As in Spring, #--- begins a document.
func (f *File) readProperties() error {
	if bad, ok := errors.AsType[*Error](Check("properties", "", f.text)); ok {
		return bad
	}
	var e entry
	var logical strings.Builder // the lines of e so far, without indentation and continuing backslashes
	for offset, number := 0, 1; offset < len(f.text); number++ {
		start := offset
		var line string
		line, offset = cutLine(f.text, start)
		text := strings.TrimLeft(line, propertySpace)
		if logical.Len() == 0 {
			if marker := strings.TrimRight(line, propertySpace); marker == "#---" || marker == "!---" {
				f.documents++
			}
			if text == "" || text == `\` || text[0] == '#' || text[0] == '!' {
				continue
			}
			e = entry{line: number, document: f.documents, property: propertyPlace{start: start}}
		}
		continues := (len(text)-len(strings.TrimRight(text, `\`)))%2 == 1
		if continues {
			text = text[:len(text)-1]
			e.property.continued = true
		}
		logical.WriteString(text)
		if !continues || offset == len(f.text) {
			e.property.end = start + len(line)
			e.splitProperty(logical.String())
			f.entries = append(f.entries, e)
			logical.Reset()
		}
	}
	f.documents++
	return nil
}

// splitProperty sets the name and the value from a logical line.
func (e *entry) splitProperty(line string) {
	end := 0
	for end < len(line) && strings.IndexByte("=:"+propertySpace, line[end]) < 0 {
		if line[end] == '\\' && end+1 < len(line) {
			end++
		}
		end++
	}
	value := strings.TrimLeft(line[end:], propertySpace)
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = strings.TrimLeft(value[1:], propertySpace)
	}
	e.name = unescapeProperty(line[:end])
	e.id = KeyID(e.name)
	e.value = unescapeProperty(value)
	e.property.separator = line[end : len(line)-len(value)]
	e.property.valueSize = len(value)
}

// The control characters that properties escape with a letter, and those letters.
const (
	propertyControls = "\t\n\f\r"
	propertyLetters  = "tnfr"
)

func unescapeProperty(text string) string {
	if !strings.Contains(text, `\`) {
		return text
	}
	const digits = 4
	units := make([]uint16, 0, len(text)) // an escape is a unit of UTF-16, so an emoji takes two
	for escaped := false; text != ""; {
		r, size := utf8.DecodeRuneInString(text)
		text = text[size:]
		switch letter := strings.IndexRune(propertyLetters, r); {
		case escaped && r == 'u' && len(text) >= digits:
			unit, _ := strconv.ParseUint(text[:digits], 16, 16) // checkProperties has seen the digits
			units = append(units, uint16(unit))
			text = text[digits:]
		case escaped && letter >= 0:
			units = append(units, uint16(propertyControls[letter]))
		case escaped || r != '\\':
			units = utf16.AppendRune(units, r)
		}
		escaped = !escaped && r == '\\'
	}
	return string(utf16.Decode(units))
}

// countNonASCII returns the number of characters beyond ASCII.
func countNonASCII(text string) (n int) {
	for _, r := range text {
		if r >= utf8.RuneSelf {
			n++
		}
	}
	return n
}

// isPlainUnicode reports whether a property has non-ASCII characters without escapes.
func (f *File) isPlainUnicode(e entry) bool {
	return countNonASCII(f.text[e.property.start:e.property.end]) > 0
}

// isEscapedUnicode reports whether a property has non-ASCII characters as \uXXXX.
func (f *File) isEscapedUnicode(e entry) bool {
	return countNonASCII(e.name)+countNonASCII(e.value) > countNonASCII(f.text[e.property.start:e.property.end])
}

// hasPlainUnicode reports whether the readers of properties must read UTF-8. They then need not know \uXXXX.
// Comments do not count, because they may be misread without harm.
func (f *File) hasPlainUnicode() bool { return slices.ContainsFunc(f.entries, f.isPlainUnicode) }

// IsEscaped reports whether the file is properties, and has non-ASCII characters of a key or its value as \uXXXX.
func (f *File) IsEscaped(name string) bool {
	_, entries, _ := f.find(name)
	return !f.isYAML() && slices.ContainsFunc(entries, f.isEscapedUnicode)
}

// escapeProperty returns a text as a property has it, and also escapes the characters in special. Unless plainUnicode
// is set, the result is ASCII, because Java reads properties as ISO 8859-1.
func escapeProperty(text, special string, plainUnicode bool) string {
	var b strings.Builder
	for i, r := range text {
		switch control := strings.IndexRune(propertyControls, r); {
		case control >= 0:
			b.WriteString(`\` + propertyLetters[control:control+1])
		case unicode.IsControl(r), strings.ContainsRune("\u2028\u2029"+byteOrderMark, r), r > '~' && !plainUnicode:
			for _, unit := range utf16.AppendRune(nil, r) {
				fmt.Fprintf(&b, `\u%04X`, unit)
			}
		case r == '\\', strings.ContainsRune(special, r), i == 0 && strings.ContainsRune(" =:", r):
			b.WriteString(`\` + string(r))
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

func (f *File) replaceProperty(e *entry, value string) (splice, error) {
	p := e.property
	if p.continued {
		return splice{}, errMultiLine(Key{e.name, e.line})
	}
	spelled := f.spell(value)
	if p.separator == "" {
		spelled = "=" + spelled
	}
	return splice{p.end - p.valueSize, p.end, spelled}, nil
}

// propertyLines returns the lines of entries as they are written.
func (f *File) propertyLines(entries []entry) (lines []string) {
	for _, e := range entries {
		for line := range strings.SplitSeq(f.text[e.property.start:e.property.end], "\n") {
			lines = append(lines, strings.TrimSuffix(line, "\r"))
		}
	}
	return lines
}

// copiedLines returns the lines for entries of other properties. They stay as they are written, unless f writes
// non-ASCII characters in the other way.
func (f *File) copiedLines(from *File, entries []entry) (lines []string) {
	isPlain := f.hasPlainUnicode()
	isEscaped := !isPlain && slices.ContainsFunc(f.entries, f.isEscapedUnicode)
	for i, e := range entries {
		if isPlain && from.isEscapedUnicode(e) || isEscaped && from.isPlainUnicode(e) {
			lines = append(lines, f.propertyLine(e.name, escapeProperty(e.value, "", isPlain), isPlain))
		} else {
			lines = append(lines, from.propertyLines(entries[i:i+1])...)
		}
	}
	return lines
}

// propertyLine returns the line of a new property. It has spaces around the = if the first property does.
func (f *File) propertyLine(name, spelled string, plainUnicode bool) string {
	separator := "="
	if len(f.entries) > 0 && f.entries[0].property.separator == " = " {
		separator = " = "
	}
	return escapeProperty(name, " =:#!", plainUnicode) + separator + spelled
}

// insertProperties adds the lines of a key after the last property with the deepest common parent, or else at the end.
func (f *File) insertProperties(name string, lines []string, want []entry) (*File, error) {
	id := KeyID(name)
	offset := len(f.text)
	deepest := 1
	for _, e := range f.entries {
		depth := 0
		for i := 0; i < min(len(id), len(e.id)) && id[i] == e.id[i]; i++ {
			if id[i] == '.' {
				depth++
			}
		}
		if depth >= deepest {
			deepest = depth
			_, offset = cutLine(f.text, e.property.end)
		}
	}
	return f.apply(f.newLines(offset, lines), edit{Key: Key{name, strings.Count(f.text[:offset], "\n") + 1}, want: want})
}
