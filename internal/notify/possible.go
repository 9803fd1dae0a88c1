package notify

import (
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// Filters can contradict each other in many ways. Instead of listing these, the functions of this file offer a target
// an example of every message that a server can send, and so use the filters themselves.

// example describes a message. The application is empty if the message has none.
type example struct{ application, kind string }

// selector is a filter whose entries each ask for some messages.
type selector struct {
	key     string
	entries func(*Target) *[]string
	asksFor func(entry string, e example) bool
}

var (
	byNamespace = selector{"namespaces", func(t *Target) *[]string { return &t.Namespaces }, func(string, example) bool { return true }}
	// Changes and problems of the server may pass this filter, but no entry asks for them.
	byApplication = selector{"applications", func(t *Target) *[]string { return &t.Applications }, func(_ string, e example) bool { return e.application != "" }}
	// service-down lets services-unlisted pass, but does not ask for it.
	byKind = selector{"kinds", func(t *Target) *[]string { return &t.Kinds }, func(entry string, e example) bool { return matches([]string{entry}, e.kind) }}
)

// contradictions describes each entry of namespaces, applications and kinds that can match no message, whichever
// namespaces and applications will exist. It also describes a target that has no such entry, and can get nothing.
func (t *Target) contradictions() (texts []problem.Text) {
	for _, s := range []selector{byNamespace, byApplication, byKind} {
		for _, entry := range *s.entries(t) {
			narrowed := *t
			*s.entries(&narrowed) = []string{entry}
			canMatch := func(t *Target) bool {
				return slices.ContainsFunc(t.passingExamples(), func(e example) bool { return s.asksFor(entry, e) })
			}
			if !canMatch(&narrowed) {
				texts = append(texts, problem.Textf("In the filter %s, %q can match no message, because %s.", "%s 中的 %q 无法匹配任何消息，因为%s。",
					s.key, entry, narrowed.obstacle(s.key, canMatch)))
			}
		}
	}
	if len(texts) == 0 && len(t.passingExamples()) == 0 {
		texts = append(texts, problem.Textf("No message can pass all filters of this target.", "没有任何消息能通过它的全部过滤条件。"))
	}
	return texts
}

// obstacle says why canMatch is false, if possible with the one filter that is the cause. It does not name the filter own.
func (t *Target) obstacle(own string, canMatch func(*Target) bool) problem.Text {
	without := *t
	for _, filter := range []struct {
		key     string
		entries *[]string
	}{
		{"except-namespaces", &without.ExceptNamespaces},
		{"except-applications", &without.ExceptApplications},
		{"except-kinds", &without.ExceptKinds},
		{"severities", &without.Severities},
		{byNamespace.key, &without.Namespaces},
		{byApplication.key, &without.Applications},
		{byKind.key, &without.Kinds},
	} {
		without = *t
		*filter.entries = nil
		if filter.key != own && canMatch(&without) {
			return problem.Textf("it conflicts with the filter %s", "它与 %s 冲突", filter.key)
		}
	}
	withNotes := *t
	withNotes.Severities = []string{string(problem.Note)}
	if canMatch(&withNotes) {
		return problem.Textf("it matches only problems with the severity note, which the severities filter excludes", "它只匹配提示，而 severities 没有列出 note")
	}
	return problem.Textf("it conflicts with the other filters", "它与其他过滤条件冲突")
}

// passingExamples returns examples of all messages that pass the filters.
func (t *Target) passingExamples() (passing []example) {
	offer := func(p problem.Problem) {
		if t.wantsProblem(&p) {
			passing = append(passing, example{p.App(), p.Kind})
		}
	}
	namespace := exampleName(slices.DeleteFunc(slices.Clone(t.Namespaces), isServer), t.ExceptNamespaces)
	service := &problem.Service{Namespace: namespace, Name: exampleName(t.Applications, t.ExceptApplications)}
	for _, kind := range problem.Kinds() {
		for _, severity := range kind.Severities {
			p := problem.Problem{Kind: kind.Name, Severity: severity}
			switch {
			case kind.Name == opsv1.KindRolloutUnfinished: // it has no application
				p.Config = &problem.Config{Namespace: namespace}
			case kind.InNamespace:
				p.Service = service
			}
			offer(p)
		}
	}
	// Listeners without instances may have no application.
	offer(problem.Problem{Kind: opsv1.KindHarmfulVersion, Severity: problem.Warning, Config: &problem.Config{Namespace: namespace}})
	if t.wantsChanges() && t.wantsNamespace(namespace) {
		passing = append(passing, example{kind: KindConfigChanged})
	}
	return passing
}

func isServer(entry string) bool { return entry == serverNamespace }

// exampleName returns a name that [passes], if there is one, and otherwise any name.
func exampleName(only, except []string) string {
	// An exception matches this text only with a *, and then it matches every other text in that place too.
	anyText := strings.Repeat("\x00", 32)
	for _, pattern := range only {
		for _, filler := range []string{anyText, ""} {
			name := strings.ReplaceAll(pattern, "*", filler)
			if name != "" && !matches(except, name) {
				return name
			}
		}
	}
	return anyText
}
