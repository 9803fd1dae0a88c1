//go:build integration

package released

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const module = "github.com/rollcall-registry/rollcall/"

// A program gives the source and the types of the public packages, the commands, and all that they import.
type program struct {
	packages map[string]listedPackage // by import path
	files    *token.FileSet
	imports  types.Importer
}

// A listedPackage is an answer of go list.
type listedPackage struct {
	ImportPath, Export, Name, Dir string
	GoFiles                       []string
	DepOnly                       bool
}

func loadProgram(t *testing.T) *program {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-json=ImportPath,Export,Name,Dir,GoFiles,DepOnly",
		"./client/...", "./server", "./servertest", "./api/...", "./internal/cli")
	cmd.Dir = "../.."
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	p := &program{packages: make(map[string]listedPackage), files: token.NewFileSet()}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var listed listedPackage
		if err := list.Decode(&listed); err != nil {
			t.Fatal(err)
		}
		p.packages[listed.ImportPath] = listed
	}
	p.imports = importer.ForCompiler(p.files, "gc", func(path string) (io.ReadCloser, error) { return os.Open(p.packages[path].Export) })
	return p
}

func isInternal(path string) bool { return strings.Contains(path, "/internal/") }

// public returns the packages that users may import.
func (p *program) public(t *testing.T) (found []*types.Package) {
	t.Helper()
	for path, listed := range p.packages {
		if listed.DepOnly || listed.Name == "main" || isInternal(path) {
			continue
		}
		pkg, err := p.imports.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		found = append(found, pkg)
	}
	return found
}

// parse returns the source of a package, without its tests.
func (p *program) parse(t *testing.T, path string) (files []*ast.File) {
	t.Helper()
	for _, name := range p.packages[path].GoFiles {
		file, err := parser.ParseFile(p.files, filepath.Join(p.packages[path].Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

// check returns a package with its unexported names, which its compiled form lacks. info may be nil.
func (p *program) check(t *testing.T, path string, info *types.Info) *types.Package {
	t.Helper()
	config := types.Config{Importer: p.imports}
	pkg, err := config.Check(path, p.files, p.parse(t, path), info)
	if err != nil {
		t.Fatal(err)
	}
	return pkg
}

// forEachCall visits the calls in the packages whose path begins with prefix. function has the form "phrase.New".
func (p *program) forEachCall(t *testing.T, prefix string, visit func(function string, args []ast.Expr)) {
	t.Helper()
	for path := range p.packages {
		if !strings.HasPrefix(path, prefix) {
			continue
		}
		for _, file := range p.parse(t, path) {
			for node := range ast.Preorder(file) {
				if call, ok := node.(*ast.CallExpr); ok {
					function := types.ExprString(call.Fun)
					if _, local := call.Fun.(*ast.Ident); local {
						function = file.Name.Name + "." + function
					}
					visit(function, call.Args)
				}
			}
		}
	}
}
