// Package syntax checks whether a configuration parses as YAML, JSON, TOML, XML or Java
// properties.
//
// It accepts what the frameworks accept: a byte-order mark, several YAML documents, comments in
// JSON, ${placeholders} and @maven.filters@. Errors give a position and never quote the content.
// Time and memory are bounded: see [MaxItems] and [MaxDepth].
package syntax

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/internal/configs"
)

const (
	// MaxItems limits YAML and TOML, whose parsers hold the whole document in memory. Content
	// with more [Items] is not checked, nor is XML with ten times as many attributes.
	MaxItems = 100_000
	// MaxDepth is the deepest nesting of YAML and XML that is accepted. The parsers of JSON and
	// TOML have their own limits.
	MaxDepth = 1000
)

// Error describes the first mistake in a content.
type Error struct {
	// Format is "YAML", "JSON", "TOML", "XML" or "properties".
	Format string
	// Line and Column count from 1. Column counts characters.
	Line, Column int
	Problem      string
}

// Error returns the format, the position and the problem.
func (e *Error) Error() string {
	return fmt.Sprintf("invalid %s at line %d, column %d: %s", e.Format, e.Line, e.Column, e.Problem)
}

// Position returns Line and Column.
func (e *Error) Position() (line, column int) { return e.Line, e.Column }

// Check returns an [*Error] if content does not parse as the type typ. If the type is empty,
// "text" or "unset", the ending of dataID decides, as it does for Spring. Other types pass.
// It returns [configs.ErrUnchecked] for content beyond [MaxItems].
func Check(typ, dataID, content string) error {
	if typ == "" || typ == "text" || typ == "unset" {
		typ = configs.TypeByEnding(dataID)
	}
	var (
		format string
		check  func(string) *Error
		items  int
	)
	switch typ {
	case "yaml":
		format, check, items = "YAML", checkYAML, Items(content)
	case "json":
		format, check = "JSON", checkJSON
	case "toml":
		format, check, items = "TOML", checkTOML, Items(content)+strings.Count(content, ".") // each part of a dotted key is a table
	case "xml":
		format, check, items = "XML", checkXML, strings.Count(content, "=")/10 // the attributes of an element are held in memory
	case "properties":
		format, check = "properties", checkProperties
	default:
		return nil
	}
	if items > MaxItems {
		return configs.ErrUnchecked
	}
	err := check(strings.TrimPrefix(content, "\uFEFF"))
	if err == nil {
		return nil
	}
	err.Format = format
	return err
}

// Items estimates the number of values in YAML or TOML without parsing it: it counts lines,
// commas, opening brackets and list markers.
func Items(text string) (n int) {
	for _, mark := range []string{"\n", ",", "[", "{", "- ", "? ", "\u0085", "\u2028", "\u2029"} {
		n += strings.Count(text, mark)
	}
	return n + strings.Count(text, "\r") - strings.Count(text, "\r\n")
}

// errorAt returns an error at a byte offset of text.
func errorAt(text string, offset int, problem string) *Error {
	before := text[:min(max(offset, 0), len(text))]
	line := before[strings.LastIndexByte(before, '\n')+1:]
	return &Error{Line: strings.Count(before, "\n") + 1, Column: utf8.RuneCountInString(line) + 1, Problem: problem}
}

var (
	mavenFilter = regexp.MustCompile(`@[\w.-]+@`)
	placeholder = regexp.MustCompile(`\$\{(?:[^{}"\\\n]|\$\{[^{}"\\\n]*\})*\}|@[\w.-]+@`)
)

// withPlaceholders runs check, and if that fails, runs it again with a number of the same width
// in place of each placeholder.
func withPlaceholders(text string, check func(string) *Error) *Error {
	err := check(text)
	if err == nil || !strings.ContainsAny(text, "$@") {
		return err
	}
	return check(placeholder.ReplaceAllStringFunc(text, func(s string) string {
		return "0" + strings.Repeat(" ", utf8.RuneCountInString(s)-1)
	}))
}
