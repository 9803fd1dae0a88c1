package syntax

import (
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

const (
	// maxExpanded limits the values of a YAML document after its aliases are replaced. The check
	// does not replace them, but applications do.
	maxExpanded = 5_000_000
	// springDepth is the deepest nesting that SnakeYAML reads by default.
	springDepth = 50
)

// yamlWalk finds what the parser accepts and applications refuse or misread.
type yamlWalk struct {
	sizes   map[*yaml.Node]int // of the finished nodes with an anchor
	warning *Error             // the first one
}

func errorIn(at *yaml.Node, reason phrase.Phrase) *Error {
	return &Error{Line: at.Line, Column: at.Column, Reason: reason}
}

func (w *yamlWalk) warn(at *yaml.Node, reason phrase.Phrase) {
	if w.warning == nil {
		w.warning = warningAt(at.Line, at.Column, reason)
	}
}

// size checks n and returns the number of values in it, with aliases replaced. inList is set
// if a list contains n, at any depth.
func (w *yamlWalk) size(n *yaml.Node, depth int, inList bool) (int, *Error) {
	switch {
	case depth > MaxDepth:
		return 0, errorIn(n, phrase.New("nested-too-deeply", "values are nested more than %d deep", "嵌套层数过多", MaxDepth))
	case n.Kind == yaml.AliasNode && w.sizes[n.Alias] == 0:
		return 0, errorIn(n, phrase.New("yaml-alias-cycle", "an alias refers to a value that contains it", "别名引用了包含它自身的值"))
	case n.Kind == yaml.AliasNode:
		return w.sizes[n.Alias], nil
	case depth > springDepth+1: // the document has depth 0
		w.warn(n, phrase.New("spring-depth", "Spring cannot read values that are nested more than %{limit}d deep",
			"Spring 无法读取嵌套超过 {limit} 层的值", springDepth))
	}
	w.checkNode(n)
	if n.Kind == yaml.MappingNode {
		if err := w.checkKeys(n, inList); err != nil {
			return 0, err
		}
	}
	total := 1
	for i, child := range n.Content {
		if isKey := n.Kind == yaml.MappingNode && i%2 == 0; !isKey && child.Tag == "!!merge" {
			w.warn(child, phrase.New("spring-merge-value", "Spring cannot read << as a value; put it in quotes", "Spring 无法把 << 读成值，请加上引号"))
		}
		size, err := w.size(child, depth+1, inList || n.Kind == yaml.SequenceNode)
		if err != nil {
			return 0, err
		}
		total += size
		if total > maxExpanded {
			return 0, errorIn(child, phrase.New("yaml-aliases-too-large", "aliases expand to more than %{limit}d values",
				"别名展开后超过 {limit} 个值", maxExpanded))
		}
	}
	if n.Anchor != "" {
		w.sizes[n] = total
	}
	return total, nil
}

// checkNode warns of a tag or a beginning of a value that Spring cannot read.
func (w *yamlWalk) checkNode(n *yaml.Node) {
	switch {
	case n.Kind == yaml.DocumentNode && len(n.Content) == 1:
		w.checkMeantKey(n.Content[0])
	case isPlain(n) && strings.HasPrefix(n.Value, atSign):
		w.warn(n, phrase.New("spring-at-sign",
			"Spring cannot read a value that begins with @. Maven does not replace @placeholders@ in configurations from the server. Put the value in quotes",
			"Spring 无法读取以 @ 开头的值，Maven 也不会替换服务端下发的内容，请加上引号"))
	case isPlain(n) && strings.HasPrefix(strings.TrimLeft(n.Value, "+-"), "._") && strings.Trim(n.Value, "+-._") == "":
		w.warn(n, phrase.New("spring-number", "Spring treats this value as a number and cannot parse it; put it in quotes",
			"Spring 会把该值当成数字而无法读取，请加上引号"))
	case n.Style&yaml.TaggedStyle == 0 || tagFits(n):
	case n.Kind == yaml.ScalarNode && !strings.HasPrefix(n.Tag, "!!"):
		w.warn(n, phrase.New("spring-unknown-tag", "! begins a tag, which Spring does not know. If the ! is part of the value, put the value in quotes",
			"! 表示标签，Spring 无法识别；如果它是值的一部分，请加上引号"))
	default:
		w.warn(n, phrase.New("spring-tag", "Spring cannot read a value with this tag. The tag may be valid for another program, such as ShardingSphere",
			"Spring 无法读取带此标签的值；ShardingSphere 等程序有自己的标签"))
	}
}

func isPlain(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Style == 0 }

// tagFits reports whether the explicit tag of n is a standard one for its value.
func tagFits(n *yaml.Node) bool {
	switch n.Tag {
	case "!!str", "!!bool", "!!binary", "!!timestamp", "!!merge":
		return n.Kind == yaml.ScalarNode
	case "!!null":
		return true
	case "!!int":
		return n.Kind == yaml.ScalarNode && resolve(n.Value).tag == n.Tag
	case "!!float":
		tag := resolve(n.Value).tag
		return n.Kind == yaml.ScalarNode && (tag == "!!float" || tag == "!!int")
	case "!!seq", "!!omap", "!!pairs":
		return n.Kind == yaml.SequenceNode
	case "!!map", "!!set":
		return n.Kind == yaml.MappingNode
	}
	return false
}

var (
	// meantKey matches a text that begins like a key without ": " after it.
	meantKey = regexp.MustCompile(`^[\pL_][\pL\pN_.-]*[:：=]`)
	// address matches texts that begin like that and are values.
	address = regexp.MustCompile(`^(\w+://|jdbc:|r2dbc:|classpath:|file:|optional:|nacos:|urn:|arn:)`)
)

// checkMeantKey warns of a text at the beginning of a line that looks like a key with its value.
func (w *yamlWalk) checkMeantKey(n *yaml.Node) {
	if isPlain(n) && meantKey.MatchString(n.Value) && !address.MatchString(n.Value) {
		w.warn(n, phrase.New("yaml-meant-key", `this is read as a single string, not as a key and a value; put an ASCII colon and a space after the key`,
			"这一行会被读成一段文本，而不是键和值；键后面需要英文冒号和一个空格"))
	}
}

// checkKeys checks the keys of a mapping.
func (w *yamlWalk) checkKeys(mapping *yaml.Node, inList bool) *Error {
	written := map[scalar]int{} // the lines of the keys, as they are written
	read := map[scalar]int{}    // and as Spring reads them
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		key, value := mapping.Content[i], mapping.Content[i+1]
		if mapping.Style&yaml.FlowStyle == 0 && value.Line > key.Line {
			w.checkMeantKey(value)
		}
		if mapping.Style&yaml.FlowStyle != 0 && isPlain(value) && strings.HasSuffix(value.Value, ":") {
			w.warn(value, phrase.New("spring-colon", "Spring cannot read a value that ends with a colon here; put it in quotes",
				"Spring 无法读取此处以冒号结尾的值，请加上引号"))
		}
		if key.Tag == "!!merge" {
			w.checkMerge(value)
			continue
		}
		asRead := scalar{followAlias(key).Tag, followAlias(key).Value}
		if isPlain(followAlias(key)) {
			asRead = resolve(asRead.text)
		}
		if asRead.tag == "!!null" || inList && asRead.tag != "!!str" {
			w.warn(key, phrase.New("spring-key-not-text", "Spring cannot read this key, because it is not a string; put it in quotes",
				"该键不是文本，Spring 无法读取，请加上引号"))
		}
		if key.Kind != yaml.ScalarNode {
			continue
		}
		asWritten := scalar{asRead.tag, key.Value}
		if first := written[asWritten]; first != 0 {
			return errorIn(key, phrase.New("yaml-duplicate", "duplicate key; it is also in line %{line}d", "键与第 {line} 行重复", first))
		}
		written[asWritten] = key.Line
		if first := read[asRead]; first != 0 {
			w.warn(key, phrase.New("spring-duplicate", "Spring treats this key as a duplicate of the key in line %{line}d; put both keys in quotes",
				"Spring 会认为该键与第 {line} 行的键相同，请给两者加上引号", first))
		}
		read[asRead] = key.Line
	}
	return nil
}

// checkMerge warns unless the value of the key << is a mapping or a list of mappings.
func (w *yamlWalk) checkMerge(value *yaml.Node) {
	merged := []*yaml.Node{value}
	if list := followAlias(value); list.Kind == yaml.SequenceNode {
		merged = list.Content[:min(len(list.Content), MaxDepth)] // many aliases may refer to one long list
	}
	for _, n := range merged {
		if followAlias(n).Kind != yaml.MappingNode {
			w.warn(value, phrase.New("spring-merge", "Spring cannot read this: << needs a mapping or a list of mappings",
				"<< 的值必须是映射或映射的列表"))
			return
		}
	}
}

func followAlias(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// scalar is a value with its type.
type scalar struct{ tag, text string }

// maxNumber is the length up to which keys are compared as numbers.
const maxNumber = 64

var (
	integer = regexp.MustCompile(`^[-+]?(0b[01_]+|0x[0-9a-fA-F_]+|0|0_*[0-7][0-7_]*|[1-9][0-9_]*)$`)
	float   = regexp.MustCompile(`^[-+]?([0-9][0-9_]*\.[0-9_]*([eE][-+]?[0-9]+)?|[0-9][0-9_]*[eE][-+]?[0-9]+|\.[0-9_]+([eE][-+]?[0-9]+)?|\.(inf|Inf|INF|nan|NaN|NAN))$`)
)

// resolve returns the value of a plain scalar in YAML 1.1.
func resolve(text string) scalar {
	switch text {
	case "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON":
		return scalar{"!!bool", "true"}
	case "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF":
		return scalar{"!!bool", "false"}
	case "", "~", "null", "Null", "NULL":
		return scalar{"!!null", ""}
	}
	if len(text) > maxNumber || !strings.Contains("0123456789+-.", text[:1]) {
		return scalar{"!!str", text}
	}
	digits := strings.ReplaceAll(text, "_", "")
	if n, ok := new(big.Int).SetString(digits, 0); ok && integer.MatchString(text) {
		return scalar{"!!int", n.String()}
	}
	if !float.MatchString(text) {
		return scalar{"!!str", text}
	}
	if f, err := strconv.ParseFloat(digits, 64); err == nil {
		return scalar{"!!float", strconv.FormatFloat(f, 'g', -1, 64)}
	}
	return scalar{"!!float", strings.ToLower(digits)}
}
