package arch

import (
	"go/ast"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// rareFields has the fields of the log that the manual does not list, by package. Add one only if no field of
// the manual fits.
var rareFields = map[string][]string{
	"internal/configs/initial":   {"name"},
	"internal/frontend/grpcapi":  {"first_client_id", "kept", "per_second"},
	"internal/naming/health":     {"grace", "healthy"},
	"internal/sites":             {"added", "replaced", "removed", "forced"},
	"internal/storage/consensus": {"join", "expected", "survivors", "index", "made_at"},
	"internal/storage/datadir":   {"format", "free_bytes"},
	"internal/storage/history":   {"history"},
	"internal/storage/recovery":  {"connections", "damaged", "lost", "missing"},
	"internal/tools/mirror":      {"deleted"},
	"internal/transport/certs":   {"not_after"},

	"internal/frontend/httpapi/ops": {"made_at"},
}

// TestLogFields checks that the server logs with the fields of the manual, so that operators find a
// member or a service under one name.
func TestLogFields(t *testing.T) {
	var documented []string
	for _, row := range rowsOfSection(t, "docs/operations.md", "### Fields of the log") {
		documented = append(documented, spans(row[0])...)
	}
	used := make(map[string]bool)
	for _, p := range list(t) {
		if !p.ours() || !inTree(p.name(), "internal") && p.name() != "server" {
			continue
		}
		for _, s := range sources(t, p) {
			ast.Inspect(s.tree, func(n ast.Node) bool {
				fields := logFields(n)
				for i, field := range fields {
					used[field] = true
					if !slices.Contains(documented, field) && !slices.Contains(rareFields[p.name()], field) {
						t.Errorf("%s: the log has no field %q; choose one from docs/operations.md", s.at(n), field)
					}
					if slices.Contains(fields[:i], field) {
						t.Errorf("%s: the field %q is given twice", s.at(n), field)
					}
				}
				return true
			})
		}
	}
	for _, field := range documented {
		if !used[field] {
			t.Errorf("docs/operations.md lists the field %q, which no message has", field)
		}
	}
}

// logFields returns the names of the fields if n is a call of a logger. It recognizes loggers by their
// names, which end in log or logger.
func logFields(n ast.Node) (fields []string) {
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return nil
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || !isLogger(method.X) {
		return nil
	}
	var first int
	switch method.Sel.Name {
	case "With":
	case "Debug", "Info", "Warn", "Error":
		first = 1 // after the message
	default:
		return nil
	}
	for i := first; i < len(call.Args); i += 2 {
		if literal, ok := call.Args[i].(*ast.BasicLit); ok {
			field, _ := strconv.Unquote(literal.Value) // an empty name is reported too
			fields = append(fields, field)
		}
	}
	return fields
}

func isLogger(e ast.Expr) bool {
	if field, ok := e.(*ast.SelectorExpr); ok {
		e = field.Sel
	}
	name, ok := e.(*ast.Ident)
	return ok && strings.HasSuffix(strings.TrimSuffix(strings.ToLower(name.Name), "ger"), "log")
}
