package syntax

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Parsing a result again cannot show what Spring makes of profiles, of #--- beside a comment, and of placeholders.
// So deletions have rules of their own for these.

// Delete returns the file without a key, which may be a list. name must be spelled as in the file.
//
// Parents without another key go too, because Spring cannot bind a bare "cache:" to a map or a bean. So do the comments
// inside those lines and right above them, except for a comment that begins the file, which may be a licence.
//
// After the last edit, call [File.CheckUnused].
func (f *File) Delete(name string) (*File, error) {
	v, entries, err := f.find(name)
	switch {
	case InList(name):
		err = phrase.New("key-delete-item", "the key %{key}.300q is part of a list, which can be deleted only as a whole",
			"键“{key}”是列表的一部分，列表只能整个删除", name)
	case err != nil:
	case v.Name != name:
		err = errSpelling(v.Key, name)
	case entries[0].limitsDocument():
		err = v.refuse(phrase.New("key-limits-document", "limits its document to a profile or platform; without it, all would get that document",
			"把所在文档限定给了某个 profile 或平台，删除后该文档会对所有环境生效"))
	case len(entries) == len(f.entries):
		err = v.refuse(phrase.New("key-is-last", "is the last one of the configuration", "是配置中的最后一个键"))
	default:
		err = f.checkLineEnds(name)
	}
	if err != nil {
		return nil, err
	}
	cut := f.cutProperties
	if f.isYAML() {
		cut = f.cutYAML
	}
	s, err := cut(v.Key, entries)
	if err != nil {
		return nil, err
	}
	return f.apply(s, edit{Key: v.Key})
}

// cutYAML returns the splice that removes a key, or its outermost parent that has no other key.
func (f *File) cutYAML(key Key, entries []entry) (splice, error) {
	place := entries[0].keyPlace()
	switch list := entries[0].yaml.list; {
	case entries[0].name != key.Name && (list == nil || list.name != key.Name):
		return splice{}, errSeparateItems(key)
	case place.inFlow:
		return splice{}, key.refuse(phrase.New("key-in-braces", "is written between braces", "写在花括号中"))
	}
	top := place.key
	for _, b := range slices.Backward(f.branches) { // children come before their parents
		if len(b.node.Content) == 2 && b.node.Content[0] == top {
			top = b.key
		}
	}
	if top == nil {
		return splice{}, key.refuse(phrase.New("key-is-last-of-document", "is the last one of its document", "是所在文档的最后一个键"))
	}
	return splice{start: cmp.Or(f.startOfPair(top), f.lineStart(top.Line)), end: f.endOfPair(top)}, nil
}

// cutProperties returns the splice that removes the lines of a key. Other properties may stand between the items of a list.
func (f *File) cutProperties(key Key, _ []entry) (splice, error) {
	id := KeyID(key.Name)
	var kept strings.Builder
	end, previousEnd := 0, 0 // of the last cut, and of the property before e
	for i := range f.entries {
		e := &f.entries[i]
		_, next := cutLine(f.text, e.property.end)
		if e.belongsTo(id) {
			if f.isNextToMarker(i) {
				return splice{}, key.refuse(phrase.New("key-next-to-marker", "is next to #---, which Spring ignores beside a comment",
					"紧邻 #---，而 Spring 会忽略与注释相邻的 #---"))
			}
			kept.WriteString(f.text[end:cmp.Or(f.startOfComment(previousEnd, e.property.start), e.property.start)])
			end = next
		}
		previousEnd = next
	}
	return splice{0, end, kept.String()}, nil
}

// isNextToMarker reports whether only comments and empty lines separate the property with an index from a #---.
func (f *File) isNextToMarker(i int) bool {
	before, after := 0, f.documents-1
	if i > 0 {
		before = f.entries[i-1].document
	}
	if i+1 < len(f.entries) {
		after = f.entries[i+1].document
	}
	return before != after
}

// startOfComment returns the offset of the comment lines that end at to and begin no earlier than from. It returns to if there are none.
func (f *File) startOfComment(from, to int) int {
	start, offset := from, from
	for line := range strings.Lines(f.text[from:to]) {
		offset += len(line)
		text := strings.TrimLeft(line, propertySpace)
		if !strings.HasPrefix(text, "#") && !strings.HasPrefix(text, "!") {
			start = offset
		}
	}
	return start
}
