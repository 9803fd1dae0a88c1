//go:build integration

package released

import (
	"go/ast"
	"strconv"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// codes returns a line for each code of a message, and for each of its values. A test of package phrase
// ensures that they are literals.
func codes(t *testing.T, p *program) (lines []string) {
	t.Helper()
	p.forEachCall(t, module, func(function string, args []ast.Expr) {
		if function != "phrase.New" && function != "phrase.Errorf" {
			return
		}
		code := "code " + literal(args[0])
		lines = append(lines, code)
		_, verbs := phrase.Parse(literal(args[1]))
		for _, verb := range verbs {
			if verb.Name != "" {
				lines = append(lines, code+" value "+verb.Name)
			}
		}
	})
	return lines
}

// instruments returns the SDK's metrics for OpenTelemetry, and their attributes.
func instruments(t *testing.T, p *program) (lines []string) {
	t.Helper()
	p.forEachCall(t, module+"client/rollcallotel", func(function string, args []ast.Expr) {
		if len(args) == 0 {
			return
		}
		qualifier, method, _ := strings.Cut(function, ".")
		if name := literal(args[0]); qualifier == "attribute" {
			lines = append(lines, "otel attribute "+name)
		} else if strings.HasPrefix(name, "rollcall.") {
			lines = append(lines, "otel metric "+name+" is "+method)
		}
	})
	return lines
}

// literal returns the value of a string literal or of a sum of them, and "" for other expressions.
func literal(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BinaryExpr:
		return literal(e.X) + literal(e.Y)
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // empty for a number
		return text
	default:
		return ""
	}
}
