package main

import (
	"strings"
	"testing"
)

func TestPrintLicences(t *testing.T) {
	if testing.Short() {
		t.Skip("runs the go command")
	}
	r := release{source: ".."}
	var text strings.Builder
	if err := r.printLicences(t.Context(), &text); err != nil {
		t.Fatal(err)
	}
	for _, library := range []string{"std", "github.com/spf13/cobra", "lit"} {
		if !strings.Contains(text.String(), "=\n"+library+" ") {
			t.Errorf("the licence of %s is missing", library)
		}
	}
}

func TestConsoleLicences(t *testing.T) {
	text, err := consoleLicences("..")
	for _, library := range []string{"codemirror", "dagre", "lit", "prism", "uplot"} {
		if err != nil || !strings.Contains(string(text), "\n"+library+" (JavaScript") {
			t.Errorf("the licence of %s is missing (error: %v)", library, err)
		}
	}
}
