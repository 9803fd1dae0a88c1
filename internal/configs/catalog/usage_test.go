package catalog

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"testing"
)

func TestEscapeBytesAgreesWithJSON(t *testing.T) {
	alphabet := []rune("ab !\x00\x01\x1f\n\r\t\"\\\x7f\u0080é\u00a0配\u2028\u2029")
	random := rand.New(rand.NewPCG(1, 0))
	for range 2000 {
		text := make([]rune, random.IntN(40))
		for i := range text {
			text[i] = alphabet[random.IntN(len(alphabet))]
		}
		var encoded bytes.Buffer
		if err := json.NewEncoder(&encoded).Encode(string(text)); err != nil {
			t.Fatal(err)
		}
		want := encoded.Len() - len(`""`+"\n") - len(string(text))
		if got := escapeBytes(string(text)); got != int64(want) {
			t.Fatalf("escapeBytes(%q) = %d, want %d", string(text), got, want)
		}
	}
}
