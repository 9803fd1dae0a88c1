package phrase

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestPhrases(t *testing.T) {
	inner := New("inner", "line %{line}d", "第 {line} 行", 3)
	for _, tt := range []struct {
		got        Phrase
		text, code string
	}{
		{New("a", "100 %% of %s"+" in %{time}s", "用时 {time}", "x", time.Second), "100 % of x in 1s", `{"code":"a","values":{"time":"1s"}}`},
		{New("a", "%{name}.3q has %{character}q", "{name} 包含 {character}", "默认分组", ' '), `"默认分" has ' '`, `{"code":"a","values":{"character":" ","name":"默认分"}}`},
		{New("a", "%{name}s", "{name}", "%{x}d"), "%{x}d", `{"code":"a","values":{"name":"%{x}d"}}`},
		{New("a", "x: %{cause}v", "{cause}", inner), "x: line 3", `{"code":"a","cause":{"code":"inner","values":{"line":"3"}}}`},
		{New("a", "x: %{cause}w", "{cause}", io.EOF), "x: EOF", `{"code":"a","values":{"cause":"EOF"}}`},
		{New("a", "%{cause}v", "{cause}", Phrase{"damaged", "{"}), "damaged", `{"code":"a","values":{"cause":"damaged"}}`},
		{Of(fmt.Errorf("%w: %w", io.EOF, inner)), "EOF: line 3", string(inner.Code)},
		{Of(io.EOF), "EOF", ""},
		{
			Of(&os.PathError{Op: "write", Path: "f", Err: syscall.ENOSPC}), "write f: " + syscall.ENOSPC.Error(),
			`{"code":"disk-full","values":{"error":"write f: ` + syscall.ENOSPC.Error() + `"}}`,
		},
	} {
		if tt.got.Text != tt.text || string(tt.got.Code) != tt.code {
			t.Errorf("got %q with %s, want %q with %s", tt.got.Text, tt.got.Code, tt.text, tt.code)
		}
	}
}

func TestErrorfWraps(t *testing.T) {
	err := Errorf("outer", "%w: %{cause}w", "{cause}", io.EOF, New("inner", "why", "原因"))
	if !errors.Is(err, io.EOF) || err.Error() != "EOF: why" || Of(err).Code.Name() != "outer" {
		t.Errorf("got %q with the code %s", err, Of(err).Code)
	}
}

func TestLongValueIsShortened(t *testing.T) {
	got := Decode[fields](New("a", "%{name}s", "{name}", "x"+strings.Repeat("名", 1000)).Code).Values["name"]
	if want := "x" + strings.Repeat("名", 199) + "…"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// FuzzCode checks that any value and any stored cause give a code that can be decoded.
func FuzzCode(f *testing.F) {
	f.Add("a\xff\"\n", `{"code":"b"}`)
	f.Add("", "[")
	f.Fuzz(func(t *testing.T, value, stored string) {
		p := New("a", "%{name}q: %{cause}v", "{name}：{cause}", value, Phrase{Text: "why", Code: Code(stored)})
		if len(stored) < 5000 && p.Code.Name() != "a" { // package json limits the depth
			t.Errorf("cannot decode %s", p.Code)
		}
	})
}
