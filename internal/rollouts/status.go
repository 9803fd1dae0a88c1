package rollouts

import (
	"cmp"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/textvalue"
)

// LiveVersion returns the version that the clients of a gray release get, or for the empty name
// all others. It returns nil if there is none.
func LiveVersion(c *opsv1.Config, gray string) *opsv1.ConfigVersion {
	if c == nil {
		return nil
	}
	if gray == "" && c.Live && c.Gray == nil {
		return &c.ConfigVersion
	}
	for i := range c.Releases {
		if c.Releases[i].Gray.Name == gray {
			return &c.Releases[i]
		}
	}
	return nil
}

// CountRefused returns how many of the listeners are denied access.
func CountRefused(listeners []opsv1.ConfigListener) (n int) {
	for i := range listeners {
		if listeners[i].Refused {
			n++
		}
	}
	return n
}

// FormatAuthor returns the user, or else the address, and the name that the client stated.
func FormatAuthor(a opsv1.ConfigAuthor) string {
	who := cmp.Or(a.User, a.StatedFrom, a.From, "-")
	if a.Stated != "" && a.Stated != a.User {
		who += " as " + a.Stated
	}
	return who
}

// authorOf returns who made a version, for a message.
func authorOf(v *opsv1.ConfigVersion) string { return textvalue.Printable(FormatAuthor(v.Author)) }

// plural returns the form of a noun that follows the number n.
func plural(n int, noun string) string {
	if n == 1 {
		return noun
	}
	return noun + "s"
}
