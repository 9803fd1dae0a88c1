package syntax

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"
)

// quotedCharacter matches the part of an error of encoding/json that quotes the content.
var quotedCharacter = regexp.MustCompile(`^invalid character '.+?' | in literal .*`)

func checkJSON(text string) *Error {
	return withPlaceholders(text, func(text string) *Error {
		data := []byte(text)
		if json.Valid(data) {
			return nil
		}
		blankComments(data)
		fault, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(data, new(json.RawMessage)))
		switch {
		case !ok:
			return nil
		case !strings.HasPrefix(fault.Error(), "invalid character"):
			return errorAt(text, len(text), "the text ends before the value is complete")
		}
		detail := quotedCharacter.ReplaceAllString(fault.Error(), "")
		if strings.HasPrefix(detail, "in literal") {
			detail = "in a word; only true, false and null need no quotes"
		}
		return errorAt(text, int(fault.Offset)-1, "unexpected character "+detail)
	})
}

// blankComments overwrites // and /* */ comments with spaces. Spring Cloud Alibaba and Sentinel
// accept them.
func blankComments(data []byte) {
	quoted := false
	for i := 0; i < len(data)-1; i++ {
		length := 0
		switch c, rest := data[i], data[i+2:]; {
		case c == '"':
			quoted = !quoted
		case c == '\\':
			i++
		case quoted || c != '/':
		case data[i+1] == '/':
			line, _, _ := bytes.Cut(rest, []byte("\n"))
			length = len(line) + 2
		case data[i+1] == '*':
			comment, _, closed := bytes.Cut(rest, []byte("*/"))
			if !closed {
				return
			}
			length = len(comment) + 4
		}
		for j := range length {
			data[i+j] = ' '
		}
	}
}

// maxTOMLKeys limits the search for duplicate keys, which takes quadratic time in the library.
const maxTOMLKeys = 3000

func checkTOML(text string) *Error {
	return withPlaceholders(text, func(text string) *Error {
		if strings.Count(text, "=")+strings.Count(text, "[")+strings.Count(text, ".") > maxTOMLKeys {
			return parseTOML(text)
		}
		var document map[string]any
		err := toml.Unmarshal([]byte(text), &document)
		if err == nil {
			return nil
		}
		// The library's messages quote keys and values.
		problem := "unexpected or missing character, or invalid value"
		switch message := err.Error(); {
		case strings.Contains(message, "already"):
			problem = "a key or table is defined twice"
		case strings.Contains(message, "nest"):
			problem = "values are nested too deeply"
		}
		offset := 0
		if fault, ok := errors.AsType[*toml.DecodeError](err); ok {
			line, column := fault.Position()
			for range line - 1 {
				offset += strings.IndexByte(text[offset:], '\n') + 1
			}
			offset += column - 1
		}
		return errorAt(text, offset, problem)
	})
}

// parseTOML checks only the grammar.
func parseTOML(text string) *Error {
	data := []byte(text)
	var parser unstable.Parser
	for parser.Reset(data); parser.NextExpression(); {
	}
	fault, ok := errors.AsType[*unstable.ParserError](parser.Error())
	if !ok {
		return nil
	}
	return errorAt(text, cap(data)-cap(fault.Highlight), "unexpected or missing character") // Highlight is a part of data
}

var (
	entityName = regexp.MustCompile(`<!ENTITY\s+([^\s%]+)`)
	version11  = regexp.MustCompile(`^<\?xml\s+version\s*=\s*["']1\.1`)
)

func checkXML(text string) *Error {
	if head := version11.FindString(text); head != "" { // encoding/xml knows only 1.0
		text = head[:len(head)-1] + "0" + text[len(head):]
	}
	decoder := xml.NewDecoder(strings.NewReader(text))
	// The content is UTF-8, whatever it declares.
	decoder.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	decoder.Entity = map[string]string{}
	depth, roots := 0, 0
	for {
		start := int(decoder.InputOffset())
		token, err := decoder.Token()
		switch {
		case errors.Is(err, io.EOF) && roots == 0:
			return errorAt(text, start, "there is no root element")
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return errorAt(text, int(decoder.InputOffset())-1, xmlProblem(err))
		}
		switch token := token.(type) {
		case xml.StartElement:
			if depth++; depth == 1 {
				roots++
			}
			if roots > 1 {
				return errorAt(text, start, "there is a second root element")
			} else if depth > MaxDepth {
				return errorAt(text, start, fmt.Sprintf("elements are nested more than %d deep", MaxDepth))
			}
		case xml.EndElement:
			depth--
		case xml.CharData:
			if rest := bytes.TrimLeft(token, " \t\r\n"); depth == 0 && len(rest) > 0 {
				return errorAt(text, len(text)-len(strings.TrimLeft(text[start:], " \t\r\n")), "there is text outside the root element")
			}
		case xml.Directive:
			for _, match := range entityName.FindAllSubmatch(token, MaxItems) {
				decoder.Entity[string(match[1])] = "" // declared entities are never expanded
			}
		}
	}
}

// xmlProblem describes an error of encoding/xml without the names that it quotes.
func xmlProblem(err error) string {
	switch message := err.Error(); {
	case strings.Contains(message, "closed by"), strings.Contains(message, "unexpected end element"):
		return "the end tag does not match the start tag"
	case strings.Contains(message, "character entity"):
		return "unknown entity; write & as &amp;"
	case strings.Contains(message, "unexpected EOF"):
		return "the text ends before all elements are closed"
	case strings.Contains(message, "attribute"):
		return "an attribute needs a name, = and a quoted value"
	default:
		return "unexpected character"
	}
}

// checkProperties finds the only mistake that Java refuses: a malformed \uXXXX.
func checkProperties(text string) *Error {
	offset, continued := 0, false
	for line := range strings.Lines(text) {
		start := offset
		offset += len(line)
		if first := strings.TrimLeft(line, " \t\f"); !continued && first != "" && (first[0] == '#' || first[0] == '!') {
			continue
		}
		line, continued = strings.TrimRight(line, "\r\n"), false
		for i := 0; i < len(line); i++ {
			if line[i] != '\\' {
				continue
			}
			if i++; i == len(line) {
				continued = true
			} else if line[i] == 'u' {
				digits := line[i+1 : min(i+5, len(line))]
				if _, err := strconv.ParseUint(digits, 16, 16); err != nil || len(digits) < 4 {
					return errorAt(text, start+i-1, `\u needs four hexadecimal digits; write a backslash as \\`)
				}
			}
		}
	}
	return nil
}
