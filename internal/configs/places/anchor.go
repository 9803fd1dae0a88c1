package places

import (
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
)

// maxLead limits [anchor.lead], in bytes, so that a change far away in a long line does not matter.
const maxLead = 32

// anchor describes a place by the text around it, for the versions in which no key leads there.
type anchor struct {
	of, text string
	// lead is what precedes the place in its line, without the indentation. end is the character that follows, or "" at the end of a line.
	lead, end string
	isKey     bool // the place is the whole value of a key
	isUnique  bool // no other place has that lead
	isWhole   bool // the content is nothing but the value
}

func newAnchor(content string, p configs.Place, isKey bool) anchor {
	start := max(strings.LastIndexByte(content[:p.Start], '\n')+1, p.Start-maxLead)
	for !utf8.RuneStart(content[start]) {
		start++
	}
	a := anchor{of: p.Of, text: content[p.Start:p.End], lead: strings.TrimLeft(content[start:p.Start], " \t"), isKey: isKey}
	if next, size := utf8.DecodeRuneInString(content[p.End:]); size > 0 && !unicode.IsSpace(next) {
		a.end = string(next)
	}
	a.isUnique = a.lead != "" && strings.Count(content, a.lead) == 1
	a.isWhole = strings.TrimSpace(content) == strings.TrimSpace(a.text)
	return a
}

func (a *anchor) at(start, end int) configs.Place {
	return configs.Place{Span: sealed.Span{Start: start, End: end}, Of: a.of}
}

// placesIn returns where another version has the same text after the same lead. If both have that lead only once, it also
// takes another text for an earlier value.
func (a *anchor) placesIn(content string) (places []configs.Place) {
	if a.isWhole {
		rest := strings.TrimLeftFunc(content, unicode.IsSpace)
		start := len(content) - len(rest)
		return []configs.Place{a.at(start, start+len(strings.TrimSpace(rest)))}
	}
	for start := range offsets(content, a.lead+a.text+a.end) {
		start += len(a.lead)
		end := start + len(a.text)
		next, size := utf8.DecodeRuneInString(content[end:])
		if a.lead != "" && (a.end != "" || size == 0 || unicode.IsSpace(next)) {
			places = append(places, a.at(start, end))
		}
	}
	if len(places) > 0 || !a.isUnique || strings.Count(content, a.lead) != 1 {
		return places
	}
	start := strings.Index(content, a.lead) + len(a.lead)
	line, _, _ := strings.Cut(content[start:], "\n")
	return []configs.Place{a.at(start, start+a.lengthIn(strings.TrimSuffix(line, "\r")))}
}

// lengthIn returns the length of the value with which the rest of a line begins.
func (a *anchor) lengthIn(line string) int {
	length := -1
	switch a.end {
	case "":
	case "@": // the password in a URL may have one too
		length = strings.LastIndex(line, a.end)
	default:
		length = strings.Index(strings.NewReplacer(`\\`, "  ", `\"`, "  ").Replace(line), a.end)
	}
	if length < 0 {
		return len(line)
	}
	return length
}

// offsets returns where a content has a text that is not empty.
func offsets(content, text string) iter.Seq[int] {
	return func(yield func(int) bool) {
		for offset := 0; ; offset += len(text) {
			at := strings.Index(content[offset:], text)
			offset += at
			if at < 0 || !yield(offset) {
				return
			}
		}
	}
}
