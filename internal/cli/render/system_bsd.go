//go:build unix && !linux

package render

import "os"

// keepAccessList does nothing. The lists of these systems do not change what the mode means, so a lost one only takes access away.
func keepAccessList(*os.File, string) error { return nil }
