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
		{"hotfix PAY/a.yaml@2", "prod/PAY/a.yaml@2", false},
		{"hotfix prod/PAY/a.yaml@*", "prod/PAY/a.yaml@21", true},
		{"hotfix prod/PAY/a.yaml@*", "test/PAY/a.yaml@21", false},
		{"hotfix PAY/a.yaml@*", "prod/PAY/a.yaml@21", true},
		{"hotfix PAY/a.yaml@*", "prod/PAY/b.yaml@2", false},
		{"hotfix a.yaml@*", "prod/DEFAULT_GROUP/a.yaml@2", true},
		{"hotfix a.yaml@*", "prod/PAY/a.yaml@2", false},
		{"hotfix prod/*@*", "prod/PAY/a.yaml@2", true},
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

func TestOnlyWildcardsAreLimited(t *testing.T) {
	accepted := slices.Concat(slices.Repeat(Accepted{`hotfix a\*@1`}, 10*maxWildcards), slices.Repeat(Accepted{"hotfix a@*"}, maxWildcards))
	if err := accepted.Validate(); err != nil {
		t.Error(err)
	}
	if err := accepted.With(Syntax).Validate(); err == nil || !strings.Contains(err.Error(), "at most 100") {
		t.Errorf("with a further wildcard: got %v", err)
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
