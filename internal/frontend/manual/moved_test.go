package manual

import (
	"os"
	"path"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall"
	"github.com/rollcall-registry/rollcall/docs"
)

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
