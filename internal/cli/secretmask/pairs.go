package secretmask

import (
	"slices"
	"strings"
)

const (
	valueAttribute = `(?i)\s(?:value|default|defaultValue)\s*=\s*(?:"([^"]*)|'([^']*))`
	valueElement   = `(?i)<(?:[\w-]*value|string)(?:\s(?:[^<>]*[^<>/])?)?>\s*(?:<!\[CDATA\[((?s).*?)(?:\]\]>|$)|([^<]*))`
)

// elementValues returns the values of the XML element whose name or attribute is the key. They are in attributes such as
// "value", in the text of the element, or in children that only wrap a value.
func (s scanner) elementValues(k key) []Range {
	before := s.before(k.From, reach)
	opening := strings.LastIndexByte(before, '<')
	if opening < 0 {
		return nil
	}
	near := s.upTo(k.To + longest)
	tag := near.read(k.From-len(before)+opening, `^(<(?:"[^"]*"?|[^<>"])*>?)`)[0]
	if tag.To < k.To {
		return nil
	}
	attributes := s.readAll(tag, valueAttribute)
	if s.text[tag.To-2] == '/' {
		return attributes
	}
	start := near.read(tag.To, `^((?:\s*<!--(?s:.*?)-->)*\s*)`)[0].To
	wrappers := near.read(start, `^((?:<(?:value|string)\b[^<>]*>(?:\s*<!\[CDATA\[(?s:.*?)\]\]>)?[^<]*|`+
		`<(?:/?(?:list|set|array|constructor-arg|Property)|/value|/string)\b[^<>]*>\s*)+)`)
	if wrappers != nil {
		children := Range{tag.To, wrappers[0].To}
		return slices.Concat(attributes, s.readAll(children, valueAttribute), s.readAll(children, valueElement))
	}
	// Broken XML may have an unescaped < in the text, or lack the end tag.
	content := s.read(start, `^(?:<!\[CDATA\[((?s).*?)(?:\]\]>|$)|([^<]*)</)`)
	if content == nil {
		content = s.upTo(start+reach).read(start, `^([^<\n].*?)</`)
	}
	if content == nil && s.text[start-1] == '>' {
		content = s.read(start, `^([^\s<"',]+)`)
	}
	return append(attributes, content...)
}

// siblingElements returns the values of a pair such as <name>password</name><value>text</value>, in either order.
func (s scanner) siblingElements(k key) []Range {
	for _, rest := range s.upTo(k.To+longest).read(k.To, `(?i)^\s*(</(?s:.*?))(?:<[\w-]*(?:name|key)>|</[\w-]+>\s*</|$)`) {
		if following := s.readAll(rest, valueElement); following != nil {
			return following
		}
	}
	return s.readAll(Range{max(0, k.From-reach), k.From}, `(?i)<value>([^<]*)</value>\s*<[\w-]+>\s*$`)
}

// siblingFields returns the values of a pair such as {name: DB_PASSWORD, value: text}. The fields may be in any order.
func (s scanner) siblingFields(k key) (values []Range) {
	near := Range{max(0, k.From-reach), min(len(s.text), k.To+reach)}
	pair := Range{k.To, near.To}
	// A brace or the dash of a list separates two pairs, unless it is a part of a string or a placeholder.
	for _, border := range s.readAll(near, `(?m): *"(?:\\.|[^"\\\n])*"|\$\{[^}\n]*\}|([{}])|^[ \t#]*(- )`) {
		switch {
		case border.From == border.To:
		case border.From < k.From:
			pair.From = border.To
		case border.From >= k.To:
			pair.To = min(pair.To, border.From)
		}
	}
	for _, separator := range s.readAll(pair, `(?i)(?:value|\bval|_genkey_1)(["']? *: *)`) {
		k.column = inLine
		if line := s.lineBefore(separator.From, reach); s.re(`^[ \t-]*\w+$`).MatchString(line) {
			k.column = len(line) - len(strings.TrimLeft(line, " \t-"))
		}
		values = append(values, s.assignedValue(k, separator)...)
	}
	return values
}
