package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/semver"
)

// allPlatforms lists the platforms of a release, as GOOS/GOARCH.
var allPlatforms = []string{
	"darwin/amd64", "darwin/arm64", "linux/amd64", "linux/arm64", "windows/amd64", "windows/arm64",
}

// A release is one version of the program on its way into a folder.
type release struct {
	version string    // such as v0.2.0
	source  string    // the repository
	time    time.Time // of the commit; all files get it
	work    string    // the folder that is shared with GoReleaser
	out     string    // the folder of the finished files

	imageRepository string // where the chart expects the image; empty keeps the chart's placeholder
}

// number is the version without its v, as packages and file names have it.
func (r *release) number() string { return strings.TrimPrefix(r.version, "v") }

// prepare writes all files of the release that do not contain the program.
func (r *release) prepare(ctx context.Context, platforms []string) error {
	if !semver.IsValid(r.version) || semver.Canonical(r.version) != r.version {
		return fmt.Errorf("version %q is not of the form v1.2.3 or v1.2.3-rc.1", r.version)
	}
	modules := make(modules)
	for _, platform := range platforms {
		if !slices.Contains(allPlatforms, platform) {
			return fmt.Errorf("platform %q is none of %s", platform, strings.Join(allPlatforms, ", "))
		}
		if err := r.findModules(ctx, platform, modules); err != nil {
			return err
		}
	}
	common, err := r.commonFiles(modules)
	if err != nil {
		return err
	}
	if err := r.stage(common); err != nil {
		return err
	}
	if err := os.MkdirAll(r.out, 0o755); err != nil {
		return err
	}
	if err := r.writeChart(); err != nil {
		return fmt.Errorf("chart: %w", err)
	}
	if err := r.writeSBOM(modules); err != nil {
		return fmt.Errorf("SBOM: %w", err)
	}
	return r.writeNotes()
}

// write makes a finished file of the release.
func (r *release) write(name string, content []byte) error {
	return os.WriteFile(filepath.Join(r.out, name), content, 0o644)
}

// buildTags are the same as in .goreleaser.yaml.
const buildTags = "grpcnotrace"

// target is the environment in which the go command works for a platform. Settings of the
// machine that would change the program are overridden.
func target(platform string) []string {
	goos, goarch, _ := strings.Cut(platform, "/")
	return []string{
		"GOOS=" + goos, "GOARCH=" + goarch, "CGO_ENABLED=0", "GOFLAGS=", "GOEXPERIMENT=", "GOAMD64=v1", "GOARM64=v8.0",
		"GOWORK=off",
	}
}

// command runs a program in the repository and returns its output.
func (r *release) command(ctx context.Context, env []string, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = r.source
	cmd.Env = append(os.Environ(), env...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", name, args[0], err)
	}
	return string(out), nil
}
