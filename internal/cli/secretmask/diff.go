package secretmask

import (
	"fmt"
	"slices"
	"strings"
)

// header is the number of lines that name the two sides of a difference.
const header = 2

// Diff returns a unified difference without its secrets. before is the whole old content, because the key of
// a secret can be far above the lines that the difference has. If before lacks such lines, Diff hides all.
func (r *Rule) Diff(dataID, before, diff string) string {
	lines := strings.Split(diff, "\n")
	texts, places, isComplete := sidesOf(before, lines)
	sides := [2]side{r.sideOf(dataID, texts[0]), r.sideOf(dataID, texts[1])}
	hidden := [2][][]Range{sides[0].hiddenBeside(sides[1]), sides[1].hiddenBeside(sides[0])}
	secrets := make([][]Range, len(lines))
	for _, p := range places {
		secrets[p.inDiff] = append(secrets[p.inDiff], hidden[p.side][p.line]...)
		if size := len(texts[p.side][p.line]); !isComplete && size > 0 {
			secrets[p.inDiff] = []Range{{0, size}}
		}
	}
	for n, line := range lines {
		if len(secrets[n]) > 0 {
			lines[n] = line[:1] + hide(line[1:], Range{0, len(line) - 1}, joined(secrets[n]))
		}
	}
	return strings.Join(lines, "\n")
}

// side is the old or the new content of a difference.
type side struct {
	*Rule
	lines   []string
	secrets [][]Range      // of each line
	counts  map[string]int // how often each value is a secret
}

func (r *Rule) sideOf(dataID string, lines []string) side {
	s := side{r, lines, make([][]Range, len(lines)), map[string]int{}}
	text := strings.Join(lines, "\n")
	n, start := 0, 0
	for _, secret := range r.findSecrets(dataID, strings.ReplaceAll(text, "\r", "\n")) {
		for start+len(lines[n]) < secret.From {
			start += len(lines[n]) + 1
			n++
		}
		s.secrets[n] = append(s.secrets[n], Range{secret.From - start, secret.To - start})
		value := text[secret.From:secret.To]
		if strings.HasPrefix(value, "#") { // a mask in a commented block includes the #
			value = r.re(`^#+\s+`).ReplaceAllString(value, "")
		}
		s.counts[value]++
	}
	return s
}

// hiddenBeside returns the secrets of each line, and the values that the other side masks more often. So an edit that
// removes or renames a key does not expose its value. It skips the lines that the other side shows in full, because
// a mask over an unchanged "username: root" would tell that the password is "root".
func (s side) hiddenBeside(other side) [][]Range {
	missing := map[string]bool{}
	for value, count := range other.counts {
		if count > s.counts[value] {
			missing[value] = true
		}
	}
	if len(missing) == 0 {
		return s.secrets
	}
	visible := map[string]bool{}
	for n, line := range other.lines {
		visible[line] = visible[line] || len(other.secrets[n]) == 0
	}
	hidden := slices.Clone(s.secrets)
	for n, line := range s.lines {
		if visible[line] {
			continue
		}
		for _, value := range (scanner{s.Rule, line}).valuePlaces() {
			if missing[line[value.From:value.To]] {
				hidden[n] = append(slices.Clip(hidden[n]), value)
			}
		}
	}
	return hidden
}

// valuePlaces returns the places in a line where a value may stand. Looking these up keeps the time linear, unlike a search
// for each secret.
func (s scanner) valuePlaces() (places []Range) {
	for _, pattern := range []string{
		`(\S(?:.*\S)?)`,                         // the whole line
		`([^\s#-](?:.*\S)?)`,                    // a comment or a list item
		`[:=]\s*(\S(?:.*?\S)??)(?:\s+#.*|\s*)$`, // the value of a key
		`"((?:\\.|[^"\\])*)"?|'([^']*)'?`,       // a string
		`([^<>]+)`,                              // the text of an element
		`\[([^[\]]+)`,                           // a list or CDATA
		`(\S+)`,
		`([^\s"'<>=:;,&@{}]+)`, // a part of a URL or placeholder
	} {
		places = append(places, s.readAll(s.all(), pattern)...)
	}
	return places
}

// place is a line of a difference in the old (0) or new (1) content. An unchanged line has two places.
type place struct{ inDiff, side, line int }

// sidesOf returns the lines of the old and the new content, and the places of the lines of diff in them.
func sidesOf(before string, diff []string) (sides [2][]string, places []place, isComplete bool) {
	old := strings.Split(strings.ReplaceAll(before, "\r\n", "\n"), "\n")
	isComplete = true
	copyUpTo := func(end int) {
		if from := len(sides[0]); from < end && end <= len(old) {
			sides[0], sides[1] = append(sides[0], old[from:end]...), append(sides[1], old[from:end]...)
		}
	}
	for n := header; n < len(diff); n++ {
		line := strings.TrimSuffix(diff[n], "\r")
		var first int
		if strings.HasPrefix(line, "@@") {
			_, err := fmt.Sscanf(line, "@@ -%d", &first)
			isComplete = isComplete && err == nil && first <= len(old)
			copyUpTo(first - 1)
		}
		for side, signs := range []string{" -", " +"} {
			if line != "" && strings.Contains(signs, line[:1]) {
				places = append(places, place{n, side, len(sides[side])})
				sides[side] = append(sides[side], line[1:])
			}
		}
	}
	copyUpTo(len(old))
	return sides, places, isComplete
}
