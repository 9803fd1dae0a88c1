//go:build !race

package syntax

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// TestAllocations checks the worst inputs that are known for each parser. All that a check
// allocates, garbage included, stays within three times its cost, and tag prefixes are not copied. It does
// not run under the race detector, which makes sync.Pool drop items at random.
func TestAllocations(t *testing.T) {
	const n = 5000
	repeat := strings.Repeat
	numbered := func(format string) string {
		var text strings.Builder
		for i := range n {
			fmt.Fprintf(&text, format, i)
		}
		return text.String()
	}
	for name, c := range map[string][2]string{
		"tag prefix":      {"yaml", "%TAG ! " + repeat("t", 200_000) + "\n---\n" + repeat("- !a 1\n", 40_000)},
		"short prefix":    {"yaml", "%TAG ! " + repeat("t", 2000) + "\n---\n" + repeat("- !a 1\n", n)},
		"many directives": {"yaml", numbered("%%TAG !t%d! x\n") + "---\na: 1"},
		"keys":            {"yaml", numbered("k%d: 1\n")},
		"pairs":           {"yaml", "[" + numbered("&a%d a: b,") + "]"},
		"documents":       {"yaml", repeat("--- a\n", n)},
		"comments":        {"yaml", repeat("# c\n", n) + "a: 1"},
		"long scalar":     {"yaml", "a: x" + repeat("x @a@ ", 10*n)},
		"tabs":            {"yaml", "a: x" + repeat("\t", 50*n) + "x"},
		"placeholders":    {"json", "[" + repeat("@a@,", 10*n)},
		"tables":          {"toml", repeat("a.", 2900) + "a = 1"},
		"values":          {"toml", "a = [" + repeat("1,", n) + "]"},
		"attributes":      {"xml", "<a" + repeat(` b=""`, 10*n) + "/>"},
		"namespaces":      {"xml", "<a" + numbered(` xmlns:n%d=""`) + "/>"},
		"entities":        {"xml", "<!DOCTYPE a [" + numbered("<!ENTITY e%d>") + "]><a/>"},
		"lines":           {"properties", repeat("\\\n", 10*n)},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_ = Check(c[0], "", c[1])
		runtime.ReadMemStats(&after)
		const fixed = 256 << 10
		if got, cost := int64(after.TotalAlloc-before.TotalAlloc), Cost(c[0], "", c[1]).Memory; got > 3*cost+fixed {
			t.Errorf("%s: %d bytes were allocated, and the cost is %d", name, got, cost)
		}
	}
}
