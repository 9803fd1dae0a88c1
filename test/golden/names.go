package golden

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// names replaces the placeholders of a case by values, which are different in each replay.
type names struct {
	fill   replacer // from placeholders to values
	unfill replacer // from values to placeholders
}

type replacer interface{ Replace(string) string }

// inOrder replaces pairs of old and new texts, one pair after the other. Unlike
// [strings.Replacer], it is fast for texts of a megabyte.
type inOrder []string

func (r inOrder) Replace(s string) string {
	for pair := range slices.Chunk(r, 2) {
		s = strings.ReplaceAll(s, pair[0], pair[1])
	}
	return s
}

// repeatPattern matches a placeholder such as {x*500}, which stands for 500 times x.
var repeatPattern = regexp.MustCompile(`\{\w\*\d+\}`)

// freshNames returns new values for the names, and the values of repeats.
func freshNames(repeats ...string) names {
	letters := make([]byte, 10)
	for i := range letters {
		letters[i] = byte('a' + rand.IntN(26))
	}
	tail := string(letters)
	// three digits each, so that no address is a prefix of another one
	octet := func() int { return 100 + rand.IntN(151) }
	pairs := inOrder{
		"{svc}", "svc-" + tail,
		"{svc2}", "svtwo-" + tail,
		"{svc3}", "svthree-" + tail,
		"{cfg}", "cfg-" + tail,
		"{grp}", "grp-" + tail,
		"{ns}", "ns-" + tail,
		"{ns2}", "nstwo-" + tail,
		"{ip}", fmt.Sprintf("10.%d.%d.%d", octet(), octet(), octet()),
	}
	count := func(repeat string) int {
		n, _ := strconv.Atoi(repeat[3 : len(repeat)-1])
		return n
	}
	longestFirst := func(a, b string) int { return cmp.Compare(count(b), count(a)) }
	for _, repeat := range slices.SortedFunc(slices.Values(repeats), longestFirst) {
		pairs = append(pairs, repeat, strings.Repeat(repeat[1:2], count(repeat)))
	}
	back := make(inOrder, len(pairs))
	for i := 0; i < len(pairs); i += 2 {
		back[i], back[i+1] = pairs[i+1], pairs[i]
	}
	return names{pairs, back}
}

// saving returns n with a placeholder for the value at a path of a JSON document.
func (n names) saving(placeholder, path string, value any) names {
	for part := range strings.SplitSeq(path, ".") {
		list, _ := value.([]any)
		object, _ := value.(map[string]any)
		if i, err := strconv.Atoi(part); err == nil && i < len(list) {
			value = list[i]
		} else {
			value = object[part]
		}
	}
	pairs, _ := n.fill.(inOrder)
	n.fill = append(inOrder{placeholder, fmt.Sprint(value)}, pairs...)
	return n
}
