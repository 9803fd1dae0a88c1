package cli

import (
	"runtime"
	"testing"
	"weak"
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
