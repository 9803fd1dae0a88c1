package catalog

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// usualHeader is a length that the header of a usual write rarely exceeds.
const usualHeader = 320

// encodeUsualWrite is [Encode] without reflection, for the publishes and deletions of Nacos clients.
// It returns the same bytes. For any other write, ok is false.
func encodeUsualWrite(name string, w *Write) (data []byte, ok bool) {
	if !w.isUsual() {
		return nil, false
	}
	change := &w.Changes[0]
	h := &headerWriter{line: make([]byte, 0, usualHeader+len(change.Content))}
	h.raw("{")
	h.text("op", name)
	h.open("body", '{')
	h.member("at")
	h.digits(w.At)
	h.author(&w.Author)
	h.textIfSet("message", w.Message)
	if w.Limits != (Limits{}) {
		h.open("limits", '{')
		h.numberIfSet("configs", int64(w.Limits.Configs))
		h.numberIfSet("bytes", w.Limits.Bytes)
		h.numberIfSet("versions", int64(w.Limits.Versions))
		h.raw("}")
	}
	h.open("changes", '[')
	h.change(change)
	h.raw("]}")
	h.open("sizes", '[')
	h.digits(int64(len(change.Content)))
	h.raw("]}\n")
	if h.failed {
		return nil, false
	}
	return append(h.line, change.Content...), true
}

// isUsual reports whether a write has one change, and only fields that [encodeUsualWrite] knows.
func (w *Write) isUsual() bool {
	if len(w.Changes) != 1 || w.Adopt || w.Author.StatedFrom.IsValid() || w.Author.Imported != 0 || w.Author.From.Zone() != "" {
		return false
	}
	c := &w.Changes[0]
	conditional := c.IfVersion != nil || c.KeepExisting || c.Overwrite != 0
	imported := c.Original != nil || len(c.Past) > 0
	return !conditional && !imported && c.Warning == "" && c.WarningCode == "" && c.Gray == nil && c.GrayName == "" && c.ToVersion == 0
}

// headerWriter appends JSON without white space. It fails at a text that needs escapes.
type headerWriter struct {
	line   []byte
	failed bool
}

func (h *headerWriter) author(a *Author) {
	if *a == (Author{}) {
		return
	}
	h.open("author", '{')
	h.textIfSet("user", a.User)
	h.textIfSet("stated", a.Stated)
	if a.From.IsValid() {
		h.open("from", '"')
		h.line = a.From.AppendTo(h.line)
		h.raw(`"`)
	}
	h.textIfSet("api", a.API)
	h.textIfSet("source", a.Source)
	h.raw("}")
}

func (h *headerWriter) change(c *Change) {
	h.raw("{")
	h.textIfSet("action", string(c.Action))
	h.open("key", '{')
	h.text("namespace", c.Key.Namespace)
	h.text("group", c.Key.Group)
	h.text("dataId", c.Key.DataID)
	h.raw("}")
	h.textIfSet("dataKey", c.DataKey)
	if p := c.Patch; p != (Patch{}) {
		h.open("patch", '{')
		h.optional("type", p.Type)
		h.optional("app", p.App)
		h.optional("description", p.Description)
		h.optional("tags", p.Tags)
		h.optional("use", p.Use)
		h.optional("effect", p.Effect)
		h.optional("schema", p.Schema)
		h.raw("}")
	}
	h.textIfSet("ifMd5", c.IfMD5)
	h.raw("}")
}

func (h *headerWriter) text(name, value string) {
	if strings.ContainsFunc(value, needsEscape) {
		h.failed = true
		return
	}
	h.open(name, '"')
	h.raw(value)
	h.raw(`"`)
}

// needsEscape reports whether encoding/json may write a character differently.
func needsEscape(c rune) bool {
	switch c {
	case '"', '\\', '<', '>', '&', '\u2028', '\u2029', utf8.RuneError:
		return true
	}
	return c < ' '
}

func (h *headerWriter) textIfSet(name, value string) {
	if value != "" {
		h.text(name, value)
	}
}

func (h *headerWriter) optional(name string, value *string) {
	if value != nil {
		h.text(name, *value)
	}
}

func (h *headerWriter) numberIfSet(name string, value int64) {
	if value != 0 {
		h.member(name)
		h.digits(value)
	}
}

// open begins a member with the first character of its value.
func (h *headerWriter) open(name string, first byte) {
	h.member(name)
	h.line = append(h.line, first)
}

func (h *headerWriter) member(name string) {
	if h.line[len(h.line)-1] != '{' {
		h.raw(",")
	}
	h.raw(`"`)
	h.raw(name)
	h.raw(`":`)
}

func (h *headerWriter) digits(n int64) { h.line = strconv.AppendInt(h.line, n, 10) }

func (h *headerWriter) raw(text string) { h.line = append(h.line, text...) }
