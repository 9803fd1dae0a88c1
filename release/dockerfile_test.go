package main

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestDockerfileHasTheSettingsOfTheImage(t *testing.T) {
	text, err := os.ReadFile("../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	_, lastStage, _ := strings.Cut(string(text), "\nFROM scratch\n")
	got := slices.DeleteFunc(strings.Split(strings.TrimSpace(lastStage), "\n"), func(line string) bool {
		return strings.HasPrefix(line, "COPY ") || strings.HasPrefix(line, "LABEL ")
	})
	config := imageConfig("v1.2.3")
	want := []string{
		"USER " + config.User,
		"ENV " + strings.Join(config.Env, " "),
		"WORKDIR " + config.WorkingDir,
		"VOLUME " + strings.Join(slices.Sorted(maps.Keys(config.Volumes)), " "),
		"EXPOSE " + strings.Join(slices.Sorted(maps.Keys(config.ExposedPorts)), " "),
		"STOPSIGNAL " + config.StopSignal,
		fmt.Sprintf("ENTRYPOINT %q", config.Entrypoint),
		fmt.Sprintf("CMD %q", config.Cmd),
	}
	if !slices.Equal(got, want) {
		t.Errorf("the Dockerfile has\n%s\n\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
