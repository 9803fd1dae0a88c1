package syntax

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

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
			return errorAt(text, len(text), phrase.New("json-incomplete", "the text ends before the value is complete",
				"内容不完整，有括号或引号没有闭合"))
		}
		offset := int(fault.Offset) - 1
		return errorAt(text, offset, jsonReason(fault, data, offset))
	})
}

// jsonReason describes the unexpected character at an offset of data, without quoting it.
func jsonReason(fault *json.SyntaxError, data []byte, offset int) phrase.Phrase {
	afterComma := bytes.HasSuffix(bytes.TrimRight(data[:offset], " \t\r\n"), []byte(","))
	switch message := fault.Error(); {
	case strings.Contains(message, "in string escape"), strings.Contains(message, "hexadecimal"):
		return phrase.New("json-escape", `unknown escape in a string; write a backslash as \\`, "字符串中有无效的转义，反斜杠请写成 \\\\")
	case strings.Contains(message, "in string literal"):
		return phrase.New("json-line-break", `a string has a line break or tab; close it with ", or write \n or \t`,
			"字符串中有换行或 Tab，请补上引号，或写成 \\n、\\t")
	case afterComma && (data[offset] == '}' || data[offset] == ']'):
		return phrase.New("json-trailing-comma", "a comma comes before the closing bracket; remove it", "右括号前多了逗号，请删除")
	case strings.Contains(message, "object key string"):
		return phrase.New("json-key-expected", "a key in double quotes is expected", "此处应为带双引号的键")
	case strings.Contains(message, "after object key:value"), strings.Contains(message, "after array element"):
		return phrase.New("json-comma-expected", "a comma or the closing bracket is expected", "缺少英文逗号或右括号")
	case strings.Contains(message, "after object key"):
		return phrase.New("json-colon-expected", "a colon is expected after the key", "键后面缺少英文冒号")
	case strings.Contains(message, "after top-level"):
		return phrase.New("text-after-end", "there is more text after the value", "文档结束后还有多余的内容")
	case strings.Contains(message, "numeric"):
		return phrase.New("json-number", "the number is malformed", "数字格式有误")
	case strings.Contains(message, "depth"):
		return phrase.New("nested-too-deeply", "values are nested too deeply", "嵌套层数过多")
	default:
		return phrase.New("json-value-expected", "a value is expected; put a text in double quotes", "此处缺少值，文本需要加双引号")
	}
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
		reason := phrase.New("unexpected-character", "unexpected or missing character, or invalid value", "字符有误或缺失")
		switch message := err.Error(); {
		case strings.Contains(message, "already"):
			reason = phrase.New("toml-duplicate", "a key or table is defined twice", "键或表重复定义")
		case strings.Contains(message, "nest"):
			reason = phrase.New("nested-too-deeply", "values are nested too deeply", "嵌套层数过多")
		}
		offset := 0
		if fault, ok := errors.AsType[*toml.DecodeError](err); ok {
			line, column := fault.Position()
			for range line - 1 {
				offset += strings.IndexByte(text[offset:], '\n') + 1
			}
			offset += column - 1
		}
		return errorAt(text, offset, reason)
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
	return errorAt(text, cap(data)-cap(fault.Highlight), phrase.New("unexpected-character", "unexpected or missing character",
		"字符有误或缺失")) // Highlight is a part of data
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
	depth := 0
	roots := 0
	for {
		start := int(decoder.InputOffset())
		token, err := decoder.Token()
		switch {
		case errors.Is(err, io.EOF) && roots == 0:
			return errorAt(text, start, phrase.New("xml-no-root", "there is no root element", "缺少根元素"))
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return errorAt(text, int(decoder.InputOffset())-1, xmlReason(err))
		}
		switch token := token.(type) {
		case xml.StartElement:
			depth++
			if depth == 1 {
				roots++
			}
			if roots > 1 {
				return errorAt(text, start, phrase.New("xml-second-root", "there is a second root element", "根元素只能有一个"))
			} else if depth > MaxDepth {
				return errorAt(text, start, phrase.New("nested-too-deeply", "elements are nested more than %d deep", "嵌套层数过多", MaxDepth))
			}
		case xml.EndElement:
			depth--
		case xml.CharData:
			if rest := bytes.TrimLeft(token, " \t\r\n"); depth == 0 && len(rest) > 0 {
				return errorAt(text, len(text)-len(strings.TrimLeft(text[start:], " \t\r\n")), phrase.New("xml-text-outside", "there is text outside the root element",
					"根元素之外有多余的内容"))
			}
		case xml.Directive:
			for _, match := range entityName.FindAllSubmatch(token, MaxItems) {
				decoder.Entity[string(match[1])] = "" // declared entities are never expanded
			}
		}
	}
}

// xmlReason describes an error of encoding/xml without the names that it quotes.
func xmlReason(err error) phrase.Phrase {
	switch message := err.Error(); {
	case strings.Contains(message, "closed by"), strings.Contains(message, "unexpected end element"):
		return phrase.New("xml-end-tag", "the end tag does not match the start tag", "结束标签与开始标签不匹配")
	case strings.Contains(message, "character entity"):
		return phrase.New("xml-entity", "unknown entity; write & as &amp;", "未知的实体，& 请写成 &amp;")
	case strings.Contains(message, "unexpected EOF"):
		return phrase.New("xml-incomplete", "the text ends before all elements are closed", "内容不完整，有标签没有闭合")
	case strings.Contains(message, "attribute"):
		return phrase.New("xml-attribute", "an attribute needs a name, = and a quoted value", "属性应写成 name=\"value\"")
	default:
		return phrase.New("unexpected-character", "unexpected character", "字符有误或缺失")
	}
}
