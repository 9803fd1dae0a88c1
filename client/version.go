package rollcall

import "github.com/rollcall-registry/rollcall/client/internal/version"

// Version returns the semantic version of this package, such as "v0.2.0". In a program that was
// built from code that no release has, it is the next version with the suffix "-devel".
func Version() string { return version.Text() }
