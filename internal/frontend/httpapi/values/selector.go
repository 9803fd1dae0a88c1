package values

import (
	"encoding/json"
	"net/url"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Selector is the value of a selector parameter. The expression is not validated; see
// [registry.NewSelector].
type Selector struct{ Kind, Expression string }

// ParseSelector parses {"type":…,"expression":…}. An unknown type is refused with
// InvalidArgument and unreadable JSON with InvalidSelector, because Nacos answers them
// with different statuses.
func ParseSelector(text string) (Selector, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal([]byte(text), &fields); err != nil {
		return Selector{}, MalformedSelector("it is not a JSON object")
	}
	var s Selector
	if json.Unmarshal(fields["type"], &s.Kind) != nil {
		return Selector{}, MalformedSelector("it has no type")
	}
	switch s.Kind {
	case registry.SelectorNone:
		return s, nil
	case registry.SelectorLabel:
		if json.Unmarshal(fields["expression"], &s.Expression) != nil {
			return Selector{}, MalformedSelector("it has no expression")
		}
		return s, nil
	default:
		return Selector{}, command.Refuse(command.InvalidArgument, "selector", s.Kind,
			"Param 'selector' is illegal, its type is %.100q and must be %q or %q.",
			s.Kind, registry.SelectorNone, registry.SelectorLabel)
	}
}

// MalformedSelector returns the error for a selector that cannot be parsed.
func MalformedSelector(reason string) error {
	return command.Refuse(command.InvalidSelector, "selector", "", "Param 'selector' is illegal, %s.", reason)
}

// ParseEscapedSelector works like [ParseSelector], but accepts a text with an
// additional URL escape, as 1.4.8 does when a service is created or changed.
func ParseEscapedSelector(text string) (Selector, error) { return ParseSelector(unescape(text)) }

// unescape removes URL escapes. A text with an invalid escape is returned unchanged.
func unescape(text string) string {
	if plain, err := url.QueryUnescape(text); err == nil {
		return plain
	}
	return text
}

// ShownSelector is a selector as answers show it. Only one with labels has an expression.
type ShownSelector struct {
	Type       string   `json:"type"`
	Expression *string  `json:"expression,omitempty"`
	Labels     []string `json:"labels,omitzero"`
	Context    string   `json:"contextType"`
}

// ShowSelector returns a selector as answers show it.
func ShowSelector(s registry.Selector) ShownSelector {
	if s.Type != registry.SelectorLabel {
		return ShownSelector{Type: registry.SelectorNone, Context: "NONE"}
	}
	return ShownSelector{Type: s.Type, Expression: &s.Expression, Labels: javajson.Array(s.Labels), Context: "CMDB"}
}
