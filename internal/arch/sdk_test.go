package arch

import (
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

// TestSDKDependencies checks that the SDK adds no modules to a program besides gRPC and those
// that gRPC needs.
func TestSDKDependencies(t *testing.T) {
	packages := list(t)
	for _, name := range light {
		p := packages[module+"/"+name]
		if p == nil {
			t.Errorf("there is no package %s", name)
			continue
		}
		for path := range dependencies(packages, p) {
			if library(path) && !slices.ContainsFunc(grpcModules, func(tree string) bool { return inTree(path, tree) }) {
				t.Errorf("%s needs %s", name, path)
			}
		}
	}
}
