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
	commit  string    // such as 1f0c9e6ab3d2, or "1f0c9e6ab3d2 with changes"
	time    time.Time // of the commit; all files get it
	work    string    // a folder for files on their way
	out     string    // the folder of the finished files
}

func newRelease(ctx context.Context, version, source string) (*release, error) {
	if !semver.IsValid(version) || semver.Canonical(version) != version {
		return nil, fmt.Errorf("version %q is not of the form v1.2.3 or v1.2.3-rc.1", version)
	}
	source, err := filepath.Abs(source)
	if err != nil {
		return nil, err
	}
	r := &release{version: version, source: source}
	head, err := r.command(ctx, nil, "git", "log", "-1", "--abbrev=12", "--format=%h %ct")
	if err != nil {
		return nil, err
	}
	var seconds int64
	if _, err := fmt.Sscan(head, &r.commit, &seconds); err != nil {
		return nil, fmt.Errorf("git log: %q: %w", head, err)
	}
	r.time = time.Unix(seconds, 0).UTC()
	changed, err := r.command(ctx, nil, "git", "status", "--porcelain")
	if err != nil {
		return nil, err
	}
	if changed != "" {
		r.commit += " with changes"
	}
	return r, nil
}

// number is the version without its v, as packages and file names have it.
func (r *release) number() string { return strings.TrimPrefix(r.version, "v") }

// build writes all files of the release for these platforms.
func (r *release) build(ctx context.Context, platforms []string) error {
	modules := make(modules)
	programs := make(map[string]string)
	for _, platform := range platforms {
		if !slices.Contains(allPlatforms, platform) {
			return fmt.Errorf("platform %q is none of %s", platform, strings.Join(allPlatforms, ", "))
		}
		fmt.Fprintln(os.Stderr, "release: compiling for", platform)
		program, err := r.compile(ctx, platform)
		if err != nil {
			return err
		}
		programs[platform] = program
		if err := r.findModules(ctx, platform, modules); err != nil {
			return err
		}
	}
	fmt.Fprintln(os.Stderr, "release: packing")
	return r.pack(programs, modules)
}

// pack writes all files of the release. The keys of programs are their platforms.
func (r *release) pack(programs map[string]string, modules modules) error {
	common, err := r.commonFiles(modules)
	if err != nil {
		return err
	}
	for platform, program := range programs {
		if err := r.writeArchive(platform, program, common); err != nil {
			return fmt.Errorf("archive for %s: %w", platform, err)
		}
		if strings.HasPrefix(platform, "linux/") {
			if err := r.writePackages(platform, program, common); err != nil {
				return fmt.Errorf("packages for %s: %w", platform, err)
			}
		}
	}
	if err := r.writeImage(programs, common); err != nil {
		return fmt.Errorf("image: %w", err)
	}
	if err := r.writeChart(); err != nil {
		return fmt.Errorf("chart: %w", err)
	}
	if err := r.writeSBOM(modules); err != nil {
		return fmt.Errorf("SBOM: %w", err)
	}
	if err := r.writeNotes(); err != nil {
		return err
	}
	return r.writeChecksums()
}

// compile builds the program for one platform and returns its path.
func (r *release) compile(ctx context.Context, platform string) (string, error) {
	goos, _, _ := strings.Cut(platform, "/")
	program := filepath.Join(r.work, strings.ReplaceAll(platform, "/", "-"), "rollcall")
	if goos == "windows" {
		program += ".exe"
	}
	const module = "github.com/rollcall-registry/rollcall"
	flags := "-s -w -X " + module + "/client/internal/version.release=" + r.version + " -X '" + module + "/internal/cli.commit=" + r.commit + "'"
	// The commit is passed because Go records more about the clone, such as its tags.
	_, err := r.command(ctx, target(platform), "go", "build", "-trimpath", "-buildvcs=false", "-tags", buildTags,
		"-ldflags", flags, "-o", program, "./cmd/rollcall")
	return program, err
}

// buildTags are the same as in `make build`.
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
