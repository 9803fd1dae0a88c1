package syntax

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

const (
	defaultIndent = 2
	quotedStyles  = yaml.SingleQuotedStyle | yaml.DoubleQuotedStyle
)

var (
	ordinaryNumber = regexp.MustCompile(`^-?(0|[1-9][0-9]*)(\.[0-9]+)?$`)
	// quotedText matches a quoted scalar at the beginning of a text.
	quotedText = regexp.MustCompile(`^("([^"\\]|\\(?s:.))*"|'([^']|'')*')`)
	// namePart matches one level of a name.
	namePart = regexp.MustCompile(`\[[^\]]*\]|[^.\[]+`)
)

// isSimpleText reports whether YAML 1.1 and 1.2 both read a text without quotes as that text.
func isSimpleText(text string) bool {
	return hasSimpleCharacters(text) && !strings.HasSuffix(text, ":") && !strings.Contains("y Y n N", text) &&
		resolve(text).tag == "!!str" && !isRewritten(text) && (&yaml.Node{Kind: yaml.ScalarNode, Value: text}).ShortTag() == "!!str"
}

// spellYAML returns a scalar of one line that Spring reads as value. former is the style of the scalar that it replaces.
func spellYAML(value string, former yaml.Style, inFlow bool) string {
	isSafe := value == "true" || value == "false" || ordinaryNumber.MatchString(value) && !isRewritten(value) ||
		isSimpleText(value) && !(inFlow && strings.ContainsAny(value, ",:?"))
	needsEscapes := strings.ContainsFunc(value, func(r rune) bool { return !strconv.IsPrint(r) })
	switch {
	case former == 0 && isSafe:
		return value
	case !needsEscapes && (former == yaml.SingleQuotedStyle || former == 0 && strings.ContainsAny(value, `\"`)):
		return "'" + strings.ReplaceAll(value, "'", "''") + "'"
	}
	return strconv.Quote(value) // YAML has all escapes of Go
}

// IsQuoted reports whether the file is YAML and has the key with a value in quotes.
func (f *File) IsQuoted(name string) bool {
	v, entries, err := f.find(name)
	return err == nil && f.isYAML() && !v.List && entries[0].yaml.node.Style&quotedStyles != 0
}

func (f *File) hasBadTab() bool {
	return f.isYAML() && strings.Contains(f.text, "\t") && findTab(relaxYAML(f.text)) != nil
}

// span returns the offsets of an alias, or of a scalar without its anchor. ok is false unless the value is on one
// line and has no tag. The parser reports only where a node begins, and counts columns in characters.
func (f *File) span(n *yaml.Node) (start, end int, ok bool) {
	start = f.lineStart(n.Line)
	for range n.Column - 1 {
		_, size := utf8.DecodeRuneInString(f.text[start:])
		start += size
	}
	rest := f.text[start:]
	if n.Anchor != "" {
		rest = strings.TrimPrefix(rest, "&"+n.Anchor)
		if !isEmpty(n) {
			rest = strings.TrimLeft(rest, " \t\r\n")
		}
		start = len(f.text) - len(rest)
	}
	written := n.Value
	switch {
	case n.Kind == yaml.AliasNode:
		written = "*" + n.Value
	case n.Style&^quotedStyles != 0:
		return 0, 0, false
	case n.Style != 0:
		written = quotedText.FindString(rest)
	}
	return start, start + len(written), (written != "" || isEmpty(n)) && strings.HasPrefix(rest, written) && !strings.Contains(written, "\n")
}

func errRenamed(key Key) error {
	return key.refuse(phrase.New("key-renamed", "has an unquoted part such as 404 or on, which Spring renames; put that part in quotes",
		"含有 404、on 这类未加引号的部分，Spring 会将其改名，请给该部分加上引号"))
}

func (f *File) replaceYAML(e *entry, value string) (splice, error) {
	n := e.yaml.node
	start, end, ok := f.span(n)
	key := Key{e.name, e.line}
	before := strings.TrimRight(f.text[:start], " ")
	switch {
	case e.yaml.renamed:
		return splice{}, errRenamed(key)
	case followAlias(n).Kind == yaml.SequenceNode: // an empty one inside a list
		return splice{}, errList(key)
	case n.Style&yaml.TaggedStyle != 0:
		return splice{}, key.refuse(phrase.New("key-tagged", "has a value with a tag", "的值带有标签"))
	case !ok:
		return splice{}, errMultiLine(key)
	case start == end && n.Anchor == "" && !strings.HasSuffix(before, ":") && !strings.HasSuffix(before, " -") && !strings.HasSuffix(before, "\n-"):
		return splice{}, key.refuse(phrase.New("key-no-colon", "has no colon", "后面没有冒号"))
	}
	spelled := spellYAML(value, n.Style, e.yaml.inFlow)
	if sealed.Has(value) {
		spelled = spellSealed(value, followAlias(n).Style)
	}
	if start == end && !strings.HasSuffix(f.text[:start], " ") {
		spelled = " " + spelled
	}
	return splice{start, end, spelled}, nil
}

// spellingOf returns a value as another file can have it after the colon of a key without indentation.
// A list with dashes begins with a line break.
func (f *File) spellingOf(v Value, entries []entry) (string, error) {
	place := entries[0].keyPlace()
	n := followAlias(place.node)
	if place.renamed {
		return "", errRenamed(v.Key)
	}
	if v.List {
		text, err := f.encodeList(v.Key, entries)
		if n.Style&yaml.FlowStyle == 0 {
			text = strings.ReplaceAll("\n"+text, "\n", "\n"+strings.Repeat(" ", defaultIndent))
		}
		return text, err
	}
	if start, end, ok := f.span(n); ok {
		return f.text[start:end], nil
	}
	return f.encodeYAML(n)
}

// parentOf returns the deepest branch above a key, and the levels of the name below that branch.
// The branch is nil if the file has no mapping.
func (f *File) parentOf(name string, from levels) (parent *branch, parts []string) {
	id := KeyID(name)
	for i := range f.branches {
		b := &f.branches[i]
		if b.list == nil && (b.key == nil || isBelow(id, b.id) && !from.avoids(name, b)) && (parent == nil || len(b.id) >= len(parent.id)) {
			parent = b
		}
	}
	parts = namePart.FindAllString(name, -1)
	if parent != nil {
		parts = parts[min(len(namePart.FindAllString(parent.name, -1)), len(parts)):]
	}
	return parent, from.join(parts)
}

func joinParts(name string, parts []string) string {
	for _, part := range parts {
		name = joinName(name, part)
	}
	return name
}

// respell returns a name with its existing parents spelled as in the file.
func (f *File) respell(name string, from levels) string {
	parent, parts := f.parentOf(name, from)
	if parent == nil {
		return name
	}
	return joinParts(parent.name, parts)
}

// insertYAML adds a key at the end of its deepest existing parent.
func (f *File) insertYAML(name, spelled string, want []entry, from levels) (*File, error) {
	parent, parts := f.parentOf(name, from)
	insertAt := func(offset, indent int, filled *branch) (*File, error) {
		key := Key{name, strings.Count(f.text[:offset], "\n") + 1}
		margins := int64(indent+len(parts)*f.indentStep()) * int64(len(parts)+strings.Count(spelled, "\n"))
		if margins > int64(2*len(spelled)+maxExpansion) {
			return nil, errExpansion(key)
		}
		return f.apply(f.newLines(offset, f.yamlLines(indent, parts, spelled)), edit{Key: key, want: want, filled: filled})
	}
	if parent == nil {
		return insertAt(len(f.text), 0, nil)
	}
	n := parent.node
	at := Key{name, parent.line}
	switch {
	case len(parts) == 0:
		return nil, at.refuse(phrase.New("key-empty-part", "has an empty part", "含有空的部分"))
	case parent.renamed:
		return nil, errRenamed(at)
	case !strings.HasPrefix(name, parent.name):
		return nil, Key{parent.name, parent.line}.refuse(phrase.New("key-parent-spelling", "is spelled differently; write %{name}.300q",
			"写法不同，请写成“{name}”", f.respell(name, from)))
	case parent.inFlow || n.Style&yaml.FlowStyle != 0 || n.Kind == yaml.AliasNode:
		return nil, at.refuse(phrase.New("key-parent-closed", "cannot be added, because its parent is an alias or is written in braces",
			"无法添加，因为它的上级是别名或写在花括号中"))
	case isEmpty(n):
		return insertAt(f.endOfPair(parent.key), parent.key.Column-1+f.indentStep(), parent)
	}
	parts, err := levelsIn(parent, parts, from)
	if err != nil {
		return nil, err
	}
	last := n.Content[len(n.Content)-2]
	if after, err := insertAt(f.endOfPair(last), last.Column-1, nil); err == nil {
		return after, nil
	}
	// A line after the last value can change it: a block scalar at the very end of a file gains a line break.
	return insertAt(f.startOfPair(last), last.Column-1, nil)
}

// levelsIn returns the keys to write for the parts of a name below a mapping. Without a source, they become one dotted
// key if the mapping has such a key with the same beginning: com.shop.db follows the style of com.shop.web.
func levelsIn(parent *branch, parts []string, from levels) ([]string, error) {
	first := KeyID(parts[0])
	for i := 0; i < len(parent.node.Content); i += 2 {
		key := parent.node.Content[i]
		switch id := KeyID(key.Value); {
		case id == first:
			taken := Key{joinName(parent.name, key.Value), key.Line}
			return nil, taken.refuse(phrase.New("key-parent-has-value", "has a value, so %{name}.300q cannot be added below it",
				"已有值，因此不能在它下面添加“{name}”", joinParts(parent.name, parts)))
		case from.source == nil && isBelow(id, first):
			return []string{joinParts("", parts)}, nil
		}
	}
	return parts, nil
}

// yamlLines returns the lines of nested keys, the last of which has a value.
func (f *File) yamlLines(indent int, keys []string, spelled string) (lines []string) {
	step := f.indentStep()
	first, more, hasMore := strings.Cut(spelled, "\n")
	margin := ""
	for i, key := range keys {
		if !isSimpleText(key) {
			key = strconv.Quote(key)
		}
		margin = strings.Repeat(" ", indent+i*step)
		line := margin + key + ":"
		if i == len(keys)-1 && first != "" {
			line += " " + first
		}
		lines = append(lines, line)
	}
	if hasMore {
		for line := range strings.SplitSeq(more, "\n") {
			lines = append(lines, margin+line)
		}
	}
	return lines
}

// indentStep returns by how many spaces the file indents its first nested mapping.
func (f *File) indentStep() int {
	for _, b := range f.branches {
		if b.key != nil && b.list == nil && b.node.Style == 0 && len(b.node.Content) > 0 {
			return max(b.node.Content[0].Column-b.key.Column, 1)
		}
	}
	return defaultIndent
}

// endOfPair returns the offset after the last line of the value of a key in a block mapping, judging by indentation.
func (f *File) endOfPair(key *yaml.Node) int {
	end := f.lineStart(key.Line + 1)
	offset := end
	isOutside := false // after a comment at the level of the key or above; deeper comments then belong to that comment
	for line := range strings.Lines(f.text[end:]) {
		offset += len(line)
		text := strings.TrimSpace(line)
		column := len(line) - len(strings.TrimLeft(line, " ")) + 1
		switch {
		case text == "", isOutside && text[0] == '#':
		case column > key.Column, column == key.Column && (text == "-" || strings.HasPrefix(text, "- ") || text[0] == ']' || text[0] == '}'):
			end, isOutside = offset, false
		case text[0] != '#':
			return f.afterQuotes(end)
		default:
			isOutside = true
		}
	}
	return f.afterQuotes(end)
}

// afterQuotes moves the start of a line behind the quoted value that it is in, if any. The lines of such a value may look like comments.
func (f *File) afterQuotes(offset int) int {
	line := strings.Count(f.text[:offset], "\n") + 1
	var last *yaml.Node
	for i := range f.entries {
		if n := f.entries[i].yaml.node; n != nil && n.Line < line && (last == nil || n.Line >= last.Line) {
			last = n
		}
	}
	if last == nil || last.Style&quotedStyles == 0 {
		return offset
	}
	if _, end, _ := f.span(last); end > offset {
		return f.lineStart(strings.Count(f.text[:end], "\n") + 2)
	}
	return offset
}

// startOfPair returns the offset of the line of a key, or of the comment right above it.
func (f *File) startOfPair(key *yaml.Node) int {
	start := f.lineStart(key.Line)
	comment := strings.Repeat(" ", key.Column-1) + "#"
	for start > 0 {
		previous := strings.LastIndexByte(f.text[:start-1], '\n') + 1
		if !strings.HasPrefix(f.text[previous:], comment) {
			break
		}
		start = previous
	}
	return start
}

// hasSimpleCharacters reports whether text looks like a word, a path, an address or a URL.
func hasSimpleCharacters(text string) bool {
	allowed := "_/" // as the first character
	for _, r := range text {
		if !unicode.IsLetter(r) && !unicode.IsNumber(r) && !strings.ContainsRune(allowed, r) {
			return false
		}
		allowed = "_./:@?&=%+,;~*-"
	}
	return text != ""
}
