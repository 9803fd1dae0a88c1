package manual

import (
	"flag"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall"
	"github.com/rollcall-registry/rollcall/docs"
)

var update = flag.Bool("update", false, "add today's pages and anchors to testdata/released.txt, for a release")

// addAddresses returns the text of testdata/released.txt with all pages and headings of b added.
func addAddresses(released string, b *book) string {
	heading, rest, _ := strings.Cut(released, "\n")
	anchors := map[string][]string{}
	for line := range strings.Lines(rest) {
		fields := strings.Fields(line)
		anchors[fields[0]] = fields[1:]
	}
	for name, p := range b.pages {
		for _, s := range p.sections {
			// The anchors of the headings within a release are numbered, so they change with each release.
			isLasting := name != changelog || s.Level == 2 && strings.HasPrefix(s.Heading, "v")
			if isLasting && !slices.Contains(anchors[name], s.Anchor) {
				anchors[name] = append(anchors[name], s.Anchor)
			}
		}
	}
	lines := []string{heading}
	for _, name := range slices.Sorted(maps.Keys(anchors)) {
		lines = append(lines, strings.Join(append([]string{name}, anchors[name]...), " "))
	}
	return strings.Join(lines, "\n") + "\n"
}

// TestReleasedAddresses checks that each released page and anchor still leads somewhere. English anchors
// also work below zh-CN, because the console links to them.
func TestReleasedAddresses(t *testing.T) {
	released, err := os.ReadFile("testdata/released.txt")
	if err != nil {
		t.Fatal(err)
	}
	b, err := readBook(docs.Pages(), rollcall.Appendix())
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		released = []byte(addAddresses(string(released), b))
		if err := os.WriteFile("testdata/released.txt", released, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	check := func(name string, anchors []string) {
		page, ok := b.substitute(name)
		if !ok {
			t.Errorf("%s is gone: add it to movedPages", name)
			return
		}
		for _, anchor := range anchors {
			if !strings.Contains(string(b.pages[page].body), ` id="`+anchor+`"`) {
				t.Errorf("%s#%s is not in %s: add it to formerAnchors", name, anchor, page)
			}
		}
	}
	for line := range strings.Lines(string(released)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Fields(line)
		name, anchors := fields[0], fields[1:]
		check(name, anchors)
		if path.Dir(name) == "." && name != index {
			check(path.Join(chinese, name), anchors)
		}
	}
}

func TestMovedPagesRedirect(t *testing.T) {
	get := serve(t, docs.Pages(), rollcall.Appendix())
	for name := range movedPages() {
		for _, target := range []string{path.Join(base, name), path.Join(base, chinese, name)} {
			if got := get(target); got.Status != 302 {
				t.Errorf("%s has status %d, want 302", target, got.Status)
			}
		}
	}
}
