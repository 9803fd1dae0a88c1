package httpd

import (
	"iter"
	"strings"

	"golang.org/x/text/encoding"
)

// Params holds the parameters of one request: first those of the query, then those of a
// form body. Names are case-sensitive. If a name is repeated, the first value is used.
//
// Unless a method says otherwise, values are trimmed as by
// java.lang.String.trim (all bytes up to U+0020 at both ends), and converted if the
// request has the parameter "encoding".
type Params struct {
	pairs  []pair
	copier copier
	// exact has the files, and the values that are not UTF-8, by their index in pairs.
	exact map[int]string

	recode     encoding.Encoding // named by the parameter "encoding"; nil is UTF-8
	recodeSeen bool              // recode has been looked up
}

type pair struct {
	name  string // may point into a buffer of the request
	value string
}

// reset removes all pairs.
func (p *Params) reset() {
	clear(p.pairs)
	p.pairs = p.pairs[:0]
	p.exact = nil
	p.recode = nil
	p.recodeSeen = false
}

// All returns an iterator over the pairs in the order of the request, as sent.
func (p *Params) All() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for i := range p.pairs {
			if !yield(p.copier.copy(bytesOf(p.pairs[i].name)), p.pairs[i].value) {
				return
			}
		}
	}
}

// Raw returns the value of name as sent, neither trimmed nor converted, and whether it
// was sent.
func (p *Params) Raw(name string) (value string, sent bool) {
	for i := range p.pairs {
		if p.pairs[i].name == name {
			return p.pairs[i].value, true
		}
	}
	return "", false
}

// Exact is like Raw, but keeps bytes that are not UTF-8, and also returns uploaded files.
// Handlers use it for data that they must store unchanged or refuse.
func (p *Params) Exact(name string) (value string, sent bool) {
	for i := range p.pairs {
		if p.pairs[i].name != name {
			continue
		}
		if exact, ok := p.exact[i]; ok {
			return exact, true
		}
		return p.pairs[i].value, true
	}
	return "", false
}

// File is like Exact, but returns bytes, which must not be modified.
func (p *Params) File(name string) (data []byte, sent bool) {
	value, sent := p.Exact(name)
	return bytesOf(value), sent
}

// Untrimmed returns the value of name converted but not trimmed, and whether it was
// sent. It is for group names: Nacos 1.4.8 refuses one with spaces at the end.
func (p *Params) Untrimmed(name string) (value string, sent bool) {
	value, sent = p.Raw(name)
	if sent {
		value = p.redecode(value)
	}
	return value, sent
}

// Get returns the value of name and whether it was sent, even if it is empty.
func (p *Params) Get(name string) (value string, sent bool) {
	value, sent = p.Untrimmed(name)
	return trim(value), sent
}

// Optional returns the value of name, or def if it is absent, empty or blank.
func (p *Params) Optional(name, def string) string {
	value, sent := p.Raw(name)
	if !sent || blank(value) {
		return def
	}
	return trim(p.redecode(value))
}

// Required returns the value of name, or a *ParamError if it is absent or empty. A
// value of only spaces is accepted and returned as "", as in Nacos 1.4.8.
func (p *Params) Required(name string) (string, error) {
	value, _ := p.Raw(name)
	if value == "" {
		return "", &ParamError{Name: name}
	}
	return trim(p.redecode(value)), nil
}

// redecode converts s to the charset that the request names in "encoding". Nacos reads
// such a request in that charset, although the client escaped UTF-8.
func (p *Params) redecode(s string) string {
	if !p.recodeSeen {
		p.recodeSeen = true
		if name, ok := p.Raw("encoding"); ok {
			p.recode = charset(name)
		}
	}
	if p.recode == nil || ascii(s) {
		return s
	}
	out, err := p.recode.NewDecoder().String(s)
	if err != nil {
		return s
	}
	return out
}

// trim works like java.lang.String.trim: it removes all bytes up to U+0020 at both
// ends.
func trim(s string) string {
	for len(s) > 0 && s[0] <= ' ' {
		s = s[1:]
	}
	for len(s) > 0 && s[len(s)-1] <= ' ' {
		s = s[:len(s)-1]
	}
	return s
}

// blank reports whether s is empty or consists of white space.
func blank(s string) bool {
	return s == "" || s[0] <= ' ' && strings.TrimSpace(s) == "" || s[0] >= 0x80 && strings.TrimSpace(s) == ""
}

func ascii(s string) bool {
	for i := range len(s) {
		if s[i] >= 0x80 {
			return false
		}
	}
	return true
}
