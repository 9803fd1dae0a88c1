package syntax

import (
	"encoding/json"
	"html"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Spans returns where the content has the value of a key in any spelling, without its quotes. A list and a repeated key have
// several places, and an empty value has none. The place of an alias is that of its anchor.
func (f *File) Spans(name string) (spans []sealed.Span, err error) {
	id := KeyID(name)
	isFound := false
	for i := range f.entries {
		e := &f.entries[i]
		if !e.belongsTo(id) {
			continue
		}
		isFound = true
		if e.value == "" {
			continue
		}
		span, ok := f.valueSpan(e)
		if !ok {
			return nil, e.key().refuse(phrase.New("key-not-located", "has a value whose place in the text is unclear", "的值在文本中的位置无法确定"))
		}
		spans = append(spans, span)
	}
	if !isFound {
		_, _, err = f.find(name)
		return nil, err
	}
	if f.isYAML() {
		err = f.checkLineEnds(name)
	}
	return spans, err
}

// Seal returns the file with what seal makes of the bytes of a single value. The quotes stay outside. written is
// the sealed value with them.
func (f *File) Seal(name string, seal func(text string) (string, error)) (after *File, written string, err error) {
	spans, err := f.Spans(name)
	if err != nil {
		return nil, "", err
	}
	if len(spans) != 1 {
		return nil, "", phrase.New("seal-key-empty", "the key %{key}.300q has no single value to seal", "键“{key}”没有可以密封的单个值", name)
	}
	content, s := f.Content(), spans[0]
	value, err := seal(content[s.Start:s.End])
	if err != nil {
		return nil, "", err
	}
	written = value
	if f.IsQuoted(name) {
		written = content[s.Start-1:s.Start] + value + content[s.End:s.End+1]
	}
	after, err = readFile(f.typ, content[:s.Start]+value+content[s.End:])
	return after, written, err
}

// KeyAround returns the key whose value contains a part of the content, and where that value is. In a list, it names the single value.
func (f *File) KeyAround(part sealed.Span) (name string, value sealed.Span, found bool) {
	e, value := f.entryAround(part)
	if e == nil {
		return "", value, false
	}
	return e.name, value, true
}

func (f *File) entryAround(part sealed.Span) (*entry, sealed.Span) {
	line := sealed.Line(f.text, min(max(part.Start-len(f.mark), 0), len(f.text))) // the zero File has no text
	// Locating a value takes time, so only the last line that begins a value is tried.
	lineOf := func(e *entry) int {
		if f.isYAML() {
			return followAlias(e.yaml.node).Line
		}
		return e.line
	}
	nearest := 0
	for i := range f.entries {
		if at := lineOf(&f.entries[i]); at <= line {
			nearest = max(nearest, at)
		}
	}
	for i := range f.entries {
		if e := &f.entries[i]; lineOf(e) == nearest && e.value != "" {
			if value, ok := f.valueSpan(e); ok && value.Start <= part.Start && part.End <= value.End {
				return e, value
			}
		}
	}
	return nil, sealed.Span{}
}

// valueSpan returns where the content has a value that is not empty.
func (f *File) valueSpan(e *entry) (span sealed.Span, ok bool) {
	if f.isYAML() {
		span, ok = f.scalarSpan(followAlias(e.yaml.node))
	} else {
		span, ok = f.propertySpan(e.property), true
	}
	return sealed.Span{Start: span.Start + len(f.mark), End: span.End + len(f.mark)}, ok
}

// propertySpan finds the start of a value from its end, leaving out what a continued line adds.
func (f *File) propertySpan(p propertyPlace) sealed.Span {
	var pieces []sealed.Span
	for offset := p.start; offset < p.end; {
		line, next := cutLine(f.text, offset)
		text := strings.TrimLeft(line, propertySpace)
		continuation := (len(text) - len(strings.TrimRight(text, `\`))) % 2
		pieces = append(pieces, sealed.Span{Start: offset + len(line) - len(text), End: offset + len(line) - continuation})
		offset = next
	}
	last, left := len(pieces)-1, p.valueSize
	for ; last > 0 && left > pieces[last].End-pieces[last].Start; last-- {
		left -= pieces[last].End - pieces[last].Start
	}
	return sealed.Span{Start: pieces[last].End - left, End: p.end}
}

const yamlSpace = " \t\r\n"

// scalarSpan is like [File.span], but leaves out quotes, and also finds values with a tag or several lines.
func (f *File) scalarSpan(n *yaml.Node) (span sealed.Span, ok bool) {
	start, _, _ := f.span(&yaml.Node{Line: n.Line, Column: n.Column})
	rest := f.text[start:]
	for strings.HasPrefix(rest, "&") || strings.HasPrefix(rest, "!") {
		rest = strings.TrimLeft(rest[max(strings.IndexAny(rest, yamlSpace), 1):], yamlSpace)
	}
	switch {
	case n.Style&quotedStyles != 0:
		start = len(f.text) - len(rest)
		written := quotedText.FindString(rest)
		return sealed.Span{Start: start + 1, End: start + len(written) - 1}, written != ""
	case n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0:
		_, rest, _ = strings.Cut(rest, "\n")
		rest = strings.TrimLeft(rest, yamlSpace)
	}
	// Without quotes, the text differs from the value only in its white space.
	span.Start = len(f.text) - len(rest)
	for word := range strings.FieldsFuncSeq(n.Value, func(r rune) bool { return strings.ContainsRune(yamlSpace, r) }) {
		if rest, ok = strings.CutPrefix(strings.TrimLeft(rest, yamlSpace), word); !ok {
			return span, false
		}
	}
	span.End = len(f.text) - len(rest)
	return span, true
}

// Unsealed returns the keys that have sealed values in one content, and fewer in the next although they are still there.
// The items of a list count together, because they move. ok is false unless the keys of both contents can be read.
// It needs at most the larger [KeysCost] of the two.
func Unsealed(typ, dataID, before, after string) (keys []string, ok bool) {
	type counts struct {
		name                   string
		entries, clear, sealed int
	}
	count := func(content string) (byID map[string]*counts, order []*counts) {
		f, err := ReadKeys(typ, dataID, content)
		if err != nil {
			return nil, nil
		}
		byID = map[string]*counts{}
		for i := range f.entries {
			e := &f.entries[i]
			id := listIndex.ReplaceAllString(e.id, "[]")
			if byID[id] == nil {
				byID[id] = &counts{name: listIndex.ReplaceAllString(e.name, "[]")}
				order = append(order, byID[id])
			}
			n := sealed.Count(e.value)
			byID[id].entries++
			byID[id].sealed += n
			byID[id].clear += 1 - min(n, 1)
		}
		return byID, order
	}
	old, _ := count(before)
	next, order := count(after)
	for _, now := range order {
		if was := old[KeyID(now.name)]; was != nil && now.sealed < was.sealed && (now.entries >= was.entries || now.clear > was.clear) {
			keys = append(keys, now.name)
		}
	}
	return keys, old != nil && next != nil
}

// Escape returns the bytes with which a content would have a value at a place, which is inside a string. If that string is
// a whole value of YAML, prefer [File.Set], which can also change the quotes.
func Escape(typ, dataID, content string, place sealed.Span, value string) (string, error) {
	line := content[strings.LastIndexByte(content[:place.Start], '\n')+1 : place.Start]
	switch effectiveType(typ, dataID) {
	case "properties":
		f, err := readFile("properties", content)
		return escapeProperty(value, "", err == nil && f.hasPlainUnicode()), nil
	case "yaml":
		return escapeYAML(content, place, value)
	case "json":
		return escapeJSON(value), nil
	case "toml":
		if !endsInLiteral(line) {
			return escapeJSON(value), nil
		}
		if strings.Contains(value, "'") {
			return "", errNeedsQuotes(content, place)
		}
	case "xml", "html":
		before := content[:place.Start]
		if strings.LastIndex(before, "<![CDATA[") <= strings.LastIndex(before, "]]>") {
			return html.EscapeString(value), nil
		}
		return strings.ReplaceAll(value, "]]>", "]]]]><![CDATA[>"), nil
	}
	return value, nil
}

func errNeedsQuotes(content string, place sealed.Span) error {
	return phrase.New("value-needs-quotes", "the value has characters that line %{line}d cannot have as it is; put the whole string in double quotes first",
		"该值包含第 {line} 行无法直接写入的字符，请先给整个字符串加上双引号。", sealed.Line(content, place.Start))
}

func escapeJSON(value string) string {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // a string always encodes
	return b.String()[1 : b.Len()-len("\"\n")]
}

// endsInLiteral reports whether the beginning of a line of TOML ends inside single quotes.
func endsInLiteral(line string) bool {
	var quote byte
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case quote == '"' && c == '\\':
			i++
		case c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		}
	}
	return quote == '\''
}

// escapeYAML checks its result by reading it back.
func escapeYAML(content string, place sealed.Span, value string) (string, error) {
	const marker = "0MARK0OF0THE0PLACE0"
	with := func(text string) (*File, error) {
		return readFile("yaml", content[:place.Start]+text+content[place.End:])
	}
	marked, err := with(marker)
	if err != nil {
		return "", err
	}
	escaped := value
	if e, _ := marked.entryAround(sealed.Span{Start: place.Start, End: place.Start + len(marker)}); e != nil {
		switch style := followAlias(e.yaml.node).Style; {
		case style&yaml.DoubleQuotedStyle != 0:
			escaped = strconv.Quote(value)
			escaped = escaped[1 : len(escaped)-1]
		case style&yaml.SingleQuotedStyle != 0:
			escaped = strings.ReplaceAll(value, "'", "''")
		}
	}
	for i := range marked.entries {
		marked.entries[i].value = strings.ReplaceAll(marked.entries[i].value, marker, value)
	}
	if after, err := with(escaped); err != nil || firstChange(marked.entries, after.entries) != nil {
		return "", errNeedsQuotes(content, place)
	}
	return escaped, nil
}
