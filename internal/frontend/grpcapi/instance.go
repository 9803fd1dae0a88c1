package grpcapi

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/hosts"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// instance answers InstanceRequest. A client has one slot in each service: registering
// replaces what is in it, and deregistering empties it, whichever instance the request names.
// Nacos does the same.
func (x *call) instance() error {
	return x.change(func(key registry.ServiceKey, i registry.Instance) error {
		x.slot[0] = i
		return x.publish("register", key, x.slot[:])
	}, func(key registry.ServiceKey, i *grpcv2.Instance) error {
		x.client.hasDeregistered.Store(true)
		if i == nil {
			return x.client.api.core.Leave(x.changeContext(), x.cause("deregister"), key, x.client.id)
		}
		named := registry.Instance{IP: i.IP, Port: i.Port, Cluster: cmp.Or(trimBlank(i.Cluster.Value), registry.DefaultCluster)}
		named.Metadata, _ = registry.ParseMetadata(text(i.Metadata)) // invalid metadata names no entry
		return x.client.api.core.Leave(x.changeContext(), x.cause("deregister"), key, x.client.id, named)
	})
}

// persistent answers PersistentInstanceRequest. The instance is in the durable store and does
// not depend on the connection.
func (x *call) persistent() error {
	core := x.client.api.core
	return x.change(func(key registry.ServiceKey, i registry.Instance) error {
		i.Ephemeral = false
		i.Weight = registry.FitWeight(i.Weight)
		return core.Register(x.ctx, x.cause("register"), naming.Registration{Service: key, Instance: i}.Modern())
	}, func(key registry.ServiceKey, i *grpcv2.Instance) error {
		if i == nil {
			return nil
		}
		return core.DeregisterAddress(x.ctx, x.cause("deregister"), key, registry.InstanceKey{IP: i.IP, Port: i.Port}, false)
	})
}

// change answers a request that registers or deregisters one instance, depending on the
// request's member "type".
func (x *call) change(
	register func(registry.ServiceKey, registry.Instance) error,
	deregister func(registry.ServiceKey, *grpcv2.Instance) error,
) error {
	q, err := grpcv2.DecodeInstanceInto(x.Body, &x.decoded)
	if err != nil {
		return decoded(err)
	}
	if ok, err := x.admit(&q); !ok || err != nil {
		return err
	}
	key := keyOf(&q.Service)
	x.client.delayPushes(x.answer, key)
	switch q.Type.Value {
	case grpcv2.Register:
		var i registry.Instance
		if i, err = registrable(q.Instance, key); err == nil {
			err = register(key, i)
		}
	case grpcv2.Deregister:
		err = deregister(key, q.Instance)
	default:
		x.unsupported(q.Type)
		return nil
	}
	if err != nil {
		return err
	}
	x.auditCommand(&q, key)
	x.finish(q.Type.Value)
	return nil
}

// auditCommand records a request in the audit trail if it comes from a command, and not from an application.
func (x *call) auditCommand(q *grpcv2.InstanceRequest, key registry.ServiceKey) {
	audit := x.client.api.audit
	if x.who.app != opsv1.CommandApp || audit == nil || q.Instance == nil {
		return
	}
	op := "deregister"
	if q.Type.Value == grpcv2.Register {
		op = "register"
	}
	const format = `namespace=%q group=%q service=%q ip=%.300q port="%d"`
	audit(x.cause(op), fmt.Sprintf(format, key.Namespace, key.Group, key.Name, q.Instance.IP, q.Instance.Port))
}

// batch answers BatchInstanceRequest, which puts several instances into the client's slot in a
// service. Unlike for a single instance, cluster names with an underscore and any heartbeat
// times are accepted, as in Nacos.
func (x *call) batch() error {
	q, err := grpcv2.DecodeBatch(x.Body)
	if err != nil {
		return decoded(err)
	}
	if err := checkService(&q.Service); err != nil {
		return err
	}
	for _, i := range q.Instances {
		if err := checkMember(i, keyOf(&q.Service)); err != nil {
			return err
		}
	}
	if !x.complete(&q.Service) {
		return nil
	}
	if q.Type.Value != grpcv2.BatchRegister {
		x.unsupported(q.Type)
		return nil
	}
	if !q.Given {
		x.blank("instances")
		return nil
	}
	key := keyOf(&q.Service)
	x.client.delayPushes(x.answer, key)
	list := make([]registry.Instance, 0, len(q.Instances))
	for _, i := range q.Instances {
		converted, err := instanceOf(i, key)
		if err != nil {
			return err
		}
		list = append(list, converted)
	}
	if err := x.publish("batch register", key, list); err != nil {
		return err
	}
	x.finish(q.Type.Value)
	return nil
}

func (x *call) publish(op string, key registry.ServiceKey, instances []registry.Instance) error {
	isDeregistration := len(instances) == 0
	if !isDeregistration && (x.willBeRepeated() || x.client.api.core.IsClustered() && x.mayBeOutdated()) {
		return errAbandoned
	}
	_, err := x.client.api.core.Publish(x.changeContext(), x.cause(op), naming.Slot{Service: key, Client: x.client.id, Instances: instances})
	switch {
	case isDeregistration:
		x.client.hasDeregistered.Store(true)
	case err == nil && x.client.instanceIP.Load() == nil:
		x.client.instanceIP.Store(new(strings.Clone(registry.CanonicalIP(instances[0].IP))))
	}
	return err
}

// finish answers a request that has succeeded.
func (x *call) finish(requestType string) {
	x.answer.Type = x.route.response
	x.answer.Buf = grpcv2.AppendInstanceDone(x.answer.Buf, requestType)
}

// unsupported answers a request with an unknown or missing member "type".
func (x *call) unsupported(t grpcv2.Optional) {
	if !t.Given {
		x.blank("type")
		return
	}
	x.fail(grpcv2.CodeInvalid, grpcv2.CodeInvalid, "Unsupported request type "+t.Value)
}

// admit checks the names in a request about one instance. ok is false if the request has been
// answered.
func (x *call) admit(q *grpcv2.InstanceRequest) (ok bool, err error) {
	if err := checkService(&q.Service); err != nil {
		return false, err
	}
	if q.Instance != nil {
		if err := checkInstance(q.Instance); err != nil {
			return false, err
		}
	}
	return x.complete(&q.Service), nil
}

// complete reports whether a request names its service, and answers the request if it does
// not. A registration without the member "namespace" is refused, as in Nacos; null and an
// empty text mean the default namespace (recorded: register-minimal).
func (x *call) complete(s *grpcv2.Service) bool {
	switch {
	case isBlank(s.Name.Value):
		x.blank("serviceName")
	case isBlank(s.Group.Value):
		x.blank("groupName")
	case !s.HasNamespace:
		x.blank("namespace")
	default:
		return true
	}
	return false
}

// keyOf returns the service that a request names. Its strings are parts of the
// request.
func keyOf(s *grpcv2.Service) registry.ServiceKey {
	return registry.ServiceKey{Namespace: registry.NamespaceID(s.Namespace), Group: s.Group.Value, Name: s.Name.Value}
}

// checkService makes the checks that 2.x makes of the names in every request. It splits a
// grouped name into its parts first.
func checkService(s *grpcv2.Service) error {
	if err := registry.CheckNamespaceV2(s.Namespace); err != nil {
		return err
	}
	if strings.Contains(s.Name.Value, registry.GroupSeparator) {
		group, name, err := registry.ResolveServiceName(trimBlank(s.Group.Value), s.Name.Value)
		if err != nil {
			// Recorded: register-grouped-name.
			return registry.CheckServiceNameV2(s.Name.Value)
		}
		s.Group = grpcv2.Optional{Value: group, Given: true}
		s.Name.Value = name
	}
	if err := registry.CheckServiceNameV2(trimBlank(s.Name.Value)); err != nil {
		return err
	}
	return registry.CheckGroupV2(trimBlank(s.Group.Value))
}

// trimBlank returns an empty text for a blank one, which counts as missing and not as
// illegal.
func trimBlank(s string) string {
	if isBlank(s) {
		return ""
	}
	return s
}

func checkInstance(i *grpcv2.Instance) error {
	if err := registry.CheckClusterV2(trimBlank(i.Cluster.Value)); err != nil {
		return err
	}
	if err := registry.CheckIPV2(trimBlank(i.IP)); err != nil {
		return err
	}
	if registry.CheckPort(i.Port) == nil {
		return nil
	}
	return registry.CheckPortV2(strconv.Itoa(int(i.Port))) // for the error text of 2.x
}

// checkMember checks an instance of a batch. Its service name may have a group only if it names the batch's service, as listed instances do.
func checkMember(i *grpcv2.Instance, key registry.ServiceKey) error {
	if i == nil {
		return command.Refuse(command.RefusedName, "instances", "", "Param 'instances' is illegal, one of them is null.")
	}
	if !isGroupedName(i.Service, key) {
		if err := registry.CheckServiceNameV2(trimBlank(i.Service)); err != nil {
			return err
		}
	}
	return checkInstance(i)
}

// isGroupedName reports whether text is group@@service for a service.
func isGroupedName(text string, key registry.ServiceKey) bool {
	group, name, ok := registry.ParseGrouped(text)
	return ok && group == key.Group && name == key.Name
}

// registrable converts an instance that is registered on its own, and checks it.
func registrable(i *grpcv2.Instance, key registry.ServiceKey) (registry.Instance, error) {
	if i == nil {
		return registry.Instance{}, command.Refuse(command.InvalidArgument, "instance", "", "Instance can not be null.")
	}
	converted, err := instanceOf(i, key)
	if err == nil {
		err = registry.CheckBeatTimes(converted.Metadata)
	}
	if err == nil {
		err = registry.CheckCluster(converted.Cluster)
	}
	return converted, err
}

// maxInstanceID limits the ID that a client chooses, in bytes.
const maxInstanceID = 1024

// instanceOf converts an instance of a service. Its strings are parts of the
// request.
func instanceOf(i *grpcv2.Instance, key registry.ServiceKey) (registry.Instance, error) {
	out := registry.Instance{
		IP: i.IP, Port: i.Port, Cluster: i.Cluster.Value, Weight: i.Weight,
		Healthy: i.Healthy, Enabled: i.Enabled, Ephemeral: true,
	}
	if isBlank(out.Cluster) {
		out.Cluster = registry.DefaultCluster
		out.Unclustered = registry.NullCluster
		if i.Cluster.Given {
			out.Unclustered = registry.BlankCluster
		}
	}
	if id := ownID(i, &out, key); id != "" {
		if len(id) > maxInstanceID {
			return out, command.Refuse(command.RefusedName, "instanceId", "",
				"Param 'instanceId' is illegal, the param length should not exceed %d.", maxInstanceID)
		}
		out.Rare = &registry.Rare{ID: id}
	}
	var err error
	out.Metadata, err = registry.ParseMetadata(text(i.Metadata))
	return out, err
}

// ownID returns the ID of an instance if it is not the usual, computed one: either the client
// chose it, or the instance names another service, from which Nacos computes the ID.
func ownID(i *grpcv2.Instance, out *registry.Instance, key registry.ServiceKey) string {
	if i.ID != "" || isBlank(i.Service) {
		return hosts.TrimChecksums(i.ID, key.Name)
	}
	if isGroupedName(i.Service, key) {
		return ""
	}
	return out.ID(i.Service)
}
