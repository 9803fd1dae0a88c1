package golden

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// The special values of Step.Volatile; all others are keys.
const (
	volatileBody = "body" // ignores the body and its type
	volatileAll  = "*"    // ignores values, and compares only keys
)

// differences compares an answer with the recorded one.
func (s *Step) differences(got Answer) []string {
	want := s.Expect
	var out []string
	if want.Status != got.Status {
		out = append(out, fmt.Sprintf("status %d, want %d (body %s)", got.Status, want.Status, got.text()))
	}
	var exact comparison
	exact.compareObjects("headers", want.Headers, got.Headers)
	exact.compareObjects("zip", want.ZIP, got.ZIP)
	out = append(out, exact.found...)
	if slices.Contains(s.Volatile, volatileBody) {
		return out
	}
	if want.Type != got.Type {
		out = append(out, fmt.Sprintf("content type %q, want %q", got.Type, want.Type))
	}
	c := comparison{
		added:     setOf(s.added),
		volatile:  setOf(s.Volatile),
		unordered: setOf(append([]string{"hosts"}, s.Unordered...)),
		keysOnly:  slices.Contains(s.Volatile, volatileAll),
	}
	switch {
	case want.JSON.present && !got.JSON.present:
		out = append(out, fmt.Sprintf("body %s, want JSON %s", got.text(), want.text()))
	case want.JSON.present:
		c.compare("", "", s.plain("", want.JSON.value), s.plain("", got.JSON.value))
		out = append(out, c.found...)
	case got.JSON.present, !sameText(want.Body, got.Body) && !c.keysOnly:
		out = append(out, fmt.Sprintf("body %s, want %s", got.text(), want.text()))
	}
	return out
}

// plain returns v without the ignored keys, and without what depends on the database of the
// recorded server: the order of keys in JSON that is sent as text, and the padding of opType.
func (s *Step) plain(key string, v any) any {
	switch v := v.(type) {
	case map[string]any:
		kept := make(map[string]any, len(v))
		for k, one := range v {
			if !slices.Contains(s.Ignore, k) {
				kept[k] = s.plain(k, one)
			}
		}
		return kept
	case []any:
		kept := make([]any, len(v))
		for i, one := range v {
			kept[i] = s.plain("", one)
		}
		return kept
	case string:
		if key == "opType" {
			return strings.TrimSpace(v)
		} else if key != "extInfo" && key != "grayRule" && key != "gray_rule" {
			return v
		}
		if inner, err := decodeJSON([]byte(v)); err == nil {
			return map[string]any{"as JSON": s.plain("", inner)}
		}
	}
	return v
}

// comparison compares two JSON values and collects the differences.
type comparison struct {
	added     map[string]bool
	volatile  map[string]bool
	unordered map[string]bool
	keysOnly  bool
	found     []string
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

func (c *comparison) differ(where, format string, args ...any) {
	c.found = append(c.found, where+": "+fmt.Sprintf(format, args...))
}

// compare compares two values at the path where. key is their key in an object, or empty for the
// top level and for items of arrays.
func (c *comparison) compare(where, key string, want, got any) {
	same := kindOf(want) == kindOf(got)
	switch {
	case c.volatile[key] && same:
	case c.volatile[key]:
		c.differ(where, "a %s, not a %s", kindOf(got), kindOf(want))
	case !same:
		c.differ(where, "got %s, want %s", short(got), short(want))
	default:
		switch want := want.(type) {
		case map[string]any:
			c.compareObjects(where, want, got.(map[string]any))
		case []any:
			c.compareArrays(where, key, want, got.([]any))
		default:
			if !c.keysOnly && !equalScalars(want, got) {
				c.differ(where, "got %s, want %s", short(got), short(want))
			}
		}
	}
}

func (c *comparison) compareObjects(where string, want, got map[string]any) {
	for _, k := range slices.Sorted(maps.Keys(want)) {
		if _, ok := got[k]; !ok {
			c.differ(where, "missing key %q", k)
		}
	}
	for _, k := range slices.Sorted(maps.Keys(got)) {
		if _, ok := want[k]; !ok {
			if !c.added[k] {
				c.differ(where, "extra key %q", k)
			}
			continue
		}
		c.compare(where+"."+k, k, want[k], got[k])
	}
}

func (c *comparison) compareArrays(where, key string, want, got []any) {
	switch {
	case c.keysOnly:
		if len(want) > 0 && len(got) > 0 {
			c.compare(where+"[0]", "", want[0], got[0])
		}
		return
	case len(want) != len(got):
		c.differ(where, "%d items, want %d: got %s want %s", len(got), len(want), short(got), short(want))
		return
	case c.unordered[key]:
		want, got = c.sorted(want), c.sorted(got)
	}
	for i := range want {
		c.compare(fmt.Sprintf("%s[%d]", where, i), "", want[i], got[i])
	}
}

// sorted sorts the items of an array by their text, ignoring volatile values.
func (c *comparison) sorted(items []any) []any {
	type item struct {
		text  string
		value any
	}
	withAdded := comparison{volatile: c.volatile} // added keys only break ties, because one side may lack them
	list := make([]item, len(items))
	for i, value := range items {
		list[i] = item{text(c.scrub(value)) + text(withAdded.scrub(value)), value}
	}
	slices.SortStableFunc(list, func(a, b item) int {
		switch {
		case a.text < b.text:
			return -1
		case a.text > b.text:
			return 1
		}
		return 0
	})
	ordered := make([]any, len(list))
	for i, one := range list {
		ordered[i] = one.value
	}
	return ordered
}

// scrub returns v without volatile and added members, and with the same text for equal numbers.
func (c *comparison) scrub(v any) any {
	switch v := v.(type) {
	case map[string]any:
		kept := make(map[string]any, len(v))
		for k, one := range v {
			if !c.volatile[k] && !c.added[k] {
				kept[k] = c.scrub(one)
			}
		}
		return kept
	case []any:
		kept := make([]any, len(v))
		for i, one := range v {
			kept[i] = c.scrub(one)
		}
		return kept
	case json.Number:
		if _, err := v.Int64(); err == nil {
			return v
		}
		if f, err := v.Float64(); err == nil {
			return json.Number(strconv.FormatFloat(f, 'f', -1, 64))
		}
		return v
	default:
		return v
	}
}

func kindOf(v any) string {
	switch v.(type) {
	case nil:
		return "null"
	case bool:
		return "bool"
	case json.Number:
		return "number"
	case string:
		return "string"
	case []any:
		return "array"
	default:
		return "object"
	}
}

// equalScalars compares two values of the same kind. Numbers are compared as integers if both are
// integers, and as floating-point numbers otherwise.
func equalScalars(a, b any) bool {
	x, ok := a.(json.Number)
	if !ok {
		want, isText := a.(string)
		got, _ := b.(string)
		return a == b || isText && sameText(want, got)
	}
	y, _ := b.(json.Number)
	i, errI := x.Int64()
	j, errJ := y.Int64()
	if errI == nil && errJ == nil {
		return i == j
	}
	f, errF := x.Float64()
	g, errG := y.Float64()
	return errF == nil && errG == nil && f == g
}

// javaText matches error messages about parameters that Nacos copies from its Java libraries. Its
// groups are the name of a missing parameter.
var javaText = regexp.MustCompile(`[Rr]equired (?:request )?parameter (?:'|&#39;)(\w+)|Parameter '(\w+)' is missing|` +
	`For input string: |Failed to convert value |Validation failed for argument |BeanPropertyBindingResult: |Nacos deserialize `)

// paramText matches Rollcall's error messages about parameters. Its groups are "caused: " and the
// name of the parameter.
var paramText = regexp.MustCompile(`^(caused: )?Param '([^']+)' is (?:required|illegal, .+)\.(?:;|\n)?$`)

// sameText reports whether two texts are equal, or want is an error message of a Java library and
// got is Rollcall's message about the same parameter. Both or neither must begin with "caused: ".
func sameText(want, got string) bool {
	if want == got || want == wordsOf2x.ReplaceAllString(got, "") {
		return true
	}
	java := javaText.FindStringSubmatch(want)
	own := paramText.FindStringSubmatch(got)
	if java == nil || own == nil || strings.HasPrefix(want, "caused: ") != (own[1] != "") {
		return false
	}
	missing := java[1] + java[2]
	return missing == "" || missing == own[2]
}

// wordsOf2x matches what Rollcall adds to the text of 1.4.8 for a missing service.
var wordsOf2x = regexp.MustCompile(` \(service not found, namespace: [^)]*\)`)

// text returns v as one line of JSON with sorted keys.
func text(v any) string {
	data, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(data)
}

// maxShown limits the length of a value in a message, in characters.
const maxShown = 300

func short(v any) string {
	s := text(v)
	if utf8.RuneCountInString(s) <= maxShown {
		return s
	}
	return string([]rune(s)[:maxShown]) + "…"
}

// text returns the body of an answer for messages.
func (a *Answer) text() string {
	if a.JSON.present {
		return short(a.JSON.value)
	}
	return short(a.Body)
}
