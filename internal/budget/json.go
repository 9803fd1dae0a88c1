package budget

import "unicode/utf8"

// EncodeFactor is the memory that building an answer needs, as a multiple of its length: a buffer
// that grows by doubling, and a copy.
const EncodeFactor = 3

// JSONSize returns an upper bound for the length of texts after package encoding/json has escaped
// them. It is up to six times their length. The texts must be valid UTF-8.
func JSONSize(texts ...string) (size int64) {
	for _, text := range texts {
		size += int64(len(text))
		for i := range len(text) {
			switch c := text[i]; {
			case c == '"', c == '\\', c == '\n', c == '\r', c == '\t':
				size++
			case c < ' ', c == '<', c == '>', c == '&':
				size += int64(len(`\u0000`)) - 1
			case c >= utf8.RuneSelf && i >= 2 && (text[i-2:i+1] == "\u2028" || text[i-2:i+1] == "\u2029"):
				size += int64(len(`\u2028`) - len("\u2028"))
			}
		}
	}
	return size
}
