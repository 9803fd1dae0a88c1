package confirm

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/rollcall-registry/rollcall/internal/base/wildcard"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Objection is something that a change would lose or expose. It stops the change until the caller accepts it.
type Objection struct {
	Kind Kind
	// Subject names what is at stake, such as prod/PAY/till.properties@2. It has the version if there is one, and no count of
	// clients, so that a script can keep its acceptance and still has the guard.
	Subject string
	// Why says what would happen. It advises no flag, because commands, HTTP and the console show the same words.
	Why phrase.Phrase
}

// Acceptance returns the pattern that accepts this objection and no other.
func (o Objection) Acceptance() string {
	return strings.TrimSpace(string(o.Kind) + " " + strings.ReplaceAll(matchable(o.Subject), literalStar, `\*`))
}

// literalStar stands for a * that is no wildcard. No subject has it, because [matchable] escapes control characters.
const literalStar = "\x00"

// matchable returns a subject as patterns see it: one printable line without wildcards.
func matchable(subject string) string {
	var b strings.Builder
	for _, r := range subject {
		switch {
		case r == '*':
			b.WriteString(literalStar)
		case unicode.IsPrint(r):
			b.WriteRune(r)
		default:
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return strings.TrimSpace(b.String())
}

// Accepted has the patterns of the objections that a caller accepts. A pattern is KIND SUBJECT, or a kind alone for all its
// subjects. In both parts, * stands for any text, and \* for a star.
type Accepted []string

// Everything accepts all objections.
func Everything() Accepted { return Accepted{"*"} }

// With returns a with all objections of kinds added. It does not change a.
func (a Accepted) With(kinds ...Kind) Accepted {
	a = slices.Clone(a)
	for _, kind := range kinds {
		a = append(a, string(kind))
	}
	return a
}

// maxWildcards limits the patterns that have wildcards, because each of them is compared with each objection.
const maxWildcards = 100

// Validate returns an error for a pattern that matches no kind, and so is a mistake, or for too many wildcards.
func (a Accepted) Validate() error {
	kinds, wildcards := Kinds(), 0
	for _, pattern := range a {
		kind, subject := splitPattern(pattern)
		if hasWildcard(kind, subject) {
			wildcards++
		}
		if wildcards > maxWildcards {
			return fmt.Errorf("accept: at most %d values may have a * or only a kind; write wider patterns, or those that the refusal prints", maxWildcards)
		}
		if !slices.ContainsFunc(kinds, func(k Kind) bool { return wildcard.Match(kind, string(k)) }) {
			return phrase.Errorf("accept-unknown-kind", "accept: %{value}.64q is no kind of objection; write KIND SUBJECT, as the refusal prints it",
				"accept：“{value}”不是异议的种类，请按拒绝信息中的写法填写“种类 对象”。", kind)
		}
	}
	return nil
}

func splitPattern(pattern string) (kind, subject string) {
	kind, subject, hasSubject := strings.Cut(strings.TrimSpace(pattern), " ")
	if !hasSubject {
		return kind, "*"
	}
	subject = strings.ReplaceAll(strings.TrimSpace(subject), `\*`, literalStar)
	if Kind(kind) == Hotfix {
		subject = inAnyNamespace(subject)
	}
	return kind, subject
}

// inAnyNamespace completes NAME@* if it has the name as commands take it. A pattern with a version must have the full name,
// because each namespace counts its own versions.
func inAnyNamespace(subject string) string {
	name, ok := strings.CutSuffix(subject, "@*")
	switch slashes := strings.Count(name, "/"); {
	case !ok || slashes > 1 || strings.Contains(name, "*"):
		return subject
	case slashes == 0:
		return "*/DEFAULT_GROUP/" + subject
	}
	return "*/" + subject
}

func hasWildcard(kind, subject string) bool {
	return strings.Contains(kind, "*") || strings.Contains(subject, "*")
}

// Covers reports whether a accepts an objection.
func (a Accepted) Covers(o Objection) bool { return len(a.Open([]Objection{o})) == 0 }

// CoversAll reports whether a accepts every objection of a kind, so that a costly search for them can be skipped.
func (a Accepted) CoversAll(kind Kind) bool {
	return slices.ContainsFunc(a, func(pattern string) bool {
		kinds, subject := splitPattern(pattern)
		return subject == "*" && wildcard.Match(kinds, string(kind))
	})
}

// Open returns the objections that a does not accept, in their order and each once.
func (a Accepted) Open(found []Objection) (open []Objection) {
	if len(found) == 0 {
		return nil
	}
	// A printed command can have thousands of patterns, but they have no wildcards.
	exact := map[[2]string]bool{}
	var wild [][2]wildcard.Pattern
	for _, pattern := range a {
		kind, subject := splitPattern(pattern)
		if hasWildcard(kind, subject) {
			wild = append(wild, [2]wildcard.Pattern{wildcard.Compile(kind), wildcard.Compile(subject)})
		} else {
			exact[[2]string{kind, subject}] = true
		}
	}
	seen := map[Objection]bool{}
	for _, o := range found {
		kind, subject := string(o.Kind), matchable(o.Subject)
		matches := func(p [2]wildcard.Pattern) bool { return p[0].Match(kind) && p[1].Match(subject) }
		if !seen[o] && !exact[[2]string{kind, subject}] && !slices.ContainsFunc(wild, matches) {
			open = append(open, o)
		}
		seen[o] = true
	}
	return open
}

// Check returns an [*Objections] error with the objections that accepted does not cover, or nil.
func Check(found []Objection, accepted Accepted) error {
	if open := accepted.Open(found); len(open) > 0 {
		return &Objections{List: open}
	}
	return nil
}

// Objections is the error for a change that was not made, because its caller has not accepted these objections.
type Objections struct {
	List []Objection // not empty
}

// Error returns the reasons of the first objections in one line.
func (e *Objections) Error() string {
	const named = 10
	var reasons []string
	for _, o := range e.List[:min(named, len(e.List))] {
		reasons = append(reasons, o.Why.Text)
	}
	if rest := len(e.List) - named; rest > 0 {
		reasons = append(reasons, "and "+strconv.Itoa(rest)+" more")
	}
	return "nothing was changed: " + strings.Join(reasons, "; ")
}

// Phrase returns the text with the code of the first objection.
func (e *Objections) Phrase() phrase.Phrase {
	return phrase.Phrase{Text: e.Error(), Code: e.List[0].Why.Code}
}
