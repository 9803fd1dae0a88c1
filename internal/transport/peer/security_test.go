package peer

import (
	"bytes"
	"errors"
	"testing"
)

// Members connect, in both directions, if they have any secret in common.
func TestFallbackSecret(t *testing.T) {
	marked := append([]byte("\ufeff"), secret...)
	wide := bytes.Repeat([]byte("s\x00"), MinSecret)
	for name, tt := range map[string]struct {
		other Security
		want  error
	}{
		"the same secret":    {Security{Secret: secret}, nil},
		"only the fallback":  {Security{Secret: marked}, nil},
		"another fallback":   {Security{Secret: secret, Fallback: wide}, nil},
		"nothing in common":  {Security{Secret: wide}, ErrSecret},
		"two that are wrong": {Security{Secret: wide, Fallback: wide[1:]}, ErrSecret},
	} {
		a, b := member(t, Identity{ID: "a"}, &Security{Secret: secret, Fallback: marked}), member(t, Identity{ID: "b"}, &tt.other)
		for _, pair := range [][2]*Node{{a, b}, {b, a}} {
			if _, err := pair[0].Call(t.Context(), pair[1].Addr().String(), "echo", nil); !errors.Is(err, tt.want) {
				t.Errorf("%s: got %v, want %v", name, err, tt.want)
			}
		}
	}
}
