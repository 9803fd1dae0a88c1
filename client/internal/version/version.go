// Package version tells which version of Rollcall a program was built with.
package version

import (
	"regexp"
	"runtime/debug"
	"strings"
)

const module = "github.com/rollcall-registry/rollcall"

// release is the version of a released program, which the linker sets (-ldflags -X). Other
// programs know theirs from the build information that the Go toolchain adds.
var release = ""

// Text returns the semantic version of Rollcall in this program, with its v. A program that was built
// from unreleased code has the next version with -devel, and its commit if that is known.
func Text() string {
	if release != "" {
		return release
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return source
	}
	return of(info, source)
}

// Core returns major, minor and patch of a semantic version, with its v.
func Core(version string) string {
	if i := strings.IndexAny(version, "-+"); i >= 0 {
		return version[:i]
	}
	return version
}

// source is the version of this source. While the product differs from the last release, it is the next version with -devel. A
// release has no such suffix, because a build may see no tags, as in Docker.
const source = "v1.5.0"

// pseudoVersion matches the version that Go makes up for a commit without a tag. Its number comes from
// an earlier tag, so only the commit at its end is of use.
var pseudoVersion = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})(\+dirty)?$`)

// of finds the module in info, where it is the program itself or one of its libraries. A tag takes
// precedence over the version that the source declares.
func of(info *debug.BuildInfo, declared string) string {
	modules := append([]*debug.Module{&info.Main}, info.Deps...)
	for _, m := range modules {
		if m.Path != module {
			continue
		}
		if m.Replace != nil {
			m = m.Replace
		}
		if found := pseudoVersion.FindStringSubmatch(m.Version); found != nil {
			commit, dirty := found[1], found[2]
			if !strings.HasSuffix(declared, "-devel") {
				return declared + dirty // as with the release's tag
			}
			return declared + "+" + commit + strings.ReplaceAll(dirty, "+", ".")
		}
		if strings.HasPrefix(m.Version, "v") {
			return m.Version
		}
	}
	return declared
}
