package syntax

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// An edit splices the text, because the YAML library cannot write a file back as it was. [File.apply] then parses
// the result and compares all keys, so the code that finds the place does not have to understand every construct.

// ErrPresent is matched by the error for a copy of a key that the target has with another single value.
var ErrPresent = errors.New("exists with another value")

// ErrBelowList is matched by the error of [File.CheckNotBelowList] if the file could have the key all the same.
var ErrBelowList = errors.New("Spring would ignore it or fail to start") //nolint:staticcheck // a name

// maxNewName limits the name of an added key, in bytes. YAML reads no key of more than 1024 characters.
const maxNewName = 1000

// maxExpansion limits the bytes that aliases and indentation may add to a new key, beyond twice the size of its origin.
// Without it, a small file could make an edit allocate gigabytes.
const maxExpansion = 1 << 20

// splice replaces the bytes from start to end.
type splice struct {
	start, end int
	text       string
}

// edit is what a splice is meant to do.
type edit struct {
	Key
	want []entry // the entries of the key afterwards; nil for a deletion
	// filled is the empty key, such as "cache:", that becomes the parent of a new key.
	filled *branch
}

// Set returns the file with another value for an existing key, or for an existing value in a list. It changes only
// the bytes of the value, and returns f itself if the key has that value. name must be spelled as in the file.
func (f *File) Set(name, value string) (*File, error) {
	v, entries, err := f.find(name)
	if err != nil {
		return nil, err
	}
	e := &entries[0]
	switch {
	case v.Name != name:
		return nil, errSpelling(v.Key, name)
	case v.List || strings.HasSuffix(name, "[]"):
		return nil, errList(v.Key)
	case e.value == value && !e.rewritten:
		return f, nil
	}
	if err := cmp.Or(f.checkLineEnds(name), checkSealedStay(name, e.value, value)); err != nil {
		return nil, err
	}
	replace := f.replaceProperty
	if f.isYAML() {
		replace = f.replaceYAML
	}
	s, err := replace(e, value)
	if err != nil {
		return nil, err
	}
	return f.apply(s, edit{Key: v.Key, want: []entry{{name: name, value: value}}})
}

// CheckNotBelowList returns an error for an absent key that continues the name of a list without an index, such as
// routes.1.uri or routes[-1].uri. [File.Add] and [File.Copy] accept such a key in properties, because other programs may read it.
func (f *File) CheckNotBelowList(name string) error {
	if InList(name) || len(f.Search(name)) > 0 {
		return nil
	}
	id := KeyID(name)
	for i := range f.entries {
		e := &f.entries[i]
		var why error
		// Without an item 0, names such as codes[404] are those of a map.
		switch list, _, isItem := strings.Cut(e.id, "[0]"); {
		case isItem && isBelow(id, list):
			if f.hasNamedItem(list) {
				return nil
			}
			why = e.key().refuse(phrase.New("key-names-items", "is a list, whose values have names like %{name}.300q", "是列表，其中的值应写成“{name}”的形式", e.name))
		case (e.yaml.list != nil || strings.HasSuffix(e.id, "[]")) && isBelow(id, strings.TrimSuffix(e.id, "[]")):
			why = errList(e.key())
		default:
			continue
		}
		if f.isYAML() {
			return phrase.Errorf("key-below-list", "there can be no key %{key}.300q, because %{cause}w", "不能有键“{key}”，因为{cause}", name, why)
		}
		return phrase.Errorf("key-below-property-list", "there is no key %{key}.300q, and %w, because %{cause}w",
			"没有键“{key}”，即使添加，Spring 也会忽略它或无法启动，因为{cause}", name, ErrBelowList, why)
	}
	return nil
}

// hasNamedItem reports whether a key continues the path parent without an index, as level[warn] does. That shows a map.
func (f *File) hasNamedItem(parent string) bool {
	return slices.ContainsFunc(f.entries, func(e entry) bool {
		if !isBelow(e.id, parent) {
			return false
		}
		at := listIndex.FindStringIndex(e.id[len(parent):])
		return at == nil || at[0] > 0
	})
}

func errSpelling(key Key, name string) error {
	return key.refuse(phrase.New("key-spelling", "is spelled differently from %{name}.300q; use the spelling of the file", "与“{name}”写法不同，请使用文件中的写法", name))
}

func errList(key Key) error { return key.refuse(phrase.New("key-is-list", "is a list", "是列表")) }

func errMultiLine(key Key) error {
	return key.refuse(phrase.New("key-multi-line", "has a multi-line value", "的值有多行"))
}

func errExpansion(key Key) error {
	return key.refuse(phrase.New("key-expands", "would become too large through aliases or indentation", "经别名展开或缩进后会过大"))
}

func inSource(err error) error {
	return phrase.Errorf("key-in-source", "in the source, %{cause}w", "在来源中，{cause}", err)
}

// validName matches the names that [File.Add] accepts. It is compiled on use, because its tables are large and rarely needed.
const validName = `^(\[[^\]\pC]+\]|[^.\[\]\pC\pZ]+)(\.?\[[^\]\pC]+\]|\.[^.\[\]\pC\pZ]+)*$`

// Add is like [File.Set], but adds lines for a key that is absent.
func (f *File) Add(name, value string) (*File, error) {
	if changed, err := f.Set(name, value); !errors.Is(err, ErrAbsent) {
		return changed, err
	}
	if !regexp.MustCompile(validName).MatchString(name) || !utf8.ValidString(name) {
		return nil, phrase.New("key-invalid", "%{key}.300q is not a valid key; write a dotted path without spaces, such as pool.size",
			"“{key}”不是有效的键，请使用不含空格、以点分隔的路径，例如 pool.size", name)
	}
	if err := checkSealedStay(name, "", value); err != nil {
		return nil, err
	}
	return f.insert(name, f.spell(value), []entry{{name: name, value: value}})
}

// Copy returns the file with a key of another file added, which may be a list. It keeps the spelling of the value,
// except that properties write non-ASCII characters as f does. It returns f itself if f has the key with the same
// value and the same [StrictID].
func (f *File) Copy(from *File, name string) (*File, error) {
	if InList(name) {
		return nil, errNewItem(name)
	}
	v, want, err := from.find(name)
	if err == nil {
		err = from.checkAddable(v.Name)
	}
	if err != nil {
		return nil, inSource(err)
	}
	if err := f.checkAddable(v.Name); err != nil {
		return nil, err
	}
	switch present, entries, err := f.find(name); {
	case errors.Is(err, ErrAbsent):
		return f.insertCopy(from, v, want)
	case err != nil:
		return nil, err
	case StrictID(present.Name) != StrictID(v.Name):
		return nil, present.refuse(phrase.New("key-spelling-of-source", "is spelled differently from %{name}.300q in the source", "与来源中的“{name}”写法不同", v.Name))
	case sameValues(entries, want):
		return f, nil
	case present.List || v.List:
		return nil, present.refuse(phrase.New("key-list-exists", "exists with another value, and a copy does not change lists", "已存在且值不同，复制不会修改列表"))
	default:
		return nil, present.refuse(phrase.Errorf("key-exists", "%w", "已存在，且值不同", ErrPresent))
	}
}

// insertCopy adds an absent key, which has the value v and the entries want in from.
func (f *File) insertCopy(from *File, v Value, want []entry) (*File, error) {
	if err := f.checkSealedCopy(from, v.Key, want); err != nil {
		return nil, err
	}
	switch {
	case f.typ != from.typ && (v.List || v.Rewritten):
		return nil, inSource(v.refuse(phrase.New("key-other-format", "has a value that cannot be copied to another format", "的值无法复制到另一种格式")))
	case f.typ != from.typ && from.isYAML() && want[0].yaml.renamed:
		return nil, inSource(errRenamed(v.Key))
	case f.typ != from.typ:
		return f.insert(f.respell(v.Name, levels{}), f.spell(v.Text), want)
	case !f.isYAML():
		return f.insertProperties(v.Name, f.copiedLines(from, want), want)
	}
	spelled, err := from.spellingOf(v, want)
	if err != nil {
		return nil, inSource(err)
	}
	if len(spelled) > 2*len(from.text)+maxExpansion {
		return nil, inSource(errExpansion(v.Key))
	}
	nesting := from.levelsOf(v.Name, want[0].keyPlace().key)
	return f.insertYAML(f.respell(v.Name, nesting), spelled, want, nesting)
}

// spell returns how the format of f writes a new value.
func (f *File) spell(value string) string {
	if f.isYAML() {
		return spellYAML(value, 0, false)
	}
	return escapeProperty(value, "", f.hasPlainUnicode())
}

// insert adds an absent key, whose value is spelled in the format of f.
func (f *File) insert(name, spelled string, want []entry) (*File, error) {
	if err := f.checkAddable(name); err != nil {
		return nil, err
	}
	if f.isYAML() {
		return f.insertYAML(name, spelled, want, levels{})
	}
	return f.insertProperties(name, []string{f.propertyLine(name, spelled, f.hasPlainUnicode())}, want)
}

// checkAddable returns an error if a key can neither be added to f nor be copied from it.
func (f *File) checkAddable(name string) error {
	if len(name) > maxNewName || strings.Count(name, ".")+strings.Count(name, "[") >= springDepth {
		return phrase.New("key-too-long", "the key %{key}.300q is too long to add; the limits are %{bytes}d bytes and %{levels}d levels",
			"键“{key}”太长，无法添加，最多 {bytes} 字节、{levels} 层", name, maxNewName, springDepth)
	}
	if InList(name) {
		return errNewItem(name)
	}
	if line := f.ProfileLine(); line != 0 {
		return phrase.New("key-document-unclear", "it is unclear which document the key %{key}.300q belongs in, because line %{line}d limits a document to a profile",
			"第 {line} 行把一个文档限定给了某个 profile，因此无法确定键“{key}”属于哪个文档", name, line)
	}
	return f.checkLineEnds(name)
}

func errNewItem(name string) error {
	return phrase.New("key-new-item", "the key %{key}.300q is part of a list, and cannot be added by itself", "键“{key}”是列表的一部分，不能单独添加", name)
}

// checkLineEnds refuses the line ends on which editors and parsers disagree. name is for the message.
func (f *File) checkLineEnds(name string) error {
	odd := "\r"
	if f.isYAML() {
		odd += "\u0085\u2028\u2029"
	}
	number := 0
	for line := range strings.Lines(f.text) {
		number++
		if strings.ContainsAny(strings.TrimSuffix(line, "\r\n"), odd) {
			return phrase.New("key-line-break", "the key %{key}.300q cannot be edited, because line %{line}d has a line break other than LF or CRLF",
				"第 {line} 行的换行符既不是 LF 也不是 CRLF，因此无法修改键“{key}”", name, number)
		}
	}
	return nil
}

// lineStart returns the offset of the line with a number from 1, or the length of the text.
func (f *File) lineStart(number int) (offset int) {
	for ; number > 1 && offset < len(f.text); number-- {
		_, offset = cutLine(f.text, offset)
	}
	return offset
}

// newLines returns the splice that inserts lines at the start of a line or at the end of the text.
// They get the line ending of the line before them.
func (f *File) newLines(offset int, lines []string) splice {
	nearest := max(strings.LastIndexByte(f.text[:offset], '\n'), strings.IndexByte(f.text, '\n'))
	ending := "\n"
	if nearest > 0 && f.text[nearest-1] == '\r' {
		ending = "\r\n"
	}
	text := strings.Join(lines, ending) + ending
	if offset > 0 && f.text[offset-1] != '\n' {
		text = ending + text
	}
	return splice{offset, offset, text}
}

// apply returns the file after a splice, if the key of e then has the wanted value, and every other key its former one.
func (f *File) apply(s splice, e edit) (*File, error) {
	after, err := readFile(f.typ, f.mark+f.text[:s.start]+s.text+f.text[s.end:])
	if err != nil {
		return nil, e.refuse(phrase.New("key-result-unreadable", "cannot be changed, because the result would be unreadable (%{cause}s)",
			"无法修改，因为修改后的内容将无法读取（{cause}）", phrase.Of(err)))
	}
	id := KeyID(e.Name)
	others := func(entries []entry) []entry {
		return slices.DeleteFunc(slices.Clone(entries), func(x entry) bool {
			return x.belongsTo(id) || e.filled != nil && x.name == e.filled.name && x.line == e.filled.line
		})
	}
	if other := firstChange(others(f.entries), others(after.entries)); other != nil {
		return nil, e.refuse(phrase.New("key-shared", "cannot be changed without also changing the key %{other}.300q, for example through an anchor",
			"无法单独修改，键“{other}”也会随之改变，例如通过锚点", other.name))
	}
	switch _, got, err := after.find(e.Name); {
	case e.want == nil && !errors.Is(err, ErrAbsent):
		return nil, e.refuse(phrase.New("key-stays", "would still exist, for example through <<", "删除后仍然存在，例如通过 <<"))
	case e.want != nil && (err != nil || !sameValues(got, e.want)):
		return nil, e.refuse(phrase.New("key-not-read-back", "would not be read back with the new value", "写入后无法读回新值"))
	}
	if after.hasBadTab() && !f.hasBadTab() {
		return nil, e.refuse(phrase.New("key-before-tab", "is followed by a tab, which Spring cannot read after quotes", "后面有制表符，而 Spring 无法读取引号后的制表符"))
	}
	return after, nil
}

// firstChange returns the first entry that differs between two lists, or nil.
func firstChange(a, b []entry) *entry {
	if len(a) < len(b) {
		a, b = b, a
	}
	for i := range a {
		if i == len(b) || a[i].name != b[i].name || a[i].value != b[i].value || a[i].rewritten != b[i].rewritten {
			return &a[i]
		}
	}
	return nil
}
