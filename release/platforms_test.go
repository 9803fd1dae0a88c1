package main

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// TestSourceFitsEverySystem checks the types of the program and its tests for the other systems of a
// release. That takes seconds, whereas compiling takes minutes for each system.
func TestSourceFitsEverySystem(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it reads all source twice")
	}
	for _, platform := range allPlatforms {
		system, arch, _ := strings.Cut(platform, "/")
		// The linters read the source for Linux, and only Linux has files for single processors.
		if system == "linux" || arch != "arm64" {
			continue
		}
		t.Run(platform, func(t *testing.T) {
			loaded, err := packages.Load(&packages.Config{
				// NeedDeps makes the library read the source of dependencies instead of compiling them.
				Mode:       packages.NeedName | packages.NeedImports | packages.NeedDeps | packages.NeedTypes | packages.NeedSyntax,
				Dir:        "..",
				Env:        append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0"),
				Tests:      true,
				BuildFlags: []string{"-tags=integration"},
			}, "./...")
			if err != nil || len(loaded) == 0 {
				t.Fatalf("loaded %d packages: %v", len(loaded), err)
			}
			for p := range packages.Postorder(loaded) {
				for _, err := range p.Errors {
					t.Error(err)
				}
			}
		})
	}
}
