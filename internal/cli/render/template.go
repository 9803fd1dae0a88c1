package render

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/template/parse"

	template "github.com/DataDog/datadog-agent/pkg/template/text"
)

// parseTemplate parses the template of a user.
func parseTemplate(name, text string) (*template.Template, error) {
	t, err := template.New(name).Option("missingkey=error").Funcs(new(view).functions()).Parse(text)
	if err != nil {
		return nil, err
	}
	for _, part := range t.Templates() {
		if part.Tree != nil {
			insertCalls(part.Root)
		}
	}
	return t, nil
}

// insertCalls turns each ".Meta KEY DEFAULT" below a node into "call .Meta KEY DEFAULT". Meta is a field, because this copy of
// text/template calls no methods; see docs/decisions/0011-memory.md.
func insertCalls(nodes ...parse.Node) {
	for _, node := range nodes {
		switch n := node.(type) {
		case *parse.ListNode:
			if n != nil {
				insertCalls(n.Nodes...)
			}
		case *parse.ActionNode:
			insertCalls(n.Pipe)
		case *parse.TemplateNode:
			insertCalls(n.Pipe)
		case *parse.IfNode:
			insertCalls(n.Pipe, n.List, n.ElseList)
		case *parse.RangeNode:
			insertCalls(n.Pipe, n.List, n.ElseList)
		case *parse.WithNode:
			insertCalls(n.Pipe, n.List, n.ElseList)
		case *parse.ChainNode:
			insertCalls(n.Node)
		case *parse.PipeNode:
			for i := 0; n != nil && i < len(n.Cmds); i++ {
				insertCall(n.Cmds[i])
			}
		}
	}
}

func insertCall(command *parse.CommandNode) {
	insertCalls(command.Args...)
	var path []string
	switch first := command.Args[0].(type) {
	case *parse.FieldNode:
		path = first.Ident
	case *parse.VariableNode:
		path = first.Ident
	case *parse.ChainNode:
		path = first.Field
	}
	if len(path) > 0 && path[len(path)-1] == "Meta" {
		command.Args = slices.Insert(command.Args, 0, parse.Node(parse.NewIdentifier("call").SetPos(command.Pos)))
	}
}

// quoteJSON returns a value as JSON, which YAML reads too.
func quoteJSON(value any) (string, error) {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return strings.TrimSuffix(text.String(), "\n"), err
}

// quoteShell returns a value as one word of a POSIX shell.
func quoteShell(value any) (string, error) {
	text := fmt.Sprint(value)
	if strings.Contains(text, "\x00") {
		return "", errors.New("the value has a NUL character, which no shell can read")
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'", nil
}
