package httpd

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/internal/budget"
)

// LongTextBytes is the length from which [Exchange.LongText] keeps a text out of the encoded answer.
const LongTextBytes = 64 << 10

// placeDigits is the length of the number in the placeholder of a long text.
const placeDigits = 8

// longTexts are the texts of an answer that are escaped while they are sent.
type longTexts struct {
	marker string // begins each placeholder; random, so that no stored text contains it
	list   []string
}

// LongText returns what a handler puts in a JSON answer in place of a stored text that may be long.
// For a long text this is a placeholder, which [Exchange.JSON] and [Exchange.WriteJSON] replace while
// they send the answer. So any number of readers need no copy of the text.
func (x *Exchange) LongText(text string) string {
	if len(text) < LongTextBytes {
		return text
	}
	if x.texts.marker == "" {
		x.texts.marker = rand.Text()
	}
	x.texts.list = append(x.texts.list, text)
	return fmt.Sprintf("%s%0*d", x.texts.marker, placeDigits, len(x.texts.list)-1)
}

// TextSize returns the length in an encoded answer of what [Exchange.LongText] returns for a text.
func TextSize(text string) int64 {
	if len(text) >= LongTextBytes {
		return 0
	}
	return budget.JSONSize(text)
}

// WriteJSON writes a part of a streamed answer, with the texts of [Exchange.LongText] in place of
// their placeholders.
func (x *Exchange) WriteJSON(w io.Writer, encoded []byte) error {
	for x.texts.marker != "" {
		before, after, found := bytes.Cut(encoded, bytesOf(x.texts.marker))
		if !found {
			break
		}
		place, err := strconv.Atoi(string(after[:placeDigits]))
		if err != nil {
			return err
		}
		if _, err := w.Write(before); err != nil {
			return err
		}
		if err := writeEscaped(w, x.texts.list[place]); err != nil {
			return err
		}
		encoded = after[placeDigits:]
	}
	_, err := w.Write(encoded)
	return err
}

// streamJSON answers with a body that has placeholders.
func (x *Exchange) streamJSON(body []byte) {
	if x.Reserve(int64(len(body))) {
		x.StreamLarge(typeJSON, func(w io.Writer) error { return x.WriteJSON(w, body) })
	}
}

// StreamLarge is like [Exchange.Stream] for an answer whose encoding keeps a processor busy. It takes
// turns with other computations. write may fail only if w does. If the server is overloaded, the
// answer is a refusal.
func (x *Exchange) StreamLarge(contentType string, write func(w io.Writer) error) {
	err := x.Stream(contentType, func(w io.Writer) error {
		return x.conn.request.ComputeBetweenSends(func() error { return write(w) })
	})
	if err != nil && !x.answer.begun {
		x.overloaded(err)
	}
}

// writeEscaped writes a text as the inside of a JSON string, in pieces.
func writeEscaped(w io.Writer, text string) error {
	const pieceBytes = 8 << 10
	var buf bytes.Buffer
	encoder := json.NewEncoder(&buf)
	for text != "" {
		end := min(len(text), pieceBytes)
		for end < len(text) && end < pieceBytes+utf8.UTFMax && !utf8.RuneStart(text[end]) {
			end++
		}
		buf.Reset()
		if err := encoder.Encode(text[:end]); err != nil {
			return err
		}
		if _, err := w.Write(buf.Bytes()[len(`"`) : buf.Len()-len("\"\n")]); err != nil {
			return err
		}
		text = text[end:]
	}
	return nil
}
