package rollcall

import "github.com/rollcall-registry/rollcall/client/internal/version"

// Version returns the semantic version of this package, such as "v0.2.0". In a program that was
// built from a clone it is the next version with "-devel", such as "v1.1.0-devel".
func Version() string { return version.Text() }
