package modern

import "github.com/rollcall-registry/rollcall/internal/naming/registry"

// PageOf returns the bounds of a page in a list. Pages are numbered from 1; a smaller
// number means the first page. A size below 1 gives an empty page.
func PageOf(number, size, length int) (from, to int) {
	size = max(size, 0)
	// Both are 32-bit numbers, so their product does not overflow.
	from = min((max(number, 1)-1)*size, length)
	return from, from + min(size, length-from)
}

// Ephemeral reports whether a service shows as ephemeral: by its kind, or if it has none
// by its first instance.
func Ephemeral(view *registry.View) bool {
	switch view.Info.Kind {
	case registry.KindEphemeral:
		return true
	case registry.KindPersistent:
		return false
	case registry.KindAny:
	}
	return len(view.Instances) == 0 || view.Instances[0].Ephemeral
}
