package arch

import (
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strings"
	"testing"
)

// TestCoreIsDeterministic checks that the pure cores read no clock and start no goroutines,
// so that their state depends only on their input.
func TestCoreIsDeterministic(t *testing.T) {
	cores := []string{"internal/naming/registry", "internal/configs/catalog", "internal/problem/judge", "internal/backups/start"}
	clock := []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick"}
	for _, p := range list(t) {
		if !p.ours() || !slices.ContainsFunc(cores, func(core string) bool { return inTree(p.name(), core) }) {
			continue
		}
		for _, s := range sources(t, p) {
			ast.Inspect(s.tree, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.GoStmt:
					t.Errorf("%s: a go statement; the core runs in its caller's goroutine", s.at(n))
				case *ast.SelectorExpr:
					if pkg, ok := n.X.(*ast.Ident); ok && pkg.Name == "time" && slices.Contains(clock, n.Sel.Name) {
						t.Errorf("%s: time.%s; the time is in the command", s.at(n), n.Sel.Name)
					}
				}
				return true
			})
		}
	}
}

// allowed contains the exceptions of TestNoMutableState with their reasons, by package and name.
var allowed = map[string]string{
	"internal/transport/httpd.unreadable": "a route that is compared by its address and never written to",
}

// TestNoMutableState checks that packages have no mutable global variables, because several
// servers in a process would share them. Errors, compiled patterns, pools and tables that are
// never written are allowed.
func TestNoMutableState(t *testing.T) {
	seen := make(map[string]bool)
	for _, p := range list(t) {
		if !p.ours() {
			continue
		}
		files := sources(t, p)
		written := writes(files)
		for _, s := range files {
			for _, v := range packageVars(s) {
				id := p.name() + "." + v.name
				seen[id] = true
				if fault := v.fault(written); fault != "" && allowed[id] == "" {
					t.Errorf("%s: %s %s; a second server in the process would share it", s.at(v.node), id, fault)
				}
			}
		}
	}
	for id := range allowed {
		if !seen[id] {
			t.Errorf("%s does not exist; remove it from allowed", id)
		}
	}
}

// packageVar is a package-level variable.
type packageVar struct {
	name     string
	node     ast.Node
	typ      ast.Expr // may be nil
	value    ast.Expr // may be nil
	embedded bool     // set by go:embed
}

func packageVars(s source) []packageVar {
	var vars []packageVar
	for _, d := range s.tree.Decls {
		decl, ok := d.(*ast.GenDecl)
		if !ok || decl.Tok != token.VAR {
			continue
		}
		for _, spec := range decl.Specs {
			spec, ok := spec.(*ast.ValueSpec)
			if !ok {
				continue
			}
			embedded := embeds(decl.Doc) || embeds(spec.Doc)
			for i, name := range spec.Names {
				v := packageVar{name: name.Name, node: name, typ: spec.Type, embedded: embedded}
				if i < len(spec.Values) {
					v.value = spec.Values[i]
				}
				vars = append(vars, v)
			}
		}
	}
	return vars
}

func embeds(doc *ast.CommentGroup) bool {
	return doc != nil && slices.ContainsFunc(doc.List, func(c *ast.Comment) bool { return strings.HasPrefix(c.Text, "//go:embed ") })
}

// constructors are functions whose results are immutable.
var constructors = []string{
	"errors.New", "fmt.Errorf", "phrase.Errorf", "regexp.MustCompile", "strings.NewReplacer", "template.Must",
	"netip.MustParseAddr", "netip.MustParsePrefix", "netip.AddrFrom4", "reflect.TypeFor", "crc32.MakeTable", "maphash.MakeSeed", "unique.Make",
}

// fault returns why v counts as mutable, or an empty text if it does not.
func (v packageVar) fault(written map[string]bool) string {
	switch {
	case v.name == "_", v.embedded, isPool(v):
		return ""
	case written[v.name]:
		return "is written to"
	case v.value == nil:
		return "has no initial value, so something must write to it"
	case isConstant(v.value):
		return ""
	default:
		return fmt.Sprintf("is initialized by a call that is not one of %s", strings.Join(constructors, ", "))
	}
}

// isPool reports whether v is a sync.Pool. Sharing one has no visible effect.
func isPool(v packageVar) bool {
	typ := v.typ
	if lit, ok := v.value.(*ast.CompositeLit); ok {
		typ = lit.Type
	}
	return typ != nil && selector(typ) == "sync.Pool"
}

// isConstant reports whether an expression has a value without shared state: it consists of
// literals, functions, conversions and calls of constructors.
func isConstant(value ast.Expr) bool {
	constant := true
	ast.Inspect(value, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false // it runs later
		case *ast.CallExpr:
			if _, computed := n.Fun.(*ast.FuncLit); computed {
				return false // it computes a table; writes finds later changes
			}
			constant = constant && (isConversion(n.Fun) || slices.Contains(constructors, selector(n.Fun)))
		}
		return constant
	})
	return constant
}

// isConversion reports whether a called expression is a type, or a builtin without side effects.
func isConversion(fun ast.Expr) bool {
	switch fun := fun.(type) {
	case *ast.ArrayType, *ast.MapType, *ast.InterfaceType, *ast.FuncType:
		return true
	case *ast.ParenExpr:
		_, pointer := fun.X.(*ast.StarExpr)
		return pointer
	case *ast.Ident:
		return slices.Contains([]string{"string", "byte", "rune", "int", "int64", "uint64", "uint32", "float64", "len", "min", "max"}, fun.Name)
	default:
		return false
	}
}

// selector returns an expression of the form pkg.Name or pkg.Name[T] as pkg.Name, and an empty
// text for others.
func selector(e ast.Expr) string {
	if index, ok := e.(*ast.IndexExpr); ok {
		e = index.X
	}
	sel, ok := e.(*ast.SelectorExpr)
	if !ok {
		return ""
	}
	pkg, ok := sel.X.(*ast.Ident)
	if !ok {
		return ""
	}
	return pkg.Name + "." + sel.Sel.Name
}

// writes returns the names of the variables that a function of the package assigns to, clears or
// takes the address of. It ignores scopes: if it reports a global variable because of a local one
// with the same name, rename the local one.
func writes(files []source) map[string]bool {
	written := make(map[string]bool)
	mark := func(e ast.Expr) {
		if name := root(e); name != "" {
			written[name] = true
		}
	}
	for _, s := range files {
		for _, d := range s.tree.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok {
				continue
			}
			ast.Inspect(f, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.AssignStmt:
					if n.Tok != token.DEFINE {
						for _, left := range n.Lhs {
							mark(left)
						}
					}
				case *ast.IncDecStmt:
					mark(n.X)
				case *ast.UnaryExpr:
					if n.Op == token.AND {
						mark(n.X)
					}
				case *ast.CallExpr:
					if builtin, ok := n.Fun.(*ast.Ident); ok && len(n.Args) > 0 && slices.Contains([]string{"delete", "clear", "copy"}, builtin.Name) {
						mark(n.Args[0])
					}
				}
				return true
			})
		}
	}
	return written
}

// root returns the variable at the start of an expression such as v.f[i].
func root(e ast.Expr) string {
	for {
		switch x := e.(type) {
		case *ast.Ident:
			return x.Name
		case *ast.SelectorExpr:
			e = x.X
		case *ast.IndexExpr:
			e = x.X
		case *ast.SliceExpr:
			e = x.X
		case *ast.StarExpr:
			e = x.X
		case *ast.ParenExpr:
			e = x.X
		default:
			return ""
		}
	}
}
