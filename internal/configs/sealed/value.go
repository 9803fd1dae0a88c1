// Package sealed has the format of sealed values, and seals and opens them. It does no I/O, and knows neither
// permissions nor the formats of contents.
//
// A sealed value stands in a content in place of the bytes that it holds, so opening is a replacement of text:
//
//	SEALED(v1.BASE64URL)
//
// The encoded bytes are the ID of the key, the length of a name as a varint, the name of the configuration for which the value
// was sealed, and the output of AES-256-GCM with its random nonce. The bytes before that output are authenticated with it.
// The text is padded, so that a value does not show the length of a password.
package sealed

import (
	"encoding/base64"
	"encoding/binary"
	"iter"
	"strings"
)

// Prefix begins each sealed value.
const Prefix = "SEALED(v1."

const (
	idSize   = 6
	overhead = 12 + 16 // the nonce and the tag
	// The text is followed by padStart, and by zeros up to a multiple of padUnit.
	padStart = "\x80"
	padUnit  = 16
)

// Name is the configuration for which a value was sealed. No part has a slash.
type Name struct{ Namespace, Group, DataID string }

// String returns "namespace/group/dataId".
func (n Name) String() string { return n.Namespace + "/" + n.Group + "/" + n.DataID }

// Span is the bytes of a content from Start up to End.
type Span struct{ Start, End int }

// Value is a sealed value in a content.
type Value struct {
	Span
	// For can be forged until [Ring.Text] has opened the value.
	For Name

	head, box []byte
}

// Values returns the well-formed values of a content, in their order.
func Values(content string) iter.Seq[Value] {
	return func(yield func(Value) bool) {
		for v, ok := range scan(content) {
			if ok && !yield(v) {
				return
			}
		}
	}
}

// Count returns the number of [Values].
func Count(content string) (n int) {
	for range Values(content) {
		n++
	}
	return n
}

// Has reports whether a content has one of [Values].
func Has(content string) bool {
	for range Values(content) {
		return true
	}
	return false
}

// scan returns a value for each [Prefix], and whether it is well-formed. If not, only its Start is set.
func scan(content string) iter.Seq2[Value, bool] {
	return func(yield func(Value, bool) bool) {
		for offset := 0; ; {
			at := strings.Index(content[offset:], Prefix)
			if at < 0 {
				return
			}
			start := offset + at
			offset = start + len(Prefix)
			v, ok := decode(content[offset:])
			v.Start = start
			if ok {
				v.End += offset
				offset = v.End
			}
			if !yield(v, ok) {
				return
			}
		}
	}
}

// decode reads what follows a [Prefix]. The End of its result is an offset in rest.
func decode(rest string) (v Value, ok bool) {
	end := strings.IndexFunc(rest, func(r rune) bool {
		isEncoded := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-' || r == '_'
		return !isEncoded
	})
	if end < 0 || rest[end] != ')' {
		return v, false
	}
	data, err := base64.RawURLEncoding.Strict().DecodeString(rest[:end])
	if err != nil || len(data) < idSize {
		return v, false
	}
	size, n := binary.Uvarint(data[idSize:])
	room := len(data) - idSize - n - overhead - padUnit
	if n <= 0 || room < 0 || size > uint64(room) {
		return v, false
	}
	headSize := idSize + n + int(size) //nolint:gosec // it is at most room
	parts := strings.SplitN(string(data[idSize+n:headSize]), "/", 4)
	if len(parts) != 3 {
		return v, false
	}
	return Value{Span: Span{End: end + 1}, For: Name{parts[0], parts[1], parts[2]}, head: data[:headSize], box: data[headSize:]}, true
}

// Replace returns a content with text(i) in place of each spans[i]. The spans are in order, and do not overlap.
func Replace(content string, spans []Span, text func(i int) string) string {
	var b strings.Builder
	b.Grow(len(content))
	offset := 0
	for i, s := range spans {
		b.WriteString(content[offset:s.Start])
		b.WriteString(text(i))
		offset = s.End
	}
	b.WriteString(content[offset:])
	return b.String()
}

// Line returns the line of an offset, counting from 1.
func Line(content string, offset int) int { return 1 + strings.Count(content[:offset], "\n") }
