package catalog

import (
	"bytes"
	"math"
	"strconv"
	"unicode/utf8"
)

// decodeUsualWrite reads the header of a [Write] several times as fast as encoding/json, which would
// take a tenth of the time of a publish on every member. It knows only the members that usual
// publishes and deletions have, in the order of [Encode] and without escapes. For any other line, ok
// is false.
func decodeUsualWrite(line []byte) (w *Write, sizes []int, ok bool) {
	r := &headerReader{line: line}
	w = new(Write)
	var name string
	r.expect('{')
	r.text("op", &name)
	r.object("body", func() {
		r.number("at", &w.At)
		r.object("author", func() { r.author(&w.Author) })
		r.text("message", &w.Message)
		r.object("limits", func() { r.limits(&w.Limits) })
		r.array("changes", func() { w.Changes = append(w.Changes, r.change()) })
	})
	r.array("sizes", func() { sizes = append(sizes, r.count()) })
	r.expect('}')
	return w, sizes, !r.failed && r.at == len(line) && (name == RevisedWrite || name == legacyWrite)
}

// headerReader reads JSON without white space. A method that takes a name reads the next member if
// it has that name, and otherwise nothing.
type headerReader struct {
	line   []byte
	at     int
	failed bool
}

func (r *headerReader) author(a *Author) {
	r.text("user", &a.User)
	r.text("stated", &a.Stated)
	if r.member("from") && a.From.UnmarshalText(r.quoted()) != nil {
		r.failed = true
	}
	r.text("api", &a.API)
	r.text("source", &a.Source)
}

func (r *headerReader) limits(l *Limits) {
	if r.member("configs") {
		l.Configs = r.count()
	}
	r.number("bytes", &l.Bytes)
	if r.member("versions") {
		l.Versions = r.count()
	}
}

func (r *headerReader) change() (c Change) {
	r.expect('{')
	r.text("action", (*string)(&c.Action))
	r.object("key", func() {
		r.text("namespace", &c.Key.Namespace)
		r.text("group", &c.Key.Group)
		r.text("dataId", &c.Key.DataID)
	})
	r.text("dataKey", &c.DataKey)
	r.object("patch", func() {
		c.Patch.Type = r.optional("type")
		c.Patch.App = r.optional("app")
		c.Patch.Description = r.optional("description")
		c.Patch.Tags = r.optional("tags")
		c.Patch.Use = r.optional("use")
		c.Patch.Effect = r.optional("effect")
		c.Patch.Schema = r.optional("schema")
	})
	r.text("ifMd5", &c.IfMD5)
	r.expect('}')
	return c
}

func (r *headerReader) object(name string, members func()) {
	if r.member(name) {
		r.expect('{')
		members()
		r.expect('}')
	}
}

// array reads an array that is not empty.
func (r *headerReader) array(name string, element func()) {
	if !r.member(name) {
		return
	}
	r.expect('[')
	element()
	for r.skip(",") {
		element()
	}
	r.expect(']')
}

func (r *headerReader) text(name string, value *string) {
	if r.member(name) {
		*value = string(r.quoted())
	}
}

func (r *headerReader) optional(name string) *string {
	if !r.member(name) {
		return nil
	}
	return new(string(r.quoted()))
}

func (r *headerReader) number(name string, value *int64) {
	if r.member(name) {
		*value = r.digits()
	}
}

// member reads the name of the next member, and reports whether it is the given one.
func (r *headerReader) member(name string) bool {
	begun := r.at
	if !r.failed && (r.line[r.at-1] == '{' || r.skip(",")) && r.skip(`"`) && r.skip(name) && r.skip(`":`) {
		return true
	}
	r.at = begun
	return false
}

// quoted reads a string without escapes. The result shares memory with the line.
func (r *headerReader) quoted() []byte {
	r.expect('"')
	text, _, _ := bytes.Cut(r.line[r.at:], []byte(`"`))
	r.at += len(text)
	r.expect('"')
	if !utf8.Valid(text) || bytes.ContainsFunc(text, func(c rune) bool { return c < ' ' || c == '\\' }) {
		r.failed = true
	}
	return text
}

// digits reads a number that is not negative.
func (r *headerReader) digits() int64 {
	begun := r.at
	for r.at < len(r.line) && '0' <= r.line[r.at] && r.line[r.at] <= '9' {
		r.at++
	}
	text := r.line[begun:r.at]
	n, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil || len(text) > 1 && text[0] == '0' {
		r.failed = true
	}
	return n
}

// count is like digits, for a number that must fit into an int.
func (r *headerReader) count() int {
	n := r.digits()
	if n > math.MaxInt {
		r.failed = true
	}
	return int(n)
}

// skip reads text if it comes next.
func (r *headerReader) skip(text string) bool {
	found := !r.failed && len(r.line)-r.at >= len(text) && string(r.line[r.at:r.at+len(text)]) == text
	if found {
		r.at += len(text)
	}
	return found
}

func (r *headerReader) expect(c byte) {
	if r.at < len(r.line) && r.line[r.at] == c {
		r.at++
	} else {
		r.failed = true
	}
}
