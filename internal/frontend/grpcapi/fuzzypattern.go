package grpcapi

import (
	"strings"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// pattern selects the services or configurations of a fuzzy watch. Its text is
// namespace>>group>>name, where group and name may begin and end with *.
type pattern struct {
	text                      string
	namespace, group, service string
	// broken: the text is not a pattern. It is accepted and matches nothing, as in
	// Nacos.
	broken bool
}

// maxPattern bounds a pattern, in bytes: its names may have 64, 128 and 512
// characters.
const maxPattern = 4 << 10

func parsePattern(text string) pattern {
	parts := strings.Split(text, ">>")
	if len(parts) != 3 {
		return pattern{text: text, broken: true}
	}
	return pattern{text: text, namespace: registry.NamespaceID(parts[0]), group: parts[1], service: parts[2]}
}

func (p *pattern) matches(key auth.Resource) bool {
	return !p.broken && key.Namespace == p.namespace && matchItem(p.group, key.Group) && matchItem(p.service, key.Name)
}

// matchItem reports whether a name matches x, x*, *x, *x* or *.
func matchItem(item, name string) bool {
	if item == "*" {
		return true
	}
	inner, open := strings.CutPrefix(item, "*")
	inner, openEnd := strings.CutSuffix(inner, "*")
	switch {
	case open && openEnd:
		return strings.Contains(name, inner)
	case open:
		return strings.HasSuffix(name, inner)
	case openEnd:
		return strings.HasPrefix(name, inner)
	default:
		return name == item
	}
}

// exactGroup returns the group of the pattern; empty if it may match several.
func (p *pattern) exactGroup() string {
	if strings.HasPrefix(p.group, "*") || strings.HasSuffix(p.group, "*") {
		return ""
	}
	return p.group
}
