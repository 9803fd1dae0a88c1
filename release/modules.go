package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/google/licensecheck"
)

// A module is a library inside the program.
type module struct {
	path, version string
	texts         map[string][]byte // licences and notices by their path in the module
}

// modules are the libraries of all platforms, by path. The Go standard library is "std".
type modules map[string]*module

// findModules adds the libraries of the program for one platform.
func (r *release) findModules(ctx context.Context, platform string, found modules) error {
	version, err := r.command(ctx, nil, "go", "env", "GOVERSION")
	if err != nil {
		return err
	}
	goroot, err := r.command(ctx, nil, "go", "env", "GOROOT")
	if err != nil {
		return err
	}
	if err := found.add("std", strings.TrimPrefix(strings.TrimSpace(version), "go"), strings.TrimSpace(goroot), ""); err != nil {
		return err
	}
	out, err := r.command(ctx, target(platform), "go", "list", "-deps", "-tags", buildTags, "-json=Dir,Module", "./cmd/rollcall")
	if err != nil {
		return err
	}
	for packages := json.NewDecoder(strings.NewReader(out)); ; {
		var p struct {
			Dir    string
			Module *struct {
				Path, Version, Dir string
				Main               bool
			}
		}
		if err := packages.Decode(&p); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if p.Module == nil || p.Module.Main {
			continue
		}
		inside, err := filepath.Rel(p.Module.Dir, p.Dir)
		if err != nil {
			return err
		}
		if err := found.add(p.Module.Path, p.Module.Version, p.Module.Dir, inside); err != nil {
			return err
		}
	}
}

var licenceFile = regexp.MustCompile(`(?i)^(licen[cs]es?|copying|copyright|notice|patents)([-._].*)?$`)

// add notes a package of a module, with the licences of its folder and of those above. Some
// modules have code of others in a folder with a licence of its own.
func (m modules) add(path, version, dir, inside string) error {
	found := m[path]
	if found == nil {
		found = &module{path: path, version: version, texts: make(map[string][]byte)}
		m[path] = found
	}
	for ; ; inside = filepath.Dir(inside) {
		entries, err := os.ReadDir(filepath.Join(dir, inside))
		if err != nil {
			return err
		}
		for _, e := range entries {
			name := filepath.ToSlash(filepath.Join(inside, e.Name()))
			if found.texts[name] != nil || !e.Type().IsRegular() || !licenceFile.MatchString(e.Name()) || strings.HasSuffix(name, ".go") {
				continue
			}
			if found.texts[name], err = os.ReadFile(filepath.Join(dir, inside, e.Name())); err != nil {
				return err
			}
		}
		if inside == "" || inside == "." {
			break
		}
	}
	if len(found.texts) == 0 {
		return fmt.Errorf("module %s has no licence file, so it cannot be passed on", path)
	}
	return nil
}

// sorted returns the modules by path.
func (m modules) sorted() []*module {
	var all []*module
	for _, path := range slices.Sorted(maps.Keys(m)) {
		all = append(all, m[path])
	}
	return all
}

// identifiers returns the SPDX identifiers of the licences that the texts contain, sorted.
func (m *module) identifiers() []string {
	found := make(map[string]bool)
	for _, text := range m.texts {
		for _, match := range licensecheck.Scan(text).Match {
			if !match.IsURL && match.ID != "GooglePatentsFile" { // a grant beside the licence, without an identifier
				found[match.ID] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

const thirdPartyFile = "THIRD-PARTY-LICENSES.txt"

// thirdPartyLicences returns the content of thirdPartyFile, which has to go with the program.
func (r *release) thirdPartyLicences(found modules) ([]byte, error) {
	web, err := consoleLicences(r.source)
	if err != nil {
		return nil, err
	}
	return append(found.licences(), web...), nil
}

// printLicences writes the content of thirdPartyFile for the platform of this machine.
func (r *release) printLicences(ctx context.Context, w io.Writer) error {
	found := make(modules)
	if err := r.findModules(ctx, runtime.GOOS+"/"+runtime.GOARCH, found); err != nil {
		return err
	}
	text, err := r.thirdPartyLicences(found)
	if err != nil {
		return err
	}
	_, err = w.Write(text)
	return err
}

// licences returns the licences of the Go modules.
func (m modules) licences() []byte {
	var text bytes.Buffer
	fmt.Fprintln(&text, "Rollcall contains the libraries below. Each was taken unchanged from the Go module of that name and version.")
	for _, module := range m.sorted() {
		fmt.Fprintf(&text, "\n%s\n%s %s (%s)\n", strings.Repeat("=", 80), module.path, module.version, strings.Join(module.identifiers(), ", "))
		for _, name := range slices.Sorted(maps.Keys(module.texts)) {
			fmt.Fprintf(&text, "\n---- %s\n\n%s\n", name, bytes.TrimSpace(module.texts[name]))
		}
	}
	return text.Bytes()
}

// consoleLicences returns the licences of the JavaScript libraries that the program embeds.
func consoleLicences(source string) ([]byte, error) {
	web := os.DirFS(filepath.Join(source, "internal", "frontend"))
	names, err := fs.Glob(web, "*/web/*/LICENSE")
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	for _, name := range names {
		licence, err := fs.ReadFile(web, name)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&text, "\n%s\n%s (JavaScript, in the web console or the manual)\n\n%s\n", strings.Repeat("=", 80), filepath.Base(filepath.Dir(name)), bytes.TrimSpace(licence))
	}
	return text.Bytes(), nil
}
