package catalog

import (
	"bytes"
	"encoding/json"
	"io"
	"unicode/utf8"
)

// contentPiece is the most bytes of a content that are encoded at once. Encoding 10 MiB in one call
// would allocate several times that size.
const contentPiece = 64 << 10

// recordWriter writes the lines of a snapshot. After an error it writes nothing.
type recordWriter struct {
	w       io.Writer
	encoder *json.Encoder // writes to buffer
	buffer  bytes.Buffer
	err     error
}

func newRecordWriter(w io.Writer) *recordWriter {
	rw := &recordWriter{w: w}
	rw.encoder = json.NewEncoder(&rw.buffer)
	rw.encoder.SetEscapeHTML(false)
	return rw
}

// write writes the bytes that one call of the encoder would.
func (rw *recordWriter) write(r record) {
	if r.Version == nil || len(r.Version.Content) <= contentPiece {
		rw.writePart(r, "", "")
		return
	}
	// The content is the last field, so the line is continued after its first piece.
	const lineEnd = "\"}}\n"
	version := *r.Version
	var rest string
	version.Content, rest = cutPiece(version.Content)
	rw.writePart(record{Version: &version}, "", lineEnd)
	for rest != "" && rw.err == nil {
		var piece string
		piece, rest = cutPiece(rest)
		rw.writePart(piece, `"`, "\"\n")
	}
	if rw.err == nil {
		_, rw.err = io.WriteString(rw.w, lineEnd)
	}
}

// writePart writes the encoding of value without its prefix and suffix.
func (rw *recordWriter) writePart(value any, prefix, suffix string) {
	if rw.err != nil {
		return
	}
	rw.buffer.Reset()
	rw.err = rw.encoder.Encode(value)
	if rw.err != nil {
		return
	}
	_, rw.err = rw.w.Write(rw.buffer.Bytes()[len(prefix) : rw.buffer.Len()-len(suffix)])
}

// cutPiece cuts up to contentPiece bytes off a text, between two characters.
func cutPiece(text string) (piece, rest string) {
	if len(text) <= contentPiece {
		return text, ""
	}
	end := contentPiece
	for end > contentPiece-utf8.UTFMax && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end], text[end:]
}
