package secretmask

import (
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"
)

// key is a word that may be a key.
type key struct {
	Range
	// parent is the name of the enclosing XML element, JSON object, YAML block or TOML table.
	parent, name string
	column       int // inLine unless the key is the first word of its line
	isComment    bool
}

const (
	inLine      = -1
	longestName = 200 // bytes at the end of a name that are classified
)

// nesting has the parts of a text that are open at a position.
type nesting struct {
	blocks            []key
	objects, elements []string
	table             string
}

// keys yields each word that may be a key.
func (s scanner) keys() iter.Seq[key] {
	return func(yield func(key) bool) {
		var open nesting
		var last key
		for at := 0; at < len(s.text); {
			k := s.keyAt(at)
			switch rest := s.text[at:]; {
			case k.From < k.To:
				last, at = k, k.To
				k.parent = s.enter(&open, k)
				if !yield(k) {
					return
				}
				continue
			case rest[0] == '{':
				name := ""
				if last.name != "" && s.isAt(last.To, `^["']? ?[:=]?[\s[]{0,200}\{`) {
					name = last.name
				}
				open.objects = append(open.objects, name)
			case rest[0] == '}':
				open.objects = open.objects[:max(0, len(open.objects)-1)]
			case strings.HasPrefix(rest, "</") || strings.HasPrefix(rest, "/>"):
				open.elements = open.elements[:max(0, len(open.elements)-1)]
				at++
			}
			at++
		}
	}
}

// keyAt returns the word at a position, or after the indentation there. Its range is empty if there is none.
func (s scanner) keyAt(at int) key {
	k := key{Range: Range{at, at}, column: inLine}
	if at == 0 || s.text[at-1] == '\n' {
		rest := strings.TrimLeftFunc(s.text[at:], func(r rune) bool {
			return r != '\n' && unicode.IsSpace(r) || strings.ContainsRune("#!;/\"'“-\ufeff", r)
		})
		if exported := strings.TrimPrefix(rest, "export "); beginsWord(exported) {
			rest = exported
		}
		if beginsWord(rest) {
			k.From = len(s.text) - len(rest)
			indentation := s.text[at:k.From]
			k.column = utf8.RuneCountInString(indentation) - strings.Count(indentation, `"`) - strings.Count(indentation, "'") - strings.Count(indentation, "\ufeff")
			k.isComment = strings.Contains(indentation, "#")
		}
	}
	if beginsWord(s.text[k.From:]) {
		rest := strings.TrimLeftFunc(s.text[k.From:], func(r rune) bool { return isLetter(r) || r == '.' || r == '-' || r == '[' || r == ']' })
		k.To = len(s.text) - len(rest)
		k.name = s.text[max(k.From, k.To-longestName):k.To]
	}
	return k
}

func beginsWord(text string) bool {
	r, _ := utf8.DecodeRuneInString(text)
	return isLetter(r)
}

func isLetter(r rune) bool {
	return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '_' || 0x4e00 <= r && r <= 0x9fff
}

// enter returns the parent of a key, and opens the part that the key begins.
func (s scanner) enter(open *nesting, k key) (parent string) {
	parent = lastOf(open.objects)
	before := s.before(k.From, len("\n\ufeff[["))
	switch {
	case strings.HasSuffix(before, "<"):
		parent = lastOf(open.elements)
		open.elements = append(open.elements, k.name)
	case k.column != inLine:
		depth := len(open.blocks)
		for depth > 0 && open.blocks[depth-1].column >= k.column {
			depth--
		}
		if depth > 0 {
			parent = open.blocks[depth-1].name
		} else if parent == "" {
			parent = open.table
		}
		if !k.isComment {
			open.blocks = open.blocks[:depth]
			if beginsBlock(s.text[k.To:]) {
				open.blocks = append(open.blocks, k)
			}
		}
	case strings.HasSuffix(before, "[") && s.re(`^\x{feff}?\[\[?$`).MatchString(s.lineBefore(k.From, len("\n\ufeff[["))):
		open.table = k.name
	}
	return parent
}

// beginsBlock reports whether the text after a key has a colon, and then no value in its line.
func beginsBlock(after string) bool {
	after, hasColon := strings.CutPrefix(strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(after, `"`), "'"), " "), ":")
	after = strings.TrimLeft(after, " \t{[")
	return hasColon && (after == "" || strings.Contains("#&\n", after[:1]) || strings.HasPrefix(after, "//") || strings.HasPrefix(after, "/*"))
}

func lastOf(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return names[len(names)-1]
}
