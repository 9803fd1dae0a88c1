package registry

import (
	"strings"
	"unicode/utf8"
)

// maxPlain is the largest number of entries that [parsePlainMetadata] reads.
const maxPlain = 32

// plainEntry is an entry without its quotes. The value has its escapes.
type plainEntry struct{ key, value string }

// parsePlainMetadata reads a JSON object with few strings and no duplicate keys, as nearly all
// clients send it. Only its values may have escapes, and only those of [cutPlainValue]. It makes one
// allocation, the general decoder two dozen. ok is false for all other texts, valid or not.
func parsePlainMetadata(text string) (m Metadata, ok bool) {
	rest, ok := cutPlain(text, '{')
	if !ok || !utf8.ValidString(text) {
		return "", false
	}
	var room [maxPlain]plainEntry
	entries := room[:0]
	if rest, ok = cutPlain(rest, '}'); ok {
		return "", strings.Trim(rest, jsonBlanks) == ""
	}
	for {
		var e plainEntry
		if e, rest, ok = cutPlainEntry(rest); !ok || len(entries) == maxPlain {
			return "", false
		}
		if entries, ok = insertPlain(entries, e); !ok {
			return "", false
		}
		if rest, ok = cutPlain(rest, ','); ok {
			continue
		}
		if rest, ok = cutPlain(rest, '}'); !ok || strings.Trim(rest, jsonBlanks) != "" {
			return "", false
		}
		return encodePlain(entries, len(text)), true
	}
}

// isPlainMetadata reports whether text has plain entries, and is in the form of [NewMetadata]. It does not allocate.
func isPlainMetadata(text string) bool {
	const punctuation = len(`,"":""`)
	rest := text
	previous := ""
	for before := "{"; strings.HasPrefix(rest, before); before = "," {
		e, next, ok := cutPlainEntry(rest[1:])
		hasBlanks := len(rest)-len(next) != len(e.key)+len(e.value)+punctuation
		if !ok || hasBlanks || before == "," && e.key <= previous {
			return false
		}
		if next == "}" {
			return utf8.ValidString(text)
		}
		previous = e.key
		rest = next
	}
	return false
}

const jsonBlanks = " \t\r\n"

// cutPlain removes white space and then c from the start of s. ok is false, and rest is
// s, when there is no c.
func cutPlain(s string, c byte) (rest string, ok bool) {
	if s != "" && s[0] == c { // as machines write it
		return s[1:], true
	}
	trimmed := strings.TrimLeft(s, jsonBlanks)
	if trimmed == "" || trimmed[0] != c {
		return s, false
	}
	return trimmed[1:], true
}

func cutPlainEntry(s string) (e plainEntry, rest string, ok bool) {
	if e.key, rest, ok = cutPlainString(s); !ok {
		return e, s, false
	}
	if rest, ok = cutPlain(rest, ':'); !ok {
		return e, s, false
	}
	e.value, rest, ok = cutPlainValue(rest)
	return e, rest, ok
}

// cutPlainValue is like cutPlainString, but accepts escaped quotes and backslashes, which it leaves
// as they are: [NewMetadata] writes them in the same way. Dubbo puts JSON into values.
func cutPlainValue(s string) (text, rest string, ok bool) {
	s, ok = cutPlain(s, '"')
	if !ok {
		return "", s, false
	}
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c == '"':
			return s[:i], s[i+1:], true
		case c == '\\' && i+1 < len(s) && (s[i+1] == '"' || s[i+1] == '\\'):
			i++
		case c == '\\' || c < ' ':
			return "", s, false
		}
	}
	return "", s, false
}

// cutPlainString reads a string without escapes.
func cutPlainString(s string) (text, rest string, ok bool) {
	s, ok = cutPlain(s, '"')
	if !ok {
		return "", s, false
	}
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"':
			return s[:i], s[i+1:], true
		case c == '\\' || c < ' ':
			return "", s, false
		}
	}
	return "", s, false
}

// insertPlain inserts an entry in the order of the keys. It returns false when the key is
// there already.
func insertPlain(entries []plainEntry, e plainEntry) ([]plainEntry, bool) {
	at := len(entries)
	for at > 0 && entries[at-1].key > e.key {
		at--
	}
	if at > 0 && entries[at-1].key == e.key {
		return entries, false
	}
	entries = append(entries, e)
	copy(entries[at+1:], entries[at:])
	entries[at] = e
	return entries, true
}

// encodePlain writes entries in the form of [NewMetadata].
func encodePlain(entries []plainEntry, size int) Metadata {
	var b strings.Builder
	b.Grow(size)
	open := `{"`
	for _, e := range entries {
		b.WriteString(open)
		b.WriteString(e.key)
		b.WriteString(`":"`)
		b.WriteString(e.value)
		open = `","`
	}
	b.WriteString(`"}`)
	return Metadata(b.String())
}
