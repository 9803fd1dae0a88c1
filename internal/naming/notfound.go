package naming

import (
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// These refusals are exported for APIs that report a missing object before they read the other
// parameters. Such an API must not go on to call the core: the object may exist by then.

// NoServiceToUpdate returns the refusal of [Core.UpdateService] for a service that does not exist.
func NoServiceToUpdate(key registry.ServiceKey) error {
	return command.Refuse(command.ServiceNotFound, "serviceName", key.Grouped(), "service %s not found!", key.Grouped())
}

// NoServiceForCluster returns the refusal of [Core.SetCluster] for a service that does not exist.
func NoServiceForCluster(key registry.ServiceKey) error {
	return command.Refuse(command.ServiceNotFound, "serviceName", key.Grouped(), "service not found:%s", key.Grouped())
}

// NoInstanceToPatch returns the refusal of [Core.Patch] for an instance that does not exist.
func NoInstanceToPatch(instance registry.InstanceKey) error {
	return command.Refuse(command.InstanceNotFound, "ip", instance.IP, "instance not found")
}
