// Package cmdline writes commands of rollcall for users to paste into a shell. Their words may come
// from anybody who can register a service, so they must not turn into shell syntax or flags.
package cmdline

import (
	"slices"
	"strings"
	"unicode"
)

// Format returns a command. name has the words after
// "rollcall". Flags come first, and -- precedes the operands if one begins with a dash.
func Format(name string, flags []string, operands ...string) string {
	words := slices.Clone(flags)
	if slices.ContainsFunc(operands, func(operand string) bool { return strings.HasPrefix(operand, "-") }) {
		words = append(words, "--")
	}
	return strings.TrimSuffix("rollcall "+name+" "+Join(append(words, operands...)...), " ")
}

// Join returns words as a shell reads them literally.
func Join(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quote(word)
	}
	return strings.Join(quoted, " ")
}

// quote returns a word as POSIX shells read it literally.
func quote(word string) string {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("@%+:,./_-", r)
	}
	if word != "" && !strings.ContainsFunc(word, special) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
