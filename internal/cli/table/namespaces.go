package table

import "github.com/rollcall-registry/rollcall/internal/problem"

// Names gives the display names of namespaces.
type Names = problem.Names
