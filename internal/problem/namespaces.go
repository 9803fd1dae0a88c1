package problem

import (
	"regexp"
	"strings"
)

// Names returns the name under which people know the namespace with an ID. The nil value keeps the IDs.
type Names func(id string) string

// Of returns the name of a namespace.
func (n Names) Of(id string) string {
	if n == nil {
		return id
	}
	return n(id)
}

// namespaceWords finds "namespace ID", but not the flag --namespace, whose value would need quotes.
var namespaceWords = regexp.MustCompile(`(?:(?:^|[ (])namespace|命名空间) [\w-]+`)

// In replaces the IDs that follow the word "namespace" in an English or Chinese sentence.
func (n Names) In(sentence string) string {
	if n == nil {
		return sentence
	}
	return namespaceWords.ReplaceAllStringFunc(sentence, func(words string) string {
		start := strings.LastIndexByte(words, ' ') + 1
		return words[:start] + n(words[start:])
	})
}
