// Package secretmask finds the secrets in a configuration, so that commands can hide or seal them. It does no I/O.
//
// It parses no format, because secrets also stand in comments, in broken files, and in one format within another.
// Instead it looks for keys, and takes the extent of each value from the punctuation around the key.
//
// The console has the same rule in JavaScript, because its editor masks while people type. Both must find exactly the
// secrets of one file of samples, and their functions have the same names.
package secretmask

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Mask replaces a secret of any length. The console uses the same.
const Mask = "••••••"

// Range is the part of a text from byte From to before byte To.
type Range struct{ From, To int }

func (r Range) contains(position int) bool { return r.From <= position && position < r.To }

// Rule finds secrets. It is safe for concurrent use.
type Rule struct {
	// Patterns are compiled at their first use. As variables of the package, they would fill the heap of every server.
	patterns sync.Map

	mu    sync.Mutex
	kinds map[string]kind // by path
}

// New returns the rule.
func New() *Rule { return &Rule{kinds: map[string]kind{}} }

func (r *Rule) re(pattern string) *regexp.Regexp {
	compiled, ok := r.patterns.Load(pattern)
	if !ok {
		compiled, _ = r.patterns.LoadOrStore(pattern, regexp.MustCompile(pattern))
	}
	return compiled.(*regexp.Regexp)
}

// Find returns the secrets in the content of a configuration, in their order. No range overlaps another, or contains a line
// end or a sealed value. Quotes around a secret are outside its range.
func (r *Rule) Find(dataID, content string) []Range {
	secrets := r.findSecrets(dataID, strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(content))
	at, dropped := 0, 0 // a position in content, and the carriage returns before it
	original := func(position int) int {
		for ; at < position+dropped; at++ {
			if strings.HasPrefix(content[at:], "\r\n") {
				dropped++
			}
		}
		return at
	}
	for i, s := range secrets {
		secrets[i] = Range{original(s.From), original(s.To)}
	}
	return secrets
}

// HasSecret reports whether an argument of a command has a secret, as db.password=text has.
func (r *Rule) HasSecret(arg string) bool { return len(r.Find("", arg)) > 0 }

// findSecrets is [Rule.Find] for a text with \n as its only line end.
func (r *Rule) findSecrets(dataID, text string) []Range {
	s := scanner{r, text}
	var placed []Range
	if r.isSecretOf(dataID, strings.TrimSpace(text)) {
		placed = s.linesOf(s.all())
	}
	if isSpecification(dataID) {
		placed = append(placed, s.secretsOfSpecification()...)
	}
	return s.withoutSealed(joined(append(s.secretsOf(0), s.withoutPlaceholders(placed)...)))
}

// Excerpt returns a text without its secrets. The text is a part of a line of content, whose number begins at 1. If that line
// lacks it, Excerpt hides all.
func (r *Rule) Excerpt(dataID, content string, number int, text string) string {
	start := 0
	for line := range strings.Lines(content) {
		if number--; number > 0 {
			start += len(line)
		} else if column := strings.Index(line, text); column >= 0 {
			return hide(content, Range{start + column, start + column + len(text)}, r.Find(dataID, content))
		} else {
			break
		}
	}
	return Mask
}

// hide returns a part of a content with masks in place of its secrets, which are in order.
func hide(content string, part Range, secrets []Range) string {
	var b strings.Builder
	copied := part.From
	for _, s := range secrets {
		if s.To > part.From && s.From < part.To {
			b.WriteString(content[copied:max(copied, s.From)] + Mask)
			copied = min(s.To, part.To)
		}
	}
	return b.String() + content[copied:part.To]
}

// joined sorts ranges, and joins those that touch.
func joined(ranges []Range) (result []Range) {
	slices.SortFunc(ranges, func(a, b Range) int { return cmp.Compare(a.From, b.From) })
	for _, r := range ranges {
		if last := len(result) - 1; last >= 0 && r.From <= result[last].To {
			result[last].To = max(result[last].To, r.To)
		} else {
			result = append(result, r)
		}
	}
	return result
}
