package phrase_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// detailsWithoutWords are the details that need no code, because they consist of names, parameters or a user's own text.
// Each has its package and its expression.
var detailsWithoutWords = []string{
	"registry: c.ID", "registry: c.Namespace.ID", "registry: cluster.Name", "registry: mark.describe()", "traffic: network.String()",
	`registry: c.Entry + "=" + c.Value`, `registry: "nacos-generation=" + strconv.Itoa(int(c.Value))`,
	"audit: detail", "audit: file", "audit: e.Message", `audit: fmt.Sprintf("%.128s", f.App)`,
	// The console shows the version instead.
	"audit: describe(version)",
	// These are copies.
	"registry: r.text()", "detect: strings.Clone(c.Cause.Detail)",
}

// TestDetailsHaveCodes finds the details in the history that a Chinese page would show in English.
func TestDetailsHaveCodes(t *testing.T) {
	forEachNode(t, func(files *token.FileSet, file *ast.File, node ast.Node) {
		var detail ast.Expr
		switch node := node.(type) {
		case *ast.CompositeLit:
			if hasType(node, "Cause", "Event", "Note") && fieldOf(node, "DetailCode") == nil {
				detail = fieldOf(node, "Detail")
			}
		case *ast.BlockStmt:
			if assignedIn(node, "DetailCode") == nil && usesCauses(file) {
				detail = assignedIn(node, "Detail")
			}
		}
		if detail == nil {
			return
		}
		if name := file.Name.Name + ": " + types.ExprString(detail); !slices.Contains(detailsWithoutWords, name) {
			t.Errorf("%s: the detail has no code; use phrase.New, or add `%s` to detailsWithoutWords", files.Position(detail.Pos()), name)
		}
	})
}

// TestOperationsHaveTexts checks that the console can translate the operation of each cause.
func TestOperationsHaveTexts(t *testing.T) {
	texts := read(t, consoleTexts+"zh.js")
	words := regexp.MustCompile(`^"([a-z][a-z -]+)"$`) // the routes of Nacos 0.9 keep their names, such as regDom
	forEachNode(t, func(files *token.FileSet, _ *ast.File, node ast.Node) {
		for _, op := range operationsIn(node) {
			if match := words.FindStringSubmatch(types.ExprString(op)); match != nil && !strings.Contains(texts, `"op.`+match[1]+`"`) {
				t.Errorf(`%s: add "op.%s" to en.js and zh.js in %s`, files.Position(op.Pos()), match[1], filepath.Clean(consoleTexts))
			}
		}
	})
}

// operationName matches the names of the variables, fields and constants that have an operation.
var operationName = regexp.MustCompile(`^op$|\.Op$|^[oO]p[A-Z]`)

// operationsIn returns the expressions with which a node may set the operation of a cause.
func operationsIn(node ast.Node) []ast.Expr {
	switch node := node.(type) {
	case *ast.CompositeLit:
		if op := fieldOf(node, "Op"); op != nil && hasType(node, "Cause") {
			return []ast.Expr{op}
		}
	case *ast.CallExpr:
		if name := lastName(node.Fun); strings.EqualFold(name, "cause") || name == "publish" {
			return node.Args
		}
	case *ast.AssignStmt:
		if operationName.MatchString(types.ExprString(node.Lhs[0])) {
			return node.Rhs
		}
	case *ast.ValueSpec:
		if node.Type == nil && operationName.MatchString(node.Names[0].Name) {
			return node.Values
		}
	}
	return nil
}

// lastName returns the name in an expression of the form name or x.name, or "".
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

func hasType(value *ast.CompositeLit, names ...string) bool {
	return slices.Contains(names, lastName(value.Type))
}

// fieldOf returns the value of a field, or nil.
func fieldOf(value *ast.CompositeLit, name string) ast.Expr {
	for _, element := range value.Elts {
		if field, ok := element.(*ast.KeyValueExpr); ok && lastName(field.Key) == name {
			return field.Value
		}
	}
	return nil
}

// assignedIn returns the first value that a block assigns to a field, or nil.
func assignedIn(block *ast.BlockStmt, field string) ast.Expr {
	for node := range ast.Preorder(block) {
		if assignment, ok := node.(*ast.AssignStmt); ok && lastName(assignment.Lhs[0]) == field {
			return assignment.Rhs[0]
		}
	}
	return nil
}

// usesCauses reports whether a file imports the package of causes. Package triage keeps a whole phrase in its details.
func usesCauses(file *ast.File) bool {
	return file.Name.Name != "triage" && slices.ContainsFunc(file.Imports, func(spec *ast.ImportSpec) bool {
		return strings.HasSuffix(spec.Path.Value, `/internal/command"`)
	})
}
