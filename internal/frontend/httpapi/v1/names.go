package v1

import (
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// namespace returns the namespace of a request.
func namespace(p *httpd.Params) string {
	return registry.NamespaceID(p.Optional("namespaceId", ""))
}

// groupedName returns the group and the name of the service in a request, by the rules
// of 1.x for all calls below /v1/ns. The name is in serviceName, or in dom if that is
// blank. It may have the form group@@service; otherwise the group is in groupName.
// found is false if there is no name. The results are not validated; see [serviceKey].
//
// Spaces are removed only at the start of a group, because 1.4.8 trims the joined name
// (recorded: reg-name-trim).
func groupedName(p *httpd.Params) (group, name string, found bool) {
	name = p.Optional("serviceName", "")
	if name == "" {
		name = p.Optional("dom", "")
	}
	if name == "" {
		return "", "", false
	}
	if g, n, ok := registry.ParseGrouped(name); ok {
		return g, n, true
	}
	group, _ = p.Untrimmed("groupName")
	group = strings.TrimLeft(group, blanks)
	if group == "" {
		return registry.DefaultGroup, name, true
	}
	if g, rest, ok := registry.ParseGrouped(group); ok { // recorded: reg-group-bad
		return g, rest + registry.GroupSeparator + name, true
	}
	return group, name, true
}

// blanks are the characters that Java's String.trim removes.
const blanks = "\x00\x01\x02\x03\x04\x05\x06\x07\x08\t\n\v\f\r\x0e\x0f" +
	"\x10\x11\x12\x13\x14\x15\x16\x17\x18\x19\x1a\x1b\x1c\x1d\x1e\x1f "

// serviceKey returns the service of a request, or an error with the text of 1.4.8.
func serviceKey(p *httpd.Params) (registry.ServiceKey, error) {
	group, name, found := groupedName(p)
	if !found {
		if _, err := p.Required("serviceName"); err != nil {
			return registry.ServiceKey{}, err
		}
	}
	return checkedKey(namespace(p), group, name)
}

// checkedKey refuses an empty group or name. As in 1.4.8, a name that consists only of
// separators counts as empty.
func checkedKey(namespace, group, name string) (registry.ServiceKey, error) {
	if strings.ReplaceAll(name, registry.GroupSeparator, "") == "" {
		return registry.ServiceKey{}, command.Refuse(command.InvalidArgument, "serviceName", name,
			"Param 'serviceName' is illegal, it should be format as 'groupName@@serviceName'")
	}
	if group == "" {
		return registry.ServiceKey{}, command.Refuse(command.InvalidArgument, "serviceName", name,
			"Param 'serviceName' is illegal, groupName can't be empty")
	}
	return registry.ServiceKey{Namespace: namespace, Group: group, Name: name}, nil
}

// plainName returns the service name as answers show it, without the group. It cuts a
// name that contains another separator, as 1.4.8 does (recorded: reg-group-odd).
func plainName(key registry.ServiceKey) string {
	name, _, _ := strings.Cut(key.Name, registry.GroupSeparator)
	return name
}

// cluster returns the parameter clusterName, or its older spelling cluster, or the
// default cluster.
func cluster(p *httpd.Params) string {
	if name := p.Optional("clusterName", ""); name != "" {
		return name
	}
	return p.Optional("cluster", registry.DefaultCluster)
}
