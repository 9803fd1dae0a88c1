package sealed

import (
	"encoding/base64"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var shop = Name{"prod", "DEFAULT_GROUP", "商店.yaml"}

func ringOf(t testing.TB, keys ...Key) *Ring {
	t.Helper()
	r, err := (*Ring)(nil).With(keys...)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestOpeningReturnsTheSameBytes(t *testing.T) {
	r := ringOf(t, NewKey(1))
	pieces := []string{"a", "pw", "\n", "\r\n", "\x00", "\x80", "密", `"`, `\`, ")", "SEALED(", Prefix, Prefix + "abcd)", strings.Repeat("x", padUnit-1)}
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		content := ""
		for range random.IntN(20) {
			content += pieces[random.IntN(len(pieces))]
		}
		var spans []Span
		for offset := random.IntN(8); offset < len(content); offset += random.IntN(8) {
			end := offset + random.IntN(len(content)-offset+1)
			spans = append(spans, Span{offset, end})
			offset = end
		}
		stored := Replace(content, spans, func(i int) string { return r.Seal(shop, content[spans[i].Start:spans[i].End]) })
		opened, names, err := r.Open(stored)
		if err != nil || opened != content || Count(stored) != len(spans) || len(spans) > 0 && !slices.Equal(names, []Name{shop}) {
			t.Fatalf("%q with %v sealed opens as %q for %v: %v", content, spans, opened, names, err)
		}
	}
}

func TestEachChangeOfAValueIsRefusedWithItsLine(t *testing.T) {
	r := ringOf(t, NewKey(1))
	value := r.Seal(shop, "hunter2")
	if err := r.Check("a\nb: " + value); err != nil {
		t.Fatal(err)
	}
	for i := len(Prefix); i < len(value); i++ {
		other := "A"
		if value[i] == 'A' {
			other = "B"
		}
		for _, damaged := range []string{value[:i] + other + value[i+1:], value[:i] + value[i+1:], value[:i], value[:i] + "\n" + value[i:]} {
			failure, ok := errors.AsType[*Error](r.Check("a\nb: " + damaged))
			if !ok || failure.Line != 2 {
				t.Fatalf("%s: got %v, want an error in line 2", damaged, failure)
			}
		}
	}
}

func TestNameIsAuthenticated(t *testing.T) {
	r := ringOf(t, NewKey(1))
	value := r.Seal(Name{"prod", "G", "a"}, "hunter2")
	data, _ := base64.RawURLEncoding.DecodeString(value[len(Prefix) : len(value)-1])
	forged := Prefix + base64.RawURLEncoding.EncodeToString([]byte(strings.Replace(string(data), "prod/", "test/", 1))) + ")"
	if _, _, err := r.Open(forged); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want %v", err, ErrDamaged)
	}
}

func TestValuesShowNeitherEqualityNorLength(t *testing.T) {
	r := ringOf(t, NewKey(1))
	first, second, longer := r.Seal(shop, "a"), r.Seal(shop, "a"), r.Seal(shop, "123456789012345")
	if first == second || len(first) != len(longer) {
		t.Errorf("got %s, %s and %s", first, second, longer)
	}
}

func TestNewestKeySealsAndAllOpen(t *testing.T) {
	older, newer := NewKey(1), NewKey(2)
	before := ringOf(t, older).Seal(shop, "one")
	both := ringOf(t, newer, older, newer)
	after := both.Seal(shop, "two")
	if opened, _, err := both.Open(before + after); opened != "onetwo" || len(both.Keys()) != 2 {
		t.Errorf("got %q with %d keys: %v", opened, len(both.Keys()), err)
	}
	for _, r := range []*Ring{nil, ringOf(t, older)} {
		if err := r.Check(after); !errors.Is(err, ErrUnknownKey) {
			t.Errorf("without the newer key: got %v, want %v", err, ErrUnknownKey)
		}
	}
	if _, err := both.With(Key{Secret: make([]byte, 16)}); err == nil {
		t.Error("a short key was added")
	}
}

// Files in git keep sealed values for years, so the format must not change.
func TestFormatIsStable(t *testing.T) {
	const value = "SEALED(v1.Zmh6rfhiHnByb2QvREVGQVVMVF9HUk9VUC_llYblupcueWFtbMECvhIdDx5DX4XtB_wuxhmPEGI1Ypbc7Lv3rlv0He9cccUHMdwapJMox9aO)"
	opened, names, err := ringOf(t, Key{Secret: make([]byte, secretSize)}).Open(value)
	if opened != "hunter2" || !slices.Equal(names, []Name{shop}) {
		t.Errorf("got %q for %v: %v", opened, names, err)
	}
}

func FuzzOpen(f *testing.F) {
	r := ringOf(f, Key{Secret: make([]byte, secretSize)})
	value := r.Seal(shop, "hunter2")
	for _, seed := range []string{"", value, Prefix + value + value, Prefix + ")", Prefix + "AAAAAAAA____________)", value[:len(value)-9] + ")"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, content string) {
		end := 0
		for v := range Values(content) {
			if text := content[v.Start:v.End]; v.Start < end || !strings.HasPrefix(text, Prefix) || !strings.HasSuffix(text, ")") {
				t.Fatalf("found %v after offset %d", v.Span, end)
			}
			end = v.End
		}
		opened, _, err := r.Open(content)
		if err != nil && r.Check(content) == nil || len(opened) > len(content) || !Has(content) && opened != content {
			t.Fatalf("opens as %q: %v", opened, err)
		}
	})
}
