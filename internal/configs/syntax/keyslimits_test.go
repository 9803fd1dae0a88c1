//go:build !race

package syntax

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// TestLimitsOfKeys is like [TestAllocations] for [ReadKeys], and then edits the files that it could read.
func TestLimitsOfKeys(t *testing.T) {
	repeat := strings.Repeat
	numbered := func(n int, format string) string {
		var text strings.Builder
		for i := range n {
			text.WriteString(strings.NewReplacer("THIS", fmt.Sprint(i+1), "LAST", fmt.Sprint(i)).Replace(format))
		}
		return text.String()
	}
	for name, c := range map[string]struct {
		typ, content string
		want         error
	}{
		"keys":           {asYAML, numbered(5000, "kTHIS: 1\n"), nil},
		"properties":     {asProperties, numbered(5000, "kTHIS=1\n"), nil},
		"size limit":     {asProperties, "k=\\t" + repeat("x", 10<<20), nil},
		"too many lines": {asProperties, repeat("k=1\n", MaxItems), errTooLarge},
		"too many items": {asYAML, "k: [" + repeat("1,", MaxItems) + "]", errTooLarge},
		"deep":           {asYAML, "k: " + repeat("{k: ", 900) + repeat("}", 900), nil},
		"long names":     {asYAML, "k: " + repeat("{"+repeat("K", 500)+": ", 900) + repeat("}", 900), errExpands},
		"usual aliases":  {asYAML, "k: &k\n" + numbered(30, "  kTHIS: 1\n") + numbered(200, "dTHIS: {<<: *k}\n"), nil},
		"nested aliases": {asYAML, "k0: &k0 1\n" + numbered(19, "kTHIS: &kTHIS [*kLAST, *kLAST]\n"), errExpands},
		"nested merges":  {asYAML, "k0: &k0 {}\n" + numbered(18, "kTHIS: &kTHIS {<<: [*kLAST, *kLAST]}\n"), errExpands},
		"long aliases":   {asYAML, "k: &k " + repeat("x", 100_000) + "\n" + numbered(1000, "kTHIS: *k\n"), errExpands},
	} {
		content := "first: 1\n" + c.content
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		f, err := ReadKeys(c.typ, "", content)
		runtime.ReadMemStats(&after)
		const fixed = 256 << 10
		if got, cost := int64(after.TotalAlloc-before.TotalAlloc), KeysCost(c.typ, "", content).Memory; got > 3*cost+fixed {
			t.Errorf("%s: %d bytes were allocated, and the cost is %d", name, got, cost)
		}
		if err == nil {
			_, err = f.Set("first", "2")
		}
		if !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestNewKeysDoNotExpand(t *testing.T) {
	repeat := strings.Repeat
	indented := mustRead(t, asYAML, "a:\n"+repeat(" ", 100_000)+"b: 1\n")
	aliased := mustRead(t, asYAML, "v: &v "+repeat("x", 100_000)+"\nl: ["+repeat("*v,", 50)+"]\n")
	_, deep := indented.Add(repeat("k.", 40)+"k", "1")
	_, long := indented.Copy(mustRead(t, asYAML, "a.l:\n"+repeat("- 1\n", 1000)), "a.l")
	_, repeated := mustRead(t, asYAML, "a: 1").Copy(aliased, "l")
	for name, err := range map[string]error{"deep key": deep, "long list": long, "aliases": repeated} {
		if !strings.Contains(fmt.Sprint(err), "too large") {
			t.Errorf("%s: got %v, want a refusal", name, err)
		}
	}
}
