package settings

import (
	"errors"
	"slices"
	"strings"
)

// The values of the tag empty that can refuse a setting.
const (
	emptyRefuse   = "refuse"
	emptyProtects = "protects"
)

// checkEmpty refuses an empty value that would end a protection.
func (n *Setting) checkEmpty(v given) error {
	switch {
	case n.empty == emptyRefuse && slices.ContainsFunc(v.texts, n.isEmpty):
		return errors.New("is empty, perhaps because a shell command has failed; give a value, or omit the setting")
	case n.empty == emptyProtects && !n.hasValue(v.texts) && n.hasValue(v.replaced):
		return errors.New("is empty, and would override a non-empty value from another flag, variable or file; remove one of the two values")
	}
	return nil
}

// warning says why a value may be a mistake, or returns "".
func (n *Setting) warning(v given) string {
	switch {
	case v.repeated:
		return "is given more than once; the last value applies"
	case n.empty != "" && slices.ContainsFunc(v.texts, n.isEmpty):
		return "is empty, perhaps because a variable is not set"
	}
	return ""
}

func (n *Setting) hasValue(texts []string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return !n.isEmpty(text) })
}

// isEmpty reports whether a text has no value.
func (n *Setting) isEmpty(text string) bool {
	return strings.TrimFunc(text, func(r rune) bool { return isBlank(r) || n.List && n.isSeparator(r) }) == ""
}
