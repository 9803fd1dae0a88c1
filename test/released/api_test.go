//go:build integration

package released

import (
	"fmt"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// goAPI returns a line for each exported name of the packages that users may import.
func goAPI(t *testing.T, p *program) []string {
	t.Helper()
	var lines []string
	for _, pkg := range p.public(t) {
		d := describer{pkg: pkg, prefix: "go " + strings.TrimPrefix(pkg.Path(), module) + " "}
		for _, name := range pkg.Scope().Names() {
			if token.IsExported(name) {
				d.object(pkg.Scope().Lookup(name))
			}
		}
		lines = append(lines, d.lines...)
	}
	return lines
}

// A describer writes lines about one package.
type describer struct {
	pkg    *types.Package
	prefix string
	lines  []string
}

func (d *describer) add(format string, args ...any) {
	d.lines = append(d.lines, d.prefix+fmt.Sprintf(format, args...))
}

// text is the type as users write it, without the names of parameters, which nobody depends on.
func (d *describer) text(t types.Type) string {
	return types.TypeString(unnamed(t), func(p *types.Package) string {
		if p == d.pkg {
			return ""
		}
		return strings.TrimPrefix(p.Path(), module)
	})
}

func (d *describer) object(o types.Object) {
	switch o := o.(type) {
	case *types.Const:
		d.add("const %s %s = %s", o.Name(), d.text(o.Type()), o.Val().ExactString())
	case *types.Var:
		d.add("var %s %s", o.Name(), d.text(o.Type()))
	case *types.Func:
		d.add("func %s %s", o.Name(), d.text(o.Type()))
	case *types.TypeName:
		d.typeName(o)
	}
}

func (d *describer) typeName(o *types.TypeName) {
	if o.IsAlias() {
		d.add("type %s = %s", o.Name(), d.text(types.Unalias(o.Type())))
		if part := internalStruct(o.Type()); part != nil {
			d.fields(o.Name(), part)
		}
		return
	}
	switch under := o.Type().Underlying().(type) {
	case *types.Struct:
		d.add("type %s struct", o.Name())
		d.fields(o.Name(), under)
		if types.Comparable(o.Type()) {
			d.add("comparable %s", o.Name())
		}
	case *types.Interface:
		// A new method breaks those who implement the interface, unless nobody else can.
		methods := "open"
		for m := range under.Methods() {
			if !m.Exported() {
				methods = "closed"
			}
		}
		if methods == "open" {
			d.add("type %s %s", o.Name(), d.text(under))
			return
		}
		d.add("type %s interface with unexported methods", o.Name())
	default:
		d.add("type %s %s", o.Name(), d.text(under))
	}
	methods := types.NewMethodSet(types.NewPointer(o.Type()))
	if types.IsInterface(o.Type()) {
		methods = types.NewMethodSet(o.Type())
	}
	for m := range methods.Methods() {
		if m.Obj().Exported() {
			d.add("method %s.%s %s", o.Name(), m.Obj().Name(), d.text(m.Type()))
		}
	}
	for m := range types.NewMethodSet(o.Type()).Methods() {
		if m.Obj().Exported() && !types.IsInterface(o.Type()) {
			d.add("value method %s.%s", o.Name(), m.Obj().Name())
		}
	}
}

// fields describes the fields of a struct, and those of its parts whose type has no name that
// users can write: they set them through the whole.
func (d *describer) fields(path string, s *types.Struct) {
	for f := range s.Fields() {
		if !f.Exported() {
			continue
		}
		name := path + "." + f.Name()
		if part := internalStruct(f.Type()); part != nil {
			d.fields(name, part)
			continue
		}
		d.add("field %s %s", name, d.text(f.Type()))
	}
}

// internalStruct returns t if it is a struct of an internal package, and otherwise nil.
func internalStruct(t types.Type) *types.Struct {
	named, ok := types.Unalias(t).(*types.Named)
	if !ok || named.Obj().Pkg() == nil || !isInternal(named.Obj().Pkg().Path()) {
		return nil
	}
	s, _ := named.Underlying().(*types.Struct)
	return s
}

// unnamed returns t without the names of parameters and results.
func unnamed(t types.Type) types.Type {
	switch t := t.(type) {
	case *types.Signature:
		return types.NewSignatureType(nil, nil, nil, unnamedTuple(t.Params()), unnamedTuple(t.Results()), t.Variadic())
	case *types.Pointer:
		return types.NewPointer(unnamed(t.Elem()))
	case *types.Slice:
		return types.NewSlice(unnamed(t.Elem()))
	case *types.Map:
		return types.NewMap(unnamed(t.Key()), unnamed(t.Elem()))
	case *types.Interface:
		methods := make([]*types.Func, 0, t.NumMethods())
		for m := range t.Methods() {
			methods = append(methods, types.NewFunc(token.NoPos, m.Pkg(), m.Name(), unnamed(m.Signature()).(*types.Signature)))
		}
		if t.NumEmbeddeds() > 0 && !t.IsMethodSet() {
			return t // a constraint
		}
		return types.NewInterfaceType(methods, nil).Complete()
	default:
		return t
	}
}

func unnamedTuple(t *types.Tuple) *types.Tuple {
	vars := make([]*types.Var, 0, t.Len())
	for v := range t.Variables() {
		vars = append(vars, types.NewParam(token.NoPos, nil, "", unnamed(v.Type())))
	}
	return types.NewTuple(vars...)
}
