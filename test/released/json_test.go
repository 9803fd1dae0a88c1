//go:build integration

package released

import (
	"cmp"
	"go/ast"
	"go/types"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// publicJSON returns the JSON names of the exported structs of the public packages.
func publicJSON(t *testing.T, p *program) (lines []string) {
	t.Helper()
	for _, pkg := range p.public(t) {
		for _, name := range pkg.Scope().Names() {
			if o, ok := pkg.Scope().Lookup(name).(*types.TypeName); ok && o.Exported() {
				if s, ok := o.Type().Underlying().(*types.Struct); ok {
					lines = append(lines, jsonNames("json "+strings.TrimPrefix(pkg.Path(), module)+" "+name+".", s)...)
				}
			}
		}
	}
	return lines
}

// webhooks returns the JSON names in the body of a webhook, and the types of events.
func webhooks(t *testing.T, p *program) []string {
	t.Helper()
	scope := p.check(t, module+"internal/notify", nil).Scope()
	event := scope.Lookup("event")
	if event == nil {
		t.Fatal("package notify has no type event; name the type of a webhook's body here")
	}
	lines := jsonNames("json webhook ", event.Type().Underlying().(*types.Struct))
	for _, name := range scope.Names() {
		if c, ok := scope.Lookup(name).(*types.Const); ok && strings.HasPrefix(name, "type") && name != "typeRestored" { // which only chats get
			lines = append(lines, "webhook type "+c.Val().ExactString())
		}
	}
	return lines
}

// commandJSON returns the JSON names that the commands declare for --json. Many of their structs have no name,
// so a line names only the package.
func commandJSON(t *testing.T, p *program) (lines []string) {
	t.Helper()
	for name := range p.packages {
		if !strings.HasPrefix(name, module+"internal/cli/") || path.Base(name) == "remote" { // which prints none of its structs
			continue
		}
		info := &types.Info{Types: make(map[ast.Expr]types.TypeAndValue)}
		p.check(t, name, info)
		for expr, value := range info.Types {
			if _, ok := expr.(*ast.StructType); ok && strings.Contains(value.Type.String(), `json:\"`) {
				lines = append(lines, jsonNames("json cli/"+path.Base(name)+" ", value.Type.(*types.Struct))...)
			}
		}
	}
	return lines
}

// jsonNames returns a line for each name that encoding/json gives to the fields of s, and another if the field is
// never omitted. outer has the structs that contain s.
func jsonNames(prefix string, s *types.Struct, outer ...*types.Struct) (lines []string) {
	if slices.Contains(outer, s) {
		return nil
	}
	outer = append(slices.Clip(outer), s)
	for i := range s.NumFields() {
		f := s.Field(i)
		name, options, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		kind, part := jsonKind(f.Type())
		if f.Embedded() && name == "" && part != nil {
			lines = append(lines, jsonNames(prefix, part, outer...)...)
			continue
		}
		if !f.Exported() || name == "-" || kind == "" {
			continue
		}
		name = prefix + cmp.Or(name, f.Name())
		if strings.Contains(options, "string") {
			kind = "string"
		}
		lines = append(lines, name+" is "+kind)
		if !strings.Contains(options, "omit") {
			lines = append(lines, name+" never omitted")
		}
		if part != nil && strings.HasSuffix(kind, "object") {
			lines = append(lines, jsonNames(name+".", part, outer...)...)
		}
	}
	return lines
}

// jsonKind returns what a type is in JSON, or "" if it has no encoding, and the struct within it. A private struct is
// an "object". A public one goes by its name, because it has lines of its own.
func jsonKind(t types.Type) (string, *types.Struct) {
	switch under := t.Underlying().(type) {
	case *types.Pointer:
		return jsonKind(under.Elem())
	case *types.Slice:
		kind, part := jsonKind(under.Elem())
		return "[]" + kind, part
	case *types.Map:
		kind, part := jsonKind(under.Elem())
		return "map of " + kind, part
	case *types.Struct:
		if named, ok := types.Unalias(t).(*types.Named); ok && named.Obj().Exported() && !isInternal(named.Obj().Pkg().Path()) {
			return types.TypeString(named, (*types.Package).Name), under
		}
		return "object", under
	case *types.Basic:
		if under.Info()&types.IsNumeric != 0 {
			return "number", nil
		}
		return under.Name(), nil
	case *types.Signature, *types.Chan:
		return "", nil
	default:
		return "any", nil
	}
}
