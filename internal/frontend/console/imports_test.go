package console_test

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestNoImportCycle checks that no module imports itself through others.
func TestNoImportCycle(t *testing.T) {
	t.Parallel()
	staticImport := regexp.MustCompile(`(?m)^import .* from '(\.[^']+)'`)
	checked := map[string]bool{}
	var visit func(file string, importers []string)
	visit = func(file string, importers []string) {
		if i := slices.Index(importers, file); i >= 0 {
			t.Fatalf("import cycle: %s, %s", strings.Join(importers[i:], ", "), file)
		}
		if checked[file] {
			return
		}
		checked[file] = true
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range staticImport.FindAllStringSubmatch(string(source), -1) {
			visit(path.Join(path.Dir(file), match[1]), append(importers, file))
		}
	}
	visit("web/main.js", nil)
	if !checked["web/api.js"] {
		t.Error("the imports of main.js were not found")
	}
}
