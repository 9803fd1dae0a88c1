package modern

import (
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// A Check validates the names in a request before the handler runs. Which parameters hold
// names differs between calls. Source: Nacos' HttpParamExtractors.
type Check func(*httpd.Params) error

// CheckNaming checks the requests of most calls.
func CheckNaming(p *httpd.Params) error {
	if err := checkMetadata(p); err != nil {
		return err
	}
	return firstFault(
		registry.CheckNamespaceV2(getParam(p, "namespaceId")),
		checkService(alias(p, "serviceName", "serviceNameParam"), alias(p, "groupName", "groupNameParam")),
		registry.CheckClusterV2(alias(p, "clusterName", "cluster")),
		registry.CheckIPV2(getParam(p, "ip")),
		registry.CheckPortV2(alias(p, "port", "checkPort")),
	)
}

// CheckList checks look-ups.
func CheckList(p *httpd.Params) error {
	return firstFault(
		registry.CheckNamespaceV2(getParam(p, "namespaceId")),
		checkService(getParam(p, "serviceName"), getParam(p, "groupName")),
		checkClusters(getParam(p, "clusters")),
	)
}

// CheckBeat checks heartbeats, but not their bodies, which the handler reads.
func CheckBeat(p *httpd.Params) error {
	return firstFault(
		registry.CheckNamespaceV2(getParam(p, "namespaceId")),
		checkService(getParam(p, "serviceName"), getParam(p, "groupName")),
		registry.CheckIPV2(getParam(p, "ip")),
		registry.CheckPortV2(getParam(p, "port")),
	)
}

// CheckBatch checks changes of several instances.
func CheckBatch(p *httpd.Params) error {
	if err := checkMetadata(p); err != nil {
		return err
	}
	return CheckBeat(p)
}

// CheckNamespace checks the calls of the console.
func CheckNamespace(p *httpd.Params) error {
	return firstFault(
		registry.CheckNamespaceNameV2(getParam(p, "namespaceName")),
		registry.CheckNamespaceV2(alias(p, "namespaceId", "customNamespaceId")),
	)
}

// checkMetadata refuses malformed metadata, which Nacos checks first. The core limits its
// length.
func checkMetadata(p *httpd.Params) error {
	_, err := registry.ParseMetadata(getParam(p, "metadata"))
	return err
}

// checkService checks a service name, which may be group@@service.
func checkService(name, group string) error {
	if g, n, grouped := registry.ParseGrouped(name); grouped {
		name = n
		group = g
	}
	if err := registry.CheckServiceNameV2(name); err != nil {
		return err
	}
	return registry.CheckGroupV2(group)
}

func checkClusters(text string) error {
	for name := range strings.SplitSeq(text, ",") {
		if err := registry.CheckClusterV2(strings.TrimSpace(name)); err != nil {
			return err
		}
	}
	return nil
}

func getParam(p *httpd.Params, name string) string {
	value, _ := p.Get(name)
	return value
}

// alias returns the parameter name, or if it is empty the parameter other.
func alias(p *httpd.Params, name, other string) string {
	if value := getParam(p, name); value != "" {
		return value
	}
	return getParam(p, other)
}

func firstFault(faults ...error) error {
	for _, err := range faults {
		if err != nil {
			return err
		}
	}
	return nil
}
