package catalog

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/internal/base/longline"
)

// recordReader reads the records of a snapshot, with the results of a [json.Decoder]. Contents are most of a snapshot,
// and that decoder is slow at long strings, so the usual contents bypass it.
type recordReader struct {
	lines *bufio.Reader
	// rest reads on from the first line that is not exactly one record. [recordWriter] writes no such line.
	rest *json.Decoder

	line, head, content []byte // reused for each line
}

func newRecordReader(r io.Reader) *recordReader {
	return &recordReader{lines: bufio.NewReaderSize(r, contentPiece)}
}

// read reads the next record into r, which must be zero. It returns [io.EOF] after the last one.
func (rr *recordReader) read(r *record) (err error) {
	if rr.rest != nil {
		return rr.rest.Decode(r)
	}
	rr.line, err = longline.Append(rr.line[:0], rr.lines)
	if err != nil && (len(rr.line) == 0 || !errors.Is(err, io.EOF)) {
		return err
	}
	if rr.decodeVersion(r) {
		return nil
	}
	*r = record{}
	if json.Unmarshal(rr.line, r) == nil {
		return nil
	}
	*r = record{}
	rr.rest = json.NewDecoder(io.MultiReader(bytes.NewReader(rr.line), rr.lines))
	return rr.rest.Decode(r)
}

// decodeVersion decodes a line that ends with the content of a version. It returns false for other lines, and for unusual contents.
func (rr *recordReader) decodeVersion(r *record) bool {
	// Only the last member of a line is certain not to be overridden by a later one.
	const start, end = `,"content":"`, "\"}}\n"
	_, text, _ := bytes.Cut(rr.line, []byte(start))
	head := rr.line[:len(rr.line)-len(text)]
	text, isLast := bytes.CutSuffix(text, []byte(end))
	if !isLast {
		return false
	}
	rr.head = append(append(rr.head[:0], head...), end...)
	if gjson.GetBytes(rr.head, "version.content").Index != len(head)-1 || json.Unmarshal(rr.head, r) != nil || r.Version == nil {
		return false
	}
	rr.content = slices.Grow(rr.content[:0], len(text))[:len(text)]
	n, ok := unescape(rr.content, text)
	r.Version.Content = string(rr.content[:n])
	return ok
}

// unescape decodes the text between the quotes of a JSON string into dst, which must be as long, and returns the decoded length.
// ok is false if the text is invalid, or has a rare escape such as \u.
func unescape(dst, text []byte) (n int, ok bool) {
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c < ' ' || c == '"' {
			return 0, false
		}
		if c == '\\' {
			i++
			if i == len(text) {
				return 0, false
			}
			switch c = text[i]; c {
			case '"', '\\':
			case 'n':
				c = '\n'
			case 'r':
				c = '\r'
			case 't':
				c = '\t'
			default:
				return 0, false
			}
		}
		dst[n] = c
		n++
	}
	return n, utf8.Valid(text)
}
