package secretmask

import (
	"iter"
	"strings"
)

// scanner matches patterns in a text with \n as its only line end.
type scanner struct {
	*Rule
	text string
}

// longest limits a match that may fail only far from its start, in bytes. That keeps the time linear.
const longest = 10_000

func (s scanner) all() Range        { return Range{0, len(s.text)} }
func (s scanner) of(r Range) string { return s.text[r.From:r.To] }

// upTo returns a scanner whose text ends at a position.
func (s scanner) upTo(end int) scanner { return scanner{s.Rule, s.text[:min(end, len(s.text))]} }

// before returns the end of the text before a position.
func (s scanner) before(position, most int) string { return s.text[max(0, position-most):position] }

// lineBefore is like before, but stays in the line.
func (s scanner) lineBefore(position, most int) string {
	text := s.before(position, most)
	return text[strings.LastIndexByte(text, '\n')+1:]
}

// lineEnd returns the position of the next line end, or the length of the text.
func (s scanner) lineEnd(position int) int {
	if n := strings.IndexByte(s.text[position:], '\n'); n >= 0 {
		return position + n
	}
	return len(s.text)
}

// isAt reports whether a pattern, which begins with ^, matches at a position.
func (s scanner) isAt(position int, pattern string) bool {
	return s.re(pattern).MatchString(s.text[position:])
}

// read matches a pattern, which begins with ^, at a position. It returns the range of the first group that took part, or nothing.
func (s scanner) read(position int, pattern string) []Range {
	if match := s.re(pattern).FindStringSubmatchIndex(s.text[position:]); match != nil {
		return []Range{groupOf(match, position)}
	}
	return nil
}

// readAll returns the groups of all matches in a part of the text.
func (s scanner) readAll(part Range, pattern string) (groups []Range) {
	for _, match := range s.re(pattern).FindAllStringSubmatchIndex(s.of(part), -1) {
		groups = append(groups, groupOf(match, part.From))
	}
	return groups
}

func groupOf(match []int, offset int) Range {
	for i := 2; i < len(match); i += 2 {
		if match[i] >= 0 {
			return Range{offset + match[i], offset + match[i+1]}
		}
	}
	return Range{offset, offset}
}

// positions yields each position of a literal.
func (s scanner) positions(literal string) iter.Seq[int] {
	return func(yield func(int) bool) {
		for at := 0; ; at += len(literal) {
			n := strings.Index(s.text[at:], literal)
			at += n
			if n < 0 || !yield(at) {
				return
			}
		}
	}
}

// linesWith yields the lines that contain a literal. Patterns are slow, so most run only on such lines.
func (s scanner) linesWith(literal string) iter.Seq[Range] {
	return func(yield func(Range) bool) {
		for at := 0; at < len(s.text); {
			n := strings.Index(s.text[at:], literal)
			if n < 0 {
				return
			}
			line := Range{at + strings.LastIndexByte(s.text[at:at+n], '\n') + 1, s.lineEnd(at + n)}
			if !yield(line) {
				return
			}
			at = line.To + 1
		}
	}
}

// linesOf splits a range into its lines, without indentation and the dashes of lists.
func (s scanner) linesOf(r Range) (lines []Range) {
	for line := range strings.Lines(s.of(r)) {
		text := strings.TrimLeft(line, space+"\ufeff")
		if item := strings.TrimLeft(strings.TrimPrefix(text, "- "), " "); strings.TrimRight(item, space) != "" {
			text = item
		}
		from := r.From + len(line) - len(text)
		if size := len(strings.TrimRight(text, space)); size > 0 {
			lines = append(lines, Range{from, from + size})
		}
		r.From += len(line)
	}
	return lines
}

const space = " \t\n\r\f\v"
