package registry

import "github.com/rollcall-registry/rollcall/internal/command"

// ResolveServiceName returns the group and name of a service in a request of API 2.x or
// later. The group may be in its own field, in front of the name (group@@service), in both if
// they are equal, or absent.
//
// It checks no more than that; see [CheckServiceNameV2] and [CheckGroupV2]. An empty
// name without a separator is returned as it is.
func ResolveServiceName(group, name string) (resolvedGroup, resolvedName string, err error) {
	prefix, rest, grouped := ParseGrouped(name)
	switch {
	case !grouped && group == "":
		return DefaultGroup, name, nil
	case !grouped:
		return group, name, nil
	case prefix == "":
		return "", "", command.Refuse(command.InvalidArgument, "serviceName", name, "Param 'serviceName' is illegal, groupName can't be empty")
	case rest == "":
		return "", "", command.Refuse(command.InvalidArgument, "serviceName", name,
			"Param 'serviceName' is illegal, it should be format as 'groupName@@serviceName'")
	case group != "" && group != prefix:
		return "", "", command.Refuse(command.InvalidArgument, "groupName", group,
			"Param 'groupName' is illegal, it is '%s' while serviceName '%s' names the group '%s'", group, name, prefix)
	}
	return prefix, rest, nil
}
