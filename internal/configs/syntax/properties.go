package syntax

import (
	"strings"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// checkProperties finds the only mistake that java.util.Properties refuses, a malformed \uXXXX. It
// warns of git's conflict markers, which Java reads as keys, and of special spaces around a key.
func checkProperties(text string) *Error {
	var warning *Error
	var escape unicodeEscape
	continued := false // the previous line ended with a backslash
	empty := true      // the logical line has no character yet
	for start := 0; start < len(text); {
		line, next := cutLine(text, start)
		if warning == nil && isConflictMarker(line) {
			warning = errorAt(text, start, phrase.New("conflict-marker", "this is a conflict marker of git, which Java reads as a key; resolve the conflict",
				"这是 git 的冲突标记，Java 会把它读成键，请先解决冲突"))
			warning.warning = true
		}
		trimmed := strings.TrimLeft(line, " \t\f")
		offset := start + len(line) - len(trimmed)
		if warning == nil && !continued && hasSpecialKey(trimmed) {
			warning = errorAt(text, offset, specialSpace())
			warning.warning = true
		}
		start = next
		empty = empty || !continued
		if empty && trimmed != "" && (trimmed[0] == '#' || trimmed[0] == '!') {
			continued = false
			continue
		}
		backslashes := len(trimmed) - len(strings.TrimRight(trimmed, `\`))
		continued = backslashes%2 == 1
		if continued {
			trimmed = trimmed[:len(trimmed)-1]
		}
		empty = empty && trimmed == ""
		if !escape.scan(trimmed, offset) || escape.missing > 0 && (!continued || start == len(text)) {
			return errorAt(text, escape.offset, phrase.New("properties-escape", `\u needs four hexadecimal digits; write a backslash as \\`,
				"\\u 后面需要四位十六进制数，反斜杠请写成 \\\\"))
		}
	}
	return warning
}

// cutLine returns the line that begins at an offset, and the offset of the next one. A line ends with
// LF, CR or both.
func cutLine(text string, start int) (line string, next int) {
	length := strings.IndexAny(text[start:], "\r\n")
	if length < 0 {
		return text[start:], len(text)
	}
	end := start + length
	if strings.HasPrefix(text[end:], "\r\n") {
		return text[start:end], end + 2
	}
	return text[start:end], end + 1
}

// hasSpecialKey reports whether the key of a line without indentation begins or ends with a special space.
func hasSpecialKey(line string) bool {
	end := strings.IndexAny(line, "=:")
	return end > 0 && line[0] != '#' && line[0] != '!' && hasSpecialEnd(strings.TrimRight(line[:end], " \t"))
}

func isConflictMarker(line string) bool {
	return strings.HasPrefix(line, "<<<<<<< ") || strings.HasPrefix(line, ">>>>>>> ")
}

// unicodeEscape is the latest \uXXXX, which may continue on the next line.
type unicodeEscape struct {
	offset  int // of its backslash
	missing int // digits that have yet to come
}

// scan reads a line that begins at an offset and does not end with a single backslash. It returns
// false if an escape is malformed.
func (e *unicodeEscape) scan(line string, offset int) bool {
	for i := 0; i < len(line); i++ {
		switch {
		case e.missing > 0 && !strings.Contains("0123456789abcdefABCDEF", line[i:i+1]):
			return false
		case e.missing > 0:
			e.missing--
		case line[i] == '\\':
			i++
			if line[i] == 'u' {
				*e = unicodeEscape{offset: offset + i - 1, missing: 4}
			}
		}
	}
	return true
}
