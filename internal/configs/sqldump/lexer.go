package sqldump

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/configs"
)

type tokenKind uint8

const (
	endOfInput     tokenKind = iota // also after an error
	endOfStatement                  // the delimiter
	word                            // a keyword, name or number, in lower case
	quotedName                      // a name in backticks or ANSI quotes, in lower case
	literal                         // a string, without quotes and escapes
	symbol                          // any other single byte
)

type token struct {
	kind tokenKind
	text string
	// written is a literal with its backslashes and carriage returns, if that differs from text.
	written string
	line    int
}

// maxSkippedText is how much of a token the lexer keeps while it skips a statement. It is enough for
// the name of a table.
const maxSkippedText = 64

// lexer splits a dump into tokens, as the mysql client and server do together.
type lexer struct {
	in   *bufio.Reader
	line int
	err  error // the first one

	brackets
	droppedCR bool // the last byte was the end of a Windows line

	delimiter   string
	ansiQuotes  bool // the SQL mode ANSI_QUOTES
	noEscapes   bool // the SQL mode NO_BACKSLASH_ESCAPES
	skipping    bool // shortens tokens to maxSkippedText
	conditional bool // within /*! … */, whose text MySQL reads as SQL
}

// fail records the first error.
func (l *lexer) fail(line int, format string, args ...any) {
	l.err = cmp.Or(l.err, error(&Error{line, fmt.Sprintf(format, args...)}))
}

// peek returns up to n bytes.
func (l *lexer) peek(n int) []byte {
	ahead, err := l.in.Peek(n)
	if err != nil && !errors.Is(err, io.EOF) {
		l.fail(l.line, "the file cannot be read further, so it is incomplete or damaged: %v", err)
	}
	return ahead
}

// read returns the next byte. Like the mysql client, it drops the carriage return of a line end.
func (l *lexer) read() (b byte, ok bool) {
	ahead := l.peek(2)
	if len(ahead) == 0 || l.err != nil {
		return 0, false
	}
	size := 1
	if string(ahead) == "\r\n" {
		size = 2
	}
	l.droppedCR = size == 2
	b = ahead[size-1]
	if b == '\n' {
		l.line++
	}
	_, _ = l.in.Discard(size) // the bytes are in the buffer
	return b, true
}

func (l *lexer) startsWith(text string) bool { return string(l.peek(len(text))) == text }

// skip consumes text, which has no line end, if it comes next.
func (l *lexer) skip(text string) bool {
	if !l.startsWith(text) {
		return false
	}
	_, _ = l.in.Discard(len(text))
	return true
}

// restOfLine consumes a line, and returns its beginning.
func (l *lexer) restOfLine() string {
	var text []byte
	for b, ok := l.read(); ok && b != '\n'; b, ok = l.read() {
		if len(text) < maxSkippedText {
			text = append(text, b)
		}
	}
	return string(text)
}

// skipSpace consumes white space and comments. At the start of a statement, the mysql client takes
// "--" for a comment even without a space after it.
func (l *lexer) skipSpace(startOfStatement bool) {
	for l.err == nil {
		ahead := l.peek(3)
		switch {
		case len(ahead) == 0:
			return
		case ahead[0] == 0:
			l.fail(l.line, "this is either binary data or UTF-16 without a byte-order mark; save the dump as UTF-8")
		case ahead[0] <= ' ':
			l.read()
		case ahead[0] == '#', strings.HasPrefix(string(ahead), "--") && (startOfStatement || len(ahead) == 2 || ahead[2] <= ' '):
			l.lineComment()
		case l.skip("\ufeff"): // from files that were joined
		case l.conditional && l.skip("*/"):
			l.conditional = false
		case l.skip("/*!999999"): // no server has this version; MariaDB puts a command for its client there
			l.skipComment()
		case l.skip("/*!"):
			l.conditional = true
			for ahead := l.peek(1); len(ahead) == 1 && isDigit(ahead[0]); ahead = l.peek(1) {
				l.read() // the version of MySQL
			}
		case l.skip("/*"):
			l.skipComment()
		default:
			return
		}
	}
}

func (l *lexer) lineComment() {
	line := l.line
	text := l.restOfLine()
	if strings.HasPrefix(text, "-- PostgreSQL database") {
		l.fail(line, "%s", fromPostgreSQL)
	}
	l.noteComment(text, line)
}

func (l *lexer) skipComment() {
	line := l.line
	for !l.skip("*/") {
		if _, ok := l.read(); !ok {
			l.fail(line, "this comment does not end; the file may be incomplete")
			return
		}
	}
}

func isDigit(b byte) bool { return b >= '0' && b <= '9' }

func isWordByte(b byte) bool {
	return isDigit(b) || b|0x20 >= 'a' && b|0x20 <= 'z' || b == '_' || b == '$' || b >= 0x80
}

// next returns the next token.
func (l *lexer) next(startOfStatement bool) token {
	l.skipSpace(startOfStatement)
	t := token{line: l.line}
	if l.skip(l.delimiter) {
		t.kind = endOfStatement
		return t
	}
	switch first, ok := l.read(); {
	case !ok:
	case l.quotesName(first):
		name, _ := l.quoted(first)
		t.kind = quotedName
		t.text = strings.ToLower(name)
	case first == '\'' || first == '"':
		t.kind = literal
		t.text, t.written = l.quoted(first)
	case isWordByte(first):
		t.kind, t.text = l.word(first)
	default:
		t.kind = symbol
		t.text = string(rune(first))
	}
	if l.err != nil {
		return token{line: t.line}
	}
	return t
}

func (l *lexer) quotesName(quote byte) bool { return quote == '`' || quote == '"' && l.ansiQuotes }

// appendByte adds a byte to the text of a token, within the limits.
func (l *lexer) appendByte(text []byte, b byte) []byte {
	switch {
	case l.skipping && len(text) >= maxSkippedText:
		return text
	case len(text) >= configs.MaxWriteSize:
		l.fail(l.line, "a value has more than %d MiB", configs.MaxWriteSize>>20)
		return text
	}
	return append(text, b)
}

// word reads a word, or a string that begins with a letter or digit: N'…', X'…' and 0x….
func (l *lexer) word(first byte) (tokenKind, string) {
	raw := []byte{first}
	for ahead := l.peek(1); len(ahead) == 1 && isWordByte(ahead[0]) && !l.startsWith(l.delimiter) && l.err == nil; ahead = l.peek(1) {
		b, _ := l.read()
		raw = l.appendByte(raw, b)
	}
	text := strings.ToLower(string(raw))
	switch {
	case text == "n" && l.skip("'"):
		national, _ := l.quoted('\'')
		return literal, national
	case text == "x" && l.skip("'"):
		digits, _ := l.quoted('\'')
		return literal, l.decodeHex(digits)
	case strings.HasPrefix(text, "0x"):
		return literal, l.decodeHex(text[2:])
	}
	return word, text
}

func (l *lexer) decodeHex(digits string) string {
	decoded, err := hex.DecodeString(digits)
	if err != nil && !l.skipping {
		l.fail(l.line, "a hexadecimal value is not valid")
	}
	return string(decoded)
}

// quoted reads up to the closing quote. A doubled quote stands for one. For written, see [token].
func (l *lexer) quoted(quote byte) (text, written string) {
	line := l.line
	var decoded, raw []byte
	read := func() (byte, bool) {
		b, ok := l.read()
		if l.droppedCR {
			raw = l.appendByte(raw, '\r')
		}
		raw = l.appendByte(raw, b)
		return b, ok
	}
	for {
		b, ok := read()
		switch {
		case !ok:
			l.fail(line, "the text that begins with %c here does not end; the file may be incomplete", quote)
			return "", ""
		case b == quote && !l.skip(string(rune(quote))):
			raw = raw[:len(raw)-1]
			if l.skipping || bytes.Equal(raw, decoded) {
				return string(decoded), ""
			}
			return string(decoded), string(raw)
		case b == '\\' && !l.quotesName(quote) && !l.noEscapes:
			b, _ = read()
			if b == '%' || b == '_' { // these keep their backslash, for LIKE
				decoded = l.appendByte(decoded, '\\')
			}
			b = unescape(b)
		}
		decoded = l.appendByte(decoded, b)
	}
}

// unescape returns the byte that a backslash and b stand for.
func unescape(b byte) byte {
	if i := strings.IndexByte("0bnrtZ", b); i >= 0 {
		return "\x00\b\n\r\t\x1a"[i]
	}
	return b
}
