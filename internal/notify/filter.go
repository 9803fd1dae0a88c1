package notify

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/wildcard"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// KindConfigChanged selects the messages about changed configurations in [Target.Kinds].
	KindConfigChanged = "config-changed"
	// serverNamespace selects the problems of the server in [Target.Namespaces]. No namespace can have this ID.
	serverNamespace = "(server)"
)

// wantsProblem reports whether a problem passes the target's filters.
func (t *Target) wantsProblem(p *problem.Problem) bool {
	if !t.wantsNamespace(p.Namespace()) || !t.wantsSeverity(p) {
		return false
	}
	if p.Kind == opsv1.KindServicesUnlisted { // it may stand for an outage of any application
		return !matches(t.ExceptKinds, p.Kind) && (passes(t.Kinds, nil, p.Kind) || matches(t.Kinds, opsv1.KindServiceDown))
	}
	return passes(t.Kinds, t.ExceptKinds, p.Kind) && t.wantsApplication(p)
}

// view returns a problem without the names from namespaces that the target leaves out, because its readers may be another team.
func (t *Target) view(p *problem.Problem) *problem.Problem {
	if len(t.Namespaces)+len(t.ExceptNamespaces) == 0 {
		return p
	}
	reader := problem.Reader{
		MayReadService: func(s problem.Service) bool { return t.wantsNamespace(s.Namespace) },
		MayReadConfig:  func(c problem.Config) bool { return t.wantsNamespace(c.Namespace) },
	}
	return cmp.Or(reader.View(p), p) // it is nil only for a problem that the target does not want
}

// wantsNamespace takes "" for the server.
func (t *Target) wantsNamespace(namespace string) bool {
	if namespace != "" {
		return passes(t.Namespaces, t.ExceptNamespaces, namespace)
	}
	isListed := len(t.Namespaces) == 0 || slices.Contains(t.Namespaces, serverNamespace) || matches(t.Namespaces, "")
	return isListed && !slices.Contains(t.ExceptNamespaces, serverNamespace)
}

// wantsSeverity lets a note pass only if the target names its severity or its kind.
func (t *Target) wantsSeverity(p *problem.Problem) bool {
	if len(t.Severities) > 0 {
		return slices.Contains(t.Severities, string(p.Severity))
	}
	return p.Severity != problem.Note || slices.Contains(t.Kinds, p.Kind)
}

func (t *Target) wantsApplication(p *problem.Problem) bool {
	if app := p.App(); app != "" {
		return passes(t.Applications, t.ExceptApplications, app)
	}
	return len(t.Applications) == 0 || p.Namespace() == "" && slices.Contains(t.Namespaces, serverNamespace)
}

// wantsChanges reports whether the target is told of changed configurations. They have neither an
// application nor a severity, so a target with such a filter has to ask for them.
func (t *Target) wantsChanges() bool {
	isNarrow := len(t.Applications) > 0 || len(t.Severities) > 0
	return passes(t.Kinds, t.ExceptKinds, KindConfigChanged) && (!isNarrow || slices.Contains(t.Kinds, KindConfigChanged))
}

// passes reports whether a text matches a pattern of only, if there are any, and no pattern of except.
func passes(only, except []string, text string) bool {
	return (len(only) == 0 || matches(only, text)) && !matches(except, text)
}

// matches reports whether a text matches any pattern. Unlike in a path, * matches slashes too.
func matches(patterns []string, text string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matched, _ := path.Match(pattern, text) // Validate has checked the pattern
		return matched || wildcard.Match(pattern, text)
	})
}

// filterFaults reports the filters that cannot be meant, because a target with them misses alerts.
func (t *Target) filterFaults() (faults []string) {
	for _, pattern := range slices.Concat(t.Namespaces, t.ExceptNamespaces, t.Applications, t.ExceptApplications, t.Kinds, t.ExceptKinds) {
		if _, err := path.Match(pattern, ""); err != nil || pattern == "" {
			faults = append(faults, fmt.Sprintf("%q is not a name or a pattern with *", pattern))
		} else if pattern[0] == '!' {
			faults = append(faults, fmt.Sprintf("%q excludes nothing, because ! is not supported; use except-namespaces, except-applications or except-kinds", pattern))
		}
	}
	known := []string{KindConfigChanged}
	for _, kind := range problem.Kinds() {
		known = append(known, kind.Name)
	}
	checkKinds := func(key string, patterns []string) {
		for _, pattern := range patterns {
			if !slices.ContainsFunc(known, func(kind string) bool { return matches([]string{pattern}, kind) }) {
				faults = append(faults, fmt.Sprintf("%s: %q is not a problem kind; write for example service-down, harmful-version, member-* or %s", key, pattern, KindConfigChanged))
			}
		}
	}
	checkKinds("kinds", t.Kinds)
	checkKinds("except-kinds", t.ExceptKinds)
	for _, severity := range t.Severities {
		if !slices.Contains([]problem.Severity{problem.Critical, problem.Warning, problem.Note}, problem.Severity(severity)) {
			faults = append(faults, fmt.Sprintf("severities: %q is not critical, warning or note", severity))
		}
	}
	return faults
}
