// Package version tells which version of Rollcall a program was built with.
package version

import (
	"runtime/debug"
	"strings"
)

const module = "github.com/rollcall-registry/rollcall"

// release is the version of a released program, which the linker sets (-ldflags -X). Other
// programs know theirs from the build information that the Go toolchain adds.
var release = ""

// Text returns the semantic version of Rollcall in this program, with its v. A program that was built
// from a clone has the next version with -devel, and its commit if that is known.
func Text() string {
	if release != "" {
		return release
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return unknown
	}
	return of(info)
}

// Core returns major, minor and patch of a semantic version, with its v.
func Core(version string) string {
	if i := strings.IndexAny(version, "-+"); i >= 0 {
		return version[:i]
	}
	return version
}

// unknown is the version of a build from a clone. It names the release that the changelog calls Unreleased.
const unknown = "v1.1.0-devel"

// untagged begins the version that Go makes up for a commit without a tag before it. The time and the
// commit follow.
const untagged = "v0.0.0-"

// of finds the module in info, where it is the program itself or one of its libraries.
func of(info *debug.BuildInfo) string {
	modules := append([]*debug.Module{&info.Main}, info.Deps...)
	for _, m := range modules {
		if m.Path != module {
			continue
		}
		if m.Replace != nil {
			m = m.Replace
		}
		if rest, ok := strings.CutPrefix(m.Version, untagged); ok {
			_, commit, _ := strings.Cut(rest, "-")
			return unknown + "+" + strings.ReplaceAll(commit, "+", ".")
		}
		if strings.HasPrefix(m.Version, "v") {
			return m.Version
		}
	}
	return unknown
}
