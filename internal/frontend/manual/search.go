package manual

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	maxQuery   = 200 // bytes
	maxResults = 30
	// An excerpt has about excerptBefore bytes before its best match, and excerptAfter bytes from there.
	excerptBefore = 70
	excerptAfter  = 220
)

// result is a section that has terms of a query.
type result struct {
	Path, Anchor  string
	Page, Heading string
	Excerpt       []piece
	// Foreign is set if the page is not in the reader's language.
	Foreign bool

	section *section
	points  []int // for each term; 0 if the section lacks it
	missing int   // parts of the query that no term of the section covers
	score   float64
}

// rank orders the results whose scores cannot be compared. A lower rank comes first.
func (r *result) rank() (rank int) {
	if r.missing > 0 {
		rank += 2
	}
	if r.Foreign {
		rank++
	}
	return rank
}

// piece is a part of an excerpt.
type piece struct {
	Text   string
	Marked bool
}

// search returns the best sections for a query: first those that have all its parts, then those that have some.
// partial is true if none has all. Readers of Chinese also get the English pages that have no translation, after
// the Chinese ones that match as fully.
func (b *book) search(text, language string) (results []result, partial bool) {
	q := parseQuery(text)
	results = b.match(q, language)
	weights := rarities(q, results)
	results = slices.DeleteFunc(results, func(r result) bool { return r.missing == q.parts })
	if len(results) == 0 {
		return nil, false
	}
	partial = !slices.ContainsFunc(results, func(r result) bool { return r.missing == 0 })
	for i := range results {
		r := &results[i]
		r.score = score(r, q, weights) * b.importance(r.Path, language)
	}
	slices.SortFunc(results, func(a, b result) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(b.score, a.score), cmp.Compare(a.Path, b.Path), cmp.Compare(a.Anchor, b.Anchor))
	})
	results = results[:min(len(results), maxResults)]
	for i := range results {
		results[i].Excerpt = excerpt(results[i].section, q, weights)
	}
	return results, partial
}

// match compares a query with each section for readers of a language.
func (b *book) match(q query, language string) (results []result) {
	for name, p := range b.pages {
		foreign := languageOf(name) != language
		if foreign && (language != chinese || b.pages[chinese+"/"+name] != nil) {
			continue
		}
		for i := range p.sections {
			s := &p.sections[i]
			r := result{Path: name, Anchor: s.Anchor, Page: p.title, Heading: s.Heading, Foreign: foreign, section: s}
			r.points, r.missing = pointsOf(p, s, q)
			results = append(results, r)
		}
	}
	return results
}

// pointsOf returns the points of a section for each term, and the number of parts that it lacks. The heading
// counts most, then the title of the page, and last a few repetitions in the text.
func pointsOf(p *page, s *section, q query) (points []int, missing int) {
	heading := fold(s.Heading)
	title := fold(p.title)
	points = make([]int, len(q.terms))
	missing = q.parts
	uncovered := 0 // the first part after those that are covered
	for i, t := range q.terms {
		points[i] = min(t.count(s.folded), 4)
		if t.count(heading) > 0 {
			points[i] += 12
		}
		if t.count(title) > 0 {
			points[i] += 5
		}
		if points[i] > 0 {
			missing -= t.last + 1 - max(t.first, uncovered)
			uncovered = t.last + 1
		}
	}
	return points, missing
}

// rarities returns a weight for each term: its inverse document frequency among all sections.
func rarities(q query, all []result) []float64 {
	weights := make([]float64, len(q.terms))
	for i := range q.terms {
		sections := 1
		for _, r := range all {
			if r.points[i] > 0 {
				sections++
			}
		}
		weights[i] = math.Log(1 + float64(len(all))/float64(sections))
	}
	return weights
}

// score adds the weighted points of a result, and rewards the whole query in its order. Among partial
// results, those with the rare terms come first.
func score(r *result, q query, weights []float64) float64 {
	bonus := 0
	if len(q.terms) > 1 && strings.Contains(r.section.folded, q.phrase) {
		bonus = 10
	}
	var sum, found float64
	for i, points := range r.points {
		sum += weights[i] * float64(points+bonus)
		if points > 0 {
			found += weights[i]
		}
	}
	if r.missing > 0 {
		return sum * found * found
	}
	return sum
}

// importance favours the first group of pages, which has the guides, and holds back the lists of changes, which
// also describe what is no longer true.
func (b *book) importance(name, language string) float64 {
	switch {
	case groupOf(b.contents[language], name) == 0:
		return 1.5
	case name == changelog, strings.TrimPrefix(name, chinese+"/") == earlyChanges:
		return 0.3
	}
	return 1
}

// excerpt returns the text around the whole query, or else around its rarest term, with all terms marked.
func excerpt(s *section, q query, weights []float64) []piece {
	best := strings.Index(s.folded, q.phrase)
	if best < 0 {
		highest := 0.0
		for i, t := range q.terms {
			for _, text := range t.texts {
				at := strings.Index(s.folded, text)
				if at >= 0 && weights[i] > highest {
					best, highest = at, weights[i]
				}
			}
		}
	}
	from := startOfRune(s.text, max(best-excerptBefore, 0))
	to := startOfRune(s.text, min(best+excerptAfter, len(s.text)))
	var pieces []piece
	if from > 0 {
		pieces = append(pieces, piece{Text: "…"})
	}
	marked := marks(s.folded[from:to], q)
	start := 0
	for end := 1; end <= len(marked); end++ {
		if end == len(marked) || marked[end] != marked[start] {
			pieces = append(pieces, piece{s.text[from+start : from+end], marked[start]})
			start = end
		}
	}
	if to < len(s.text) {
		pieces = append(pieces, piece{Text: "…"})
	}
	return pieces
}

// marks reports for each byte of a text whether it belongs to the whole query or to one of its terms.
func marks(folded string, q query) []bool {
	marked := make([]bool, len(folded))
	texts := []string{q.phrase}
	for _, t := range q.terms {
		texts = append(texts, t.texts...)
	}
	for _, text := range texts {
		for at := range folded {
			if strings.HasPrefix(folded[at:], text) {
				for i := range len(text) {
					marked[at+i] = true
				}
			}
		}
	}
	return marked
}

// startOfRune returns the position of the character to which the byte at a position belongs.
func startOfRune(text string, at int) int {
	for at > 0 && at < len(text) && !utf8.RuneStart(text[at]) {
		at--
	}
	return at
}
