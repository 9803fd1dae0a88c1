package syntax

import (
	"hash/maphash"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// misreadings finds YAML that Spring reads without an error, but not as its author meant. A rule belongs here only
// if ordinary files do not break it. For most values that depends on the key: 1.10 is a fine ratio and a wrong version.
type misreadings struct {
	text  string
	lines []string // of text, without their indentation; split when they are first needed
	seed  maphash.Seed
	// values has the scalars of the current document by a hash of the name of their property.
	values map[uint64]*yaml.Node
	first  *Error
}

func (m *misreadings) warn(at *yaml.Node, reason phrase.Phrase) {
	if m.first == nil && reason.Text != "" {
		m.first = warningAt(at.Line, at.Column, reason)
	}
}

// checkDocument checks a document whose depth is limited.
func (m *misreadings) checkDocument(document *yaml.Node) {
	if len(m.values) > 0 {
		m.values = map[uint64]*yaml.Node{}
	}
	for _, n := range document.Content {
		m.check(n, &yaml.Node{}, 0)
	}
}

// check checks a value. key is the nearest key, and name the hash of the name of the property.
func (m *misreadings) check(n, key *yaml.Node, name uint64) {
	if m.first != nil {
		return
	}
	switch n.Kind {
	case yaml.ScalarNode:
		m.warn(n, misreadValue(n, key))
		m.checkCutSecret(n, key)
		m.checkSwallowedItem(n)
		m.checkRepeat(n, name)
	case yaml.SequenceNode:
		for i, item := range n.Content {
			if n.Style == yaml.FlowStyle && isPlain(item) && wideComma.MatchString(item.Value) {
				m.warn(item, phrase.New("yaml-wide-comma", "a full-width comma does not separate items, so this is read as one item; use an ASCII comma",
					"全角逗号不能分隔列表项，所以这里会被读成一项；请使用英文逗号"))
			}
			m.check(item, key, maphash.Comparable(m.seed, [2]uint64{name, uint64(i)}))
		}
	case yaml.MappingNode:
		if n.Style == yaml.FlowStyle && len(n.Content) == 2 && isEmpty(n.Content[1]) {
			m.warn(n, phrase.New("yaml-braces", "a value in braces is read as a mapping with one key and no value. If you mean a string, put the value in quotes",
				"花括号中的值会被读成映射，这里只有一个键而没有值；如果它是文本，请加上引号"))
		}
		for pair := range slices.Chunk(n.Content, 2) {
			if pair[0].Tag != "!!merge" { // merged values are meant to be overridden
				m.warn(pair[0], misreadKey(pair[0]))
				m.check(pair[1], pair[0], m.extend(name, pair[0]))
			}
		}
	case yaml.AliasNode, yaml.DocumentNode: // the value of an alias is checked at its anchor
	}
}

// extend returns the hash of a name with a further key. As for Spring, a.b is the same as b below a,
// and the number 1 is another key than the text.
func (m *misreadings) extend(name uint64, key *yaml.Node) uint64 {
	text := key.Value
	if key.Kind != yaml.ScalarNode || key.Tag != "!!str" {
		text = "[" + text + "]"
	}
	for part := range strings.SplitSeq(text, ".") {
		name = maphash.Comparable(m.seed, [2]uint64{name, maphash.String(m.seed, part)})
	}
	return name
}

// checkRepeat warns of a property that has two values, because dots spell it in two ways.
func (m *misreadings) checkRepeat(n *yaml.Node, name uint64) {
	if earlier := m.values[name]; earlier != nil && earlier.Value != n.Value {
		m.warn(n, phrase.New("spring-repeated", "line %{line}d sets the same property, and Spring uses only one of the values; remove one of the lines",
			"第 {line} 行设置了同一个属性，Spring 只会采用其中一个值，请删除另一个", earlier.Line))
	}
	m.values[name] = n
}

// checkSwallowedItem warns of a plain scalar whose next line is an item of a list that is indented too far.
func (m *misreadings) checkSwallowedItem(n *yaml.Node) {
	before, _, hasDash := strings.Cut(n.Value, " - ")
	if !isPlain(n) || !hasDash {
		return
	}
	if !strings.HasPrefix(m.line(n.Line+1), "- ") {
		return
	}
	if line := m.line(n.Line); strings.HasSuffix(line, before) && !strings.HasSuffix(line, n.Value) {
		m.warn(n, phrase.New("yaml-swallowed-item", "the next line is read as a continuation of this string, not as a list item; check its indentation",
			"下一行会被读成这段文本的一部分，而不是列表项；请检查它的缩进"))
	}
}

// checkCutSecret warns of a secret that one space and one word with a # follow. An ordinary comment has a space after
// its #, several words, or several spaces before it. ${PLACEHOLDER} and ENC(TEXT) are complete without the rest.
func (m *misreadings) checkCutSecret(n, key *yaml.Node) {
	if !isPlain(n) || !word.MatchString(n.LineComment) || !namesSecret(key) || strings.HasSuffix(n.Value, "}") || strings.HasSuffix(n.Value, ")") {
		return
	}
	if n.Value != "" && strings.HasSuffix(m.line(n.Line), n.Value+" "+n.LineComment) {
		m.warn(n, phrase.New("yaml-cut-value", "# after a space begins a comment, so the value ends there. Put the whole value in quotes. "+
			"If the comment is intended, add a space after the # to silence this warning",
			"空格后的 # 表示注释，所以值到此为止；请给整个值加上引号，或在注释的 # 后加一个空格"))
	}
}

// line returns the line with a number from 1, without spaces at its ends, or "".
func (m *misreadings) line(number int) string {
	if m.lines == nil {
		for line := range strings.Lines(m.text) {
			m.lines = append(m.lines, strings.TrimSpace(line))
		}
	}
	if number > len(m.lines) {
		return ""
	}
	return m.lines[number-1]
}

// namesSecret reports whether the value of a key is a secret, and not a switch such as use-token.
func namesSecret(key *yaml.Node) bool {
	if !secretKey.MatchString(key.Value) {
		return false
	}
	name := key.Value[strings.LastIndexByte(key.Value, '.')+1:]
	return !switchKey.MatchString(name)
}

func isEmpty(n *yaml.Node) bool { return isPlain(n) && n.Value == "" }

var (
	// textKey matches the keys whose values are texts, also if they look like numbers. Of these, secretKey
	// matches those whose values may have any characters.
	textKey   = regexp.MustCompile(`(?i)(password|passwd|passphrase|pwd|secret|token|salt|version|phone|mobile|namespace|(user|access|secret|private|api)[-_]?(name|key))$`)
	secretKey = regexp.MustCompile(`(?i)(password|passwd|passphrase|pwd|secret|token|salt|(access|secret|private|api)[-_]?key)$`)
	// switchKey matches the keys that begin with a verb or a similar word, in any of Spring's spellings.
	switchKey = regexp.MustCompile(`^(?i:is|has|no|with|without|auto|use|allow|permit|enable|disable|require|need|force|skip|ignore|check|verify|validate|` +
		`show|hide|mask|log|print|send|include|save|remember|cache|encrypt|decrypt|hash|change|reset|renew|rotate|reuse|generate)[-_A-Z]`)
	// octalKey matches the keys whose values may be meant as octal numbers, and placeKey those that may have the value NO.
	octalKey = regexp.MustCompile(`(?i)mode|perm|mask`)
	placeKey = regexp.MustCompile(`(?i)(country|countries|region|locales?|lang|languages?)([-_]?codes?)?$`)

	octal       = regexp.MustCompile(`^[-+]?0[0-7]+$`)
	sexagesimal = regexp.MustCompile(`^[-+]?([1-9][0-9_]*(:[0-5]?[0-9])+|[0-9][0-9_]*(:[0-5]?[0-9])+\.[0-9_]*)$`)
	longHex     = regexp.MustCompile(`^0x[0-9a-fA-F]{17,}$`)
	colour      = regexp.MustCompile(`^#([0-9a-fA-F]{3}|[0-9a-fA-F]{6})$`)
	word        = regexp.MustCompile(`^#[!-~]+$`)
	wideQuotes  = regexp.MustCompile(`^[“‘][ -~]*[”’]$`)
	wideComma   = regexp.MustCompile(`^[ -~]+(，[ -~]+)+$`)
	brokenPath  = regexp.MustCompile(`^[A-Za-z]:(\\[^\x00-\x1f]*)?[\x00-\x1f]`)
	tightItem   = regexp.MustCompile(`^-[a-z]{2}`)
)

// misreadKey returns why Spring reads a key differently than it is written, or the zero phrase.
func misreadKey(key *yaml.Node) (reason phrase.Phrase) {
	if !isPlain(key) {
		return reason
	}
	read := resolve(key.Value)
	switch {
	case hasSpecialEnd(key.Value):
		return specialSpace()
	case read.tag == "!!bool" && !strings.EqualFold(key.Value, read.text):
		return phrase.New("spring-key-boolean", "Spring reads this key as true or false; put it in quotes",
			"Spring 会把该键读成 true 或 false，请加上引号")
	case isRewrittenNumber(key.Value):
		return rewrittenNumber()
	case tightItem.MatchString(key.Value):
		return phrase.New("yaml-meant-item", "this is read as a key that begins with a dash, and not as an item of a list; put a space after the dash",
			"这里会被读成以短横线开头的键，而不是列表项；请在短横线后加一个空格")
	}
	return reason
}

// misreadValue is like misreadKey for a scalar value.
func misreadValue(n, key *yaml.Node) (reason phrase.Phrase) {
	value := n.Value
	switch {
	case n.Style == yaml.DoubleQuotedStyle && brokenPath.MatchString(value):
		return phrase.New("yaml-path-escape", `between double quotes, \t and \n in a path are read as a tab and a line break; use single quotes`,
			"在双引号中，路径里的 \\t 和 \\n 会被读成 Tab 和换行，请改用单引号")
	case !isPlain(n):
		return reason
	case value == "":
		return misreadNothing(n, key)
	case hasStraySpace(value):
		return specialSpace()
	case wideQuotes.MatchString(value):
		return phrase.New("yaml-wide-quotes", "typographic quotes are read as a part of the value; use ASCII quotes",
			"中文引号会被读成值的一部分，请使用英文引号")
	case strings.EqualFold(value, "no") && placeKey.MatchString(key.Value):
		return phrase.New("spring-value-boolean", "Spring reads this value as false; put it in quotes", "Spring 会把该值读成 false，请加上引号")
	case isRewrittenBoolean(value) && namesSecret(key):
		return phrase.New("spring-rewritten-boolean", "Spring reads this as a boolean, so the application gets the text true or false; put it in quotes",
			"Spring 会把它读成布尔值，应用得到的是文本 true 或 false，请加上引号")
	case !strings.Contains("0123456789+-.", value[:1]):
		return reason
	case sexagesimal.MatchString(value):
		return phrase.New("spring-base-60", "Spring reads digits with colons as a number in base 60, so that 12:30 becomes 750; put the value in quotes",
			"Spring 会把带冒号的数字读成六十进制数，例如 12:30 变成 750，请加上引号")
	case octal.MatchString(value) && !octalKey.MatchString(key.Value):
		return phrase.New("spring-octal",
			"Spring reads digits after a leading 0 as an octal number, so that 0123 becomes 83; put the value in quotes, or leave out the 0",
			"Spring 会把以 0 开头的数字读成八进制数，例如 0123 变成 83，请加上引号或去掉开头的 0")
	case longHex.MatchString(value), isOverflow(value), isRewrittenNumber(value) && textKey.MatchString(key.Value):
		return rewrittenNumber()
	}
	return reason
}

// misreadNothing is misreadValue for an empty value, of which the author may have written more.
func misreadNothing(n, key *yaml.Node) (reason phrase.Phrase) {
	comment := key.LineComment + n.LineComment
	switch {
	case n.Anchor != "":
		return phrase.New("yaml-meant-ampersand", "& begins an anchor, so the value is empty. If the & is part of the value, put the value in quotes",
			"& 表示锚点，所以该值为空；如果它是值的一部分，请加上引号")
	case colour.MatchString(comment), word.MatchString(comment) && secretKey.MatchString(key.Value):
		return phrase.New("yaml-meant-hash", "# begins a comment, so the value is empty. If the # is part of the value, put the value in quotes",
			"# 表示注释，所以该值为空；如果它是值的一部分，请加上引号")
	}
	return reason
}

func rewrittenNumber() phrase.Phrase {
	return phrase.New("spring-rewritten-number", "Spring reads this as a number and reformats it, so that 1.10 becomes 1.1; put it in quotes",
		"Spring 会把它读成数字并改变写法，例如 1.10 变成 1.1，请加上引号")
}

// isOverflow reports whether a text such as the short hash 12e34567 is read as infinity.
func isOverflow(text string) bool {
	if len(text) > maxNumber || !float.MatchString(text) {
		return false
	}
	f, err := strconv.ParseFloat(text, 64)
	return err != nil && math.IsInf(f, 0)
}

// isRewrittenBoolean reports whether a plain scalar is a boolean that Java prints differently, such as yes or TRUE.
func isRewrittenBoolean(text string) bool {
	if len(text) > len("false") {
		return false
	}
	read := resolve(text)
	return read.tag == "!!bool" && read.text != text
}

// isRewrittenNumber reports whether a plain scalar is a number that Java prints differently.
func isRewrittenNumber(text string) bool {
	switch read := resolve(text); read.tag {
	case "!!int":
		return read.text != text
	case "!!float":
		f, err := strconv.ParseFloat(read.text, 64)
		if size := math.Abs(f); err != nil || size != 0 && size < 1e-3 || size >= 1e7 { // Java adds an exponent
			return true
		}
		printed := strconv.FormatFloat(f, 'f', -1, 64)
		if !strings.Contains(printed, ".") {
			printed += ".0"
		}
		return printed != text
	}
	return false
}

// specialSpaces look like a space or like nothing, and are ordinary characters for the parsers. Copies from web
// pages and chats have them, and so does text from a Chinese input method.
const specialSpaces = "\u00a0\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u200b\u202f\u205f\u2060\u3000\ufeff"

func specialSpace() phrase.Phrase {
	return phrase.New("special-space", "a special space, such as U+00A0 or U+3000 from a web page or a chat, is read as text; replace it with an ordinary space",
		"此处有特殊空格（例如从网页或聊天中复制来的 U+00A0、U+3000），它会被当成文本，请换成普通空格")
}

func isSpecialSpace(r rune) bool { return r >= utf8.RuneSelf && strings.ContainsRune(specialSpaces, r) }

// hasSpecialEnd reports whether a text begins or ends with a special space.
func hasSpecialEnd(text string) bool { return strings.TrimFunc(text, isSpecialSpace) != text }

// syntaxSpace matches a special space where YAML needs an ordinary one: in the indentation, after the dash of an item
// or the colon of a key, or before a comment.
var syntaxSpace = regexp.MustCompile(`^[ -]*([\w.-]+:)?[` + specialSpaces + `]|[` + specialSpaces + `]#`)

// hasStraySpace reports whether a plain value has a special space that is not a part of prose.
func hasStraySpace(value string) bool {
	if !strings.ContainsFunc(value, isSpecialSpace) {
		return false
	}
	isProse := strings.ContainsFunc(value, func(r rune) bool { return r >= utf8.RuneSelf && !isSpecialSpace(r) })
	if hasSpecialEnd(value) {
		return !isProse
	}
	return syntaxSpace.MatchString(value)
}

// blameSpecialSpace replaces an error of the parser if a special space in its line or the one before has probably
// caused it.
func blameSpecialSpace(text string, err *Error) *Error {
	for _, number := range []int{err.Line, err.Line - 1} {
		line := lineOf(text, number)
		if at := syntaxSpace.FindStringIndex(line); at != nil && !strings.HasPrefix(strings.TrimLeft(line, " "), "#") {
			offset := at[0] + strings.IndexFunc(line[at[0]:], isSpecialSpace)
			return &Error{Line: number, Column: utf8.RuneCountInString(line[:offset]) + 1, Reason: specialSpace()}
		}
	}
	return err
}
