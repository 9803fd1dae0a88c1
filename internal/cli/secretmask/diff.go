package secretmask

import (
	"fmt"
	"strings"
)

// Mask replaces a secret of any length. The console uses the same.
const Mask = "••••••"

// header is the number of lines that name the two sides of a difference.
const header = 2

// Diff returns a unified difference without its secrets. before is the whole old content, because the key of
// a secret can be far above the lines that the difference has. If before lacks such lines, Diff hides all.
func (r *Rule) Diff(dataID, before, diff string) string {
	lines := strings.Split(diff, "\n")
	sides, places, isComplete := sidesOf(before, lines)
	cuts := [2][]int{r.cuts(dataID, sides[0]), r.cuts(dataID, sides[1])}
	// An edit that renames or removes a key must not expose its value on the other side.
	secrets := [2]map[string]bool{{}, {}}
	for _, p := range places {
		if line := sides[p.side][p.line]; cuts[p.side][p.line] < len(line) {
			secrets[p.side][bare(line[cuts[p.side][p.line]:])] = true
		}
	}
	shown := make(map[int]int) // bytes of each line of the difference
	for _, p := range places {
		line, cut := sides[p.side][p.line], cuts[p.side][p.line]
		value := len(line) - len(strings.TrimLeft(line[strings.IndexAny(line, ":=>")+1:], " "))
		for _, at := range []int{value, margin(line)} {
			if text := bare(line[at:]); lines[p.inDiff][0] != ' ' && text != "" && secrets[1-p.side][text] {
				cut = min(cut, at)
			}
		}
		if !isComplete {
			cut = 0
		}
		if other, ok := shown[p.inDiff]; cut < len(line) && (!ok || cut < other) {
			shown[p.inDiff] = cut
		}
	}
	for n, cut := range shown {
		lines[n] = lines[n][:1+cut] + Mask
	}
	return strings.Join(lines, "\n")
}

// bare returns a value without the punctuation and the end tag around it.
func bare(value string) string {
	value, _, _ = strings.Cut(value, "</")
	return strings.Trim(value, " \t#-\"',}")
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
