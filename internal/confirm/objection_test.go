package confirm

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

func TestPatterns(t *testing.T) {
	for _, tt := range []struct {
		pattern, subject string
		want             bool
	}{
		{"hotfix PAY/a.yaml@2", "PAY/a.yaml@2", true},
		{"hotfix PAY/a.yaml@2", "PAY/a.yaml@21", false},
		{"hotfix PAY/a.yaml@*", "PAY/a.yaml@21", true},
		{"hotfix PAY/a.yaml@*", "PAY/b.yaml@2", false},
		{"hotfix", "anything", true},
		{" hotfix  a b ", "a b", true},
		{"*", "a", true},
		{"* a", "b", false},
		{"syntax *", "a", false},
		{`hotfix test:\*:\*`, "test:*:*", true},
		{`hotfix test:\*:\*`, "test:g:n", false},
		{"hotfix test:*", "test:*:*", true},
	} {
		if got := (Accepted{tt.pattern}).Covers(Objection{Kind: Hotfix, Subject: tt.subject}); got != tt.want {
			t.Errorf("%q covers %q: got %t", tt.pattern, tt.subject, got)
		}
	}
}

func TestCheckNamesAllThatIsOpen(t *testing.T) {
	a, b, c := Objection{Hotfix, "a@1", phrase.Plain("A")}, Objection{Hotfix, "b@1", phrase.Plain("B")}, Objection{Hotfix, "c@1", phrase.Plain("C")}
	err := Check([]Objection{a, b, c, a}, Accepted{b.Acceptance()})
	if got, ok := errors.AsType[*Objections](err); !ok || !slices.Equal(got.List, []Objection{a, c}) || err.Error() != "nothing was changed: A; C" {
		t.Errorf("got %v", err)
	}
	if err := Check([]Objection{a, b}, Everything()); err != nil {
		t.Error(err)
	}
}

func TestUnknownKindIsAMistake(t *testing.T) {
	for pattern, isValid := range map[string]bool{"hotfix a": true, "hot* a": true, "*": true, "hotfx a": false, "": false, "a.yaml@2": false} {
		if err := (Accepted{pattern}).Validate(); (err == nil) != isValid {
			t.Errorf("%q: got %v", pattern, err)
		}
	}
}

// An acceptance is one printable line, and covers its objection but not a longer subject.
func FuzzAcceptance(f *testing.F) {
	for _, subject := range []string{"a@1", "*", `a\*b\`, "a\nb\x00", " 订单 ", "\xff'"} {
		f.Add(subject)
	}
	f.Fuzz(func(t *testing.T, subject string) {
		o, other := Objection{Kind: Hotfix, Subject: "x" + subject}, Objection{Kind: Hotfix, Subject: "x" + subject + "y"}
		accepted := Accepted{o.Acceptance()}
		if !accepted.Covers(o) || accepted.Covers(other) || strings.ContainsAny(accepted[0], "\n\x00\x1b") {
			t.Errorf("%q has the acceptance %q", subject, accepted[0])
		}
	})
}
