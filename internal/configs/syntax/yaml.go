package syntax

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"

	"go.yaml.in/yaml/v3"
)

// maxExpanded limits the values of a YAML document after its aliases are replaced. The check
// does not replace them, but applications do.
const maxExpanded = 5_000_000

func checkYAML(text string) *Error {
	if strings.Contains(text, "@") { // a plain scalar must not begin with it
		text = mavenFilter.ReplaceAllStringFunc(text, func(s string) string { return "_" + s[1:] })
	}
	// The parser refuses this directive, and those of applications accept it.
	text = strings.ReplaceAll(text, "%YAML 1.2", "%YAML 1.1")
	decoder := yaml.NewDecoder(strings.NewReader(text))
	walk := yamlWalk{sizes: map[*yaml.Node]int{}}
	for {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return yamlError(text, decoder, err)
		}
		if _, err := walk.size(&document, 0); err != nil {
			return err
		}
	}
}

// yamlError converts an error of the parser. The library's messages have no column, and often the
// line of the enclosing block, so the position is read from the parser's state. If a later
// version of the library has other fields, the position is 1:1 and the tests fail.
func yamlError(text string, decoder *yaml.Decoder, err error) *Error {
	field := func(path ...string) int {
		v := reflect.ValueOf(decoder)
		for _, name := range path {
			if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
				return 0
			}
			v = v.FieldByName(name)
		}
		if !v.CanInt() {
			return 0
		}
		return int(v.Int())
	}
	// Except for the name of an unknown anchor, the messages are constants.
	problem := strings.TrimPrefix(err.Error(), "yaml: ")
	if strings.HasPrefix(problem, "line ") {
		_, problem, _ = strings.Cut(problem, ": ")
	}
	part, mark := "parser", "problem_mark"
	switch {
	case strings.Contains(problem, "anchor '"):
		part, mark, problem = "event", "start_mark", "an alias refers to an unknown anchor; quote a text that begins with *"
	case strings.Contains(problem, "control characters"), strings.Contains(problem, "UTF-"), strings.Contains(problem, "Unicode character") && !strings.Contains(problem, "escape"):
		return errorAt(text, field("parser", "parser", "problem_offset"), problem)
	case problem == "could not find expected ':'", problem == "found unexpected end of stream":
		mark = "context_mark" // where the key or the quotation began
	}
	if problem == "found character that cannot start any token" {
		problem = "a value begins with a reserved character; put it in quotes"
		if runeAt(text, field("parser", part, mark, "index")) == '\t' {
			problem = "a tab indents the line; use spaces"
		}
	}
	return &Error{Line: field("parser", part, mark, "line") + 1, Column: field("parser", part, mark, "column") + 1, Problem: problem}
}

// runeAt returns the character of text with an index, or 0.
func runeAt(text string, index int) rune {
	for _, r := range text {
		if index--; index < 0 {
			return r
		}
	}
	return 0
}

// yamlWalk finds what the parser accepts and applications refuse.
type yamlWalk struct {
	sizes map[*yaml.Node]int // of the finished nodes with an anchor
}

// size returns the number of values in n, with aliases replaced.
func (w yamlWalk) size(n *yaml.Node, depth int) (int, *Error) {
	fail := func(at *yaml.Node, format string, args ...any) (int, *Error) {
		return 0, &Error{Line: at.Line, Column: at.Column, Problem: fmt.Sprintf(format, args...)}
	}
	switch {
	case depth > MaxDepth:
		return fail(n, "values are nested more than %d deep", MaxDepth)
	case n.Kind == yaml.AliasNode && w.sizes[n.Alias] == 0:
		return fail(n, "an alias refers to a value that contains it")
	case n.Kind == yaml.AliasNode:
		return w.sizes[n.Alias], nil
	}
	type key struct{ tag, text string }
	total, lines := 1, map[key]int{}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && child.Kind == yaml.ScalarNode && child.Tag != "!!merge" {
			k := key{child.Tag, child.Value}
			if first := lines[k]; first != 0 {
				return fail(child, "duplicate key; it is also in line %d", first)
			}
			lines[k] = child.Line
		}
		size, err := w.size(child, depth+1)
		if err != nil {
			return 0, err
		}
		if total += size; total > maxExpanded {
			return fail(child, "aliases expand to more than %d values", maxExpanded)
		}
	}
	if n.Anchor != "" {
		w.sizes[n] = total
	}
	return total, nil
}
