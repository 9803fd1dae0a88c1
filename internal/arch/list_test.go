package arch

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/rollcall-registry/rollcall"

// listedPackage is a package in the output of go list.
type listedPackage struct {
	ImportPath     string
	Dir            string
	Doc            string
	Standard       bool
	GoFiles        []string
	IgnoredGoFiles []string // files for other platforms
	Imports        []string
	TestImports    []string
	XTestImports   []string
}

// ours reports whether p belongs to this module.
func (p *listedPackage) ours() bool { return inTree(p.ImportPath, module) }

// name returns the path of p within the module.
func (p *listedPackage) name() string {
	return strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, module), "/")
}

// library reports whether path belongs neither to this module nor to the standard library.
func library(path string) bool {
	first, _, _ := strings.Cut(path, "/")
	return strings.Contains(first, ".") && !inTree(path, module)
}

// inTree reports whether path is root or below it.
func inTree(path, root string) bool {
	return path == root || strings.HasPrefix(path, root+"/")
}

// list returns all packages of the module and their dependencies, by import path.
func list(t *testing.T) map[string]*listedPackage {
	t.Helper()
	packages, err := listOnce()
	if err != nil {
		t.Fatal(err)
	}
	return packages
}

// listOnce runs go list once for all tests.
var listOnce = sync.OnceValues(func() (map[string]*listedPackage, error) {
	cmd := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,Doc,Standard,GoFiles,IgnoredGoFiles,Imports,TestImports,XTestImports", "./...")
	cmd.Dir = filepath.Join("..", "..")
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, stderr.String())
	}
	packages := make(map[string]*listedPackage)
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p listedPackage
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return packages, nil
		} else if err != nil {
			return nil, err
		}
		packages[p.ImportPath] = &p
		if p.ours() {
			// The test cache does not see what go list reads. It does see this, and so notices new and changed files.
			if _, err := os.ReadDir(p.Dir); err != nil {
				return nil, err
			}
		}
	}
})

// dependencies returns the direct and indirect dependencies of p.
func dependencies(packages map[string]*listedPackage, p *listedPackage) map[string]bool {
	reached := make(map[string]bool)
	var visit func(path string)
	visit = func(path string) {
		if reached[path] || packages[path] == nil {
			return
		}
		reached[path] = true
		for _, next := range packages[path].Imports {
			visit(next)
		}
	}
	for _, path := range p.Imports {
		visit(path)
	}
	return reached
}

// source is a parsed file that is not a test.
type source struct {
	pkg   *listedPackage
	files *token.FileSet
	tree  *ast.File
}

// sources parses the files of a package, including those for other platforms.
func sources(t *testing.T, p *listedPackage) []source {
	t.Helper()
	var parsed []source
	for _, name := range slices.Concat(p.GoFiles, p.IgnoredGoFiles) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		files := token.NewFileSet()
		tree, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		parsed = append(parsed, source{p, files, tree})
	}
	return parsed
}

// at returns the position of a node as file:line.
func (s source) at(n ast.Node) string {
	pos := s.files.Position(n.Pos())
	return s.pkg.name() + "/" + filepath.Base(pos.Filename) + ":" + strconv.Itoa(pos.Line)
}
