package cli

import (
	"runtime"
	"testing"
	"weak"

	"github.com/spf13/cobra"
)

// The tests build the commands thousands of times, which would fill gigabytes if Cobra kept them.
func TestCommandsAreCollected(t *testing.T) {
	root, err := Commands()
	if err != nil {
		t.Fatal(err)
	}
	get, _, err := root.Find([]string{"config", "get"})
	if err != nil || get.Flag("group") == nil {
		t.Fatalf("config get --group is missing: %v", err)
	}
	flag := weak.Make(get.Flag("group"))
	runtime.GC()
	if flag.Value() != nil {
		t.Error("a flag outlives its command; set its completion with Process.CompleteFlag")
	}
}

func TestBuildersHaveTheNamesOfTheirCommands(t *testing.T) {
	t.Parallel()
	root, err := Commands()
	if err != nil {
		t.Fatal(err)
	}
	for _, cmd := range root.Commands() {
		if cmd.Name() == "help" || cmd.Name() == "completion" { // the library adds them
			continue
		}
		alone := new(cobra.Command)
		if err := addCommands(alone, &Process{Args: []string{cmd.Name()}}); err != nil {
			t.Fatal(err)
		}
		if built := alone.Commands(); len(built) != 1 || built[0].Name() != cmd.Name() {
			t.Errorf("rollcall %s builds %d commands, want only itself", cmd.Name(), len(built))
		}
	}
}
