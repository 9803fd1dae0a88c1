package arch

import (
	"maps"
	"slices"
	"testing"
)

// light are the packages of the SDK that need no modules besides those of gRPC.
var light = []string{
	"client", "client/balance", "client/clienttest", "client/configs", "client/configs/configstest",
	"client/lifecycle", "client/rollcallgrpc", "client/rollcallhttp",
}

// grpcModules are gRPC and the modules that it needs.
var grpcModules = []string{
	"google.golang.org/grpc", "google.golang.org/protobuf", "google.golang.org/genproto/googleapis/rpc",
	"golang.org/x/net", "golang.org/x/sys", "golang.org/x/text",
}

// testModules are the further modules that the tests of the light packages may use.
var testModules = []string{"go.uber.org/goleak", "pgregory.net/rapid"}

// TestSDKDependencies checks that the SDK adds no modules to a program besides gRPC and those that gRPC needs.
// It also checks the tests of each imported package, because a user's `go mod tidy` downloads their modules.
func TestSDKDependencies(t *testing.T) {
	packages := list(t)
	for _, name := range light {
		p := packages[module+"/"+name]
		if p == nil {
			t.Errorf("there is no package %s", name)
			continue
		}
		if path := otherLibrary(packages, p.ImportPath, grpcModules); path != "" {
			t.Errorf("%s needs %s", name, path)
		}
		imported := dependencies(packages, p)
		imported[p.ImportPath] = true
		for path := range imported {
			tested := packages[path]
			if !tested.ours() {
				continue
			}
			for _, used := range slices.Concat(tested.TestImports, tested.XTestImports) {
				if path := otherLibrary(packages, used, slices.Concat(grpcModules, testModules)); path != "" {
					t.Errorf("users of %s download %s, because a test of %s imports %s; move that test to test/sdk or client/internal/transporttest",
						name, path, tested.name(), used)
				}
			}
		}
	}
}

// otherLibrary returns a library outside the allowed trees that an import of path needs, or "".
func otherLibrary(packages map[string]*listedPackage, path string, allowed []string) string {
	needed := []string{path}
	if packages[path] != nil { // the list lacks libraries that only tests import
		needed = slices.AppendSeq(needed, maps.Keys(dependencies(packages, packages[path])))
	}
	slices.Sort(needed)
	for _, other := range needed {
		if library(other) && !slices.ContainsFunc(allowed, func(tree string) bool { return inTree(other, tree) }) {
			return other
		}
	}
	return ""
}
