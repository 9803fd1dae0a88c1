package httpd

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"
	"unsafe"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
)

// maxParams limits the parameters of a request. The largest real request, a
// service definition of 0.9, has about 30.
const maxParams = 1024

// parse adds the pairs of a query or form body. It never fails, because old clients
// send partly escaped text. Pairs are separated by &, and the first = ends the name.
// Valid %XX escapes are decoded, any other % is kept, + is a space, and ; is an
// ordinary character. Bytes that are not UTF-8 become U+FFFD, as in Java. Pairs beyond
// maxParams are dropped.
//
// Names without escapes share the memory of data, which must not change until reset.
func (p *Params) parse(data []byte) {
	valid := utf8.Valid(data) // then each piece without escapes is valid, too
	for len(data) > 0 && len(p.pairs) < maxParams {
		part := data
		if i := bytes.IndexByte(data, '&'); i >= 0 {
			part = data[:i]
			data = data[i+1:]
		} else {
			data = nil
		}
		if len(part) == 0 {
			continue
		}
		name, value := part, part[len(part):]
		if i := bytes.IndexByte(part, '='); i >= 0 {
			name, value = part[:i], part[i+1:]
		}
		if decoded := p.decodeName(name, valid); valid && !hasEscapes(value) {
			p.pairs = append(p.pairs, pair{decoded, p.copier.copy(value)})
		} else {
			p.add(decoded, p.copier.unescape(value))
		}
	}
}

// add adds a pair whose value may have bytes that are not UTF-8.
func (p *Params) add(name, value string) {
	if utf8.ValidString(value) {
		p.pairs = append(p.pairs, pair{name, value})
	} else {
		p.addExact(name, validText(value), value)
	}
}

// addExact adds a pair for which [Params.Exact] returns exact instead of text.
func (p *Params) addExact(name, text, exact string) {
	if p.exact == nil {
		p.exact = map[int]string{}
	}
	p.exact[len(p.pairs)] = exact
	p.pairs = append(p.pairs, pair{name, text})
}

func hasEscapes(b []byte) bool { return bytes.IndexByte(b, '%') >= 0 || bytes.IndexByte(b, '+') >= 0 }

// decodeName unescapes b. valid reports whether b is known to be UTF-8.
func (p *Params) decodeName(b []byte, valid bool) string {
	if valid && !hasEscapes(b) {
		return alias(b)
	}
	return validText(p.copier.unescape(b))
}

// validText returns s with U+FFFD for each byte that is not UTF-8.
func validText(s string) string {
	return strings.Map(func(r rune) rune { return r }, s)
}

// appendUnescaped appends b to dst, with valid %XX escapes and + decoded.
func appendUnescaped(dst, b []byte) []byte {
	end := len(dst)
	dst = slices.Grow(dst, len(b))[:end+len(b)]
	for i := 0; i < len(b); i++ {
		c := b[i]
		switch {
		case c == '+':
			c = ' '
		case c == '%' && i+2 < len(b):
			if high, low := unhex[b[i+1]], unhex[b[i+2]]; high|low >= 0 {
				c = byte(high)<<4 | byte(low)
				i += 2
			}
		}
		dst[end] = c
		end++
	}
	return dst[:end]
}

// unhex maps a hexadecimal digit to its value, and any other byte to -1.
var unhex = func() (table [256]int8) {
	for i := range table {
		table[i] = -1
	}
	for i, c := range "0123456789" {
		table[c] = int8(i)
	}
	for i := range int8(6) {
		table['a'+i], table['A'+i] = 10+i, 10+i
	}
	return table
}()

// charset returns the encoding with this name, or nil for UTF-8 and for unknown names.
func charset(name string) encoding.Encoding {
	if strings.EqualFold(name, "utf-8") { // sent by every Java client
		return nil
	}
	enc, err := htmlindex.Get(name)
	if err != nil {
		return nil
	}
	if canonical, err := htmlindex.Name(enc); err != nil || canonical == "utf-8" {
		return nil
	}
	return enc
}

// alias returns a string that shares the memory of b.
func alias(b []byte) string {
	return unsafe.String(unsafe.SliceData(b), len(b))
}

// bytesOf returns the memory of s, which must not be written to.
func bytesOf(s string) []byte {
	return unsafe.Slice(unsafe.StringData(s), len(s))
}
