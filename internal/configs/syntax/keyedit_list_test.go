package syntax

import (
	"errors"
	"testing"
)

func TestOnlyListsRefuseNamedItems(t *testing.T) {
	for _, tt := range []struct {
		text, key string
		isRefused bool
	}{
		{"level[0]=off\nlevel[1]=mail\n", "level[error]", true},
		{"level[0].to[warn]=off\n", "level.error", true},
		{"level[0]=off\nlevel[warn]=mail\n", "level[error]", false},
		{"level[0]=off\nlevel.warn=mail\n", "level.error", false},
		{"level[404]=off\n", "level[error]", false},
	} {
		f, err := ReadKeys("properties", "a.properties", tt.text)
		if err != nil {
			t.Fatal(err)
		}
		if err := f.CheckNotBelowList(tt.key); errors.Is(err, ErrBelowList) != tt.isRefused {
			t.Errorf("%s beside %q: got %v, want a refusal: %t", tt.key, tt.text, err, tt.isRefused)
		}
	}
}
