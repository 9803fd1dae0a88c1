package ops

import (
	"cmp"
	"encoding/json"
	"net"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// changeInstances answers PATCH /rollcall/v1/instances. Parameters: service, group and
// namespace; instance, once for each, see [instances]; ifWeight; weight, enabled, and metadata, a
// JSON object whose entries are set, or removed if they are null. Without a parameter, its field
// stays as it is. If an instance does not exist, none is changed.
func (a *API) changeInstances(x *httpd.Exchange) (any, error) {
	p := x.Params()
	if p.Optional("healthy", "") != "" {
		return a.setHealth(x)
	}
	key, named, targetsErr := readTargets(p)
	change, changeErr := readChange(p)
	if err := cmp.Or(targetsErr, changeErr); err != nil {
		return nil, err
	}
	targets, err := a.cfg.Naming.ChangeInstances(x.Context(), cause(x, "change instances"), key, change, named)
	if err != nil {
		return nil, duringChange("change the instances", err)
	}
	return opsv1.InstancesChanged{
		Service:   opsv1.Service{Namespace: key.Namespace, Group: key.Group, Service: key.Name},
		Instances: a.changedStates(x, key, targets),
	}, nil
}

// setHealth is changeInstances with the parameter healthy, which is no override.
func (a *API) setHealth(x *httpd.Exchange) (any, error) {
	p := x.Params()
	key, targets, targetsErr := readTargets(p)
	healthy, healthyErr := opswire.Boolean(p, "healthy")
	if err := cmp.Or(targetsErr, healthyErr); err != nil {
		return nil, err
	}
	if p.Optional("weight", "")+p.Optional("enabled", "")+p.Optional("metadata", "") != "" {
		return nil, invalid("healthy: it cannot be combined with weight, enabled or metadata")
	}
	found, err := a.cfg.Naming.FindInstances(key, targets, false)
	if err != nil {
		return nil, err
	}
	for n, i := range found {
		targets[n] = i.Key()
		if i.Ephemeral {
			return nil, invalid("healthy: only the clients of ephemeral instances can change their health")
		}
	}
	for _, target := range targets {
		if err := a.cfg.Naming.SetPersistentHealth(x.Context(), cause(x, "set health"), key, target, healthy); err != nil {
			return nil, duringChange("set the health", err)
		}
	}
	return opsv1.InstancesChanged{
		Service:   opsv1.Service{Namespace: key.Namespace, Group: key.Group, Service: key.Name},
		Instances: a.changedStates(x, key, targets),
	}, nil
}

// deregister answers DELETE /rollcall/v1/instances. Parameters: service, group, namespace,
// and instance, once for each, see [instances].
func (a *API) deregister(x *httpd.Exchange) (any, error) {
	key, targets, err := readTargets(x.Params())
	if err != nil {
		return nil, err
	}
	out := opsv1.Deregistered{
		Service:      opsv1.Service{Namespace: key.Namespace, Group: key.Group, Service: key.Name},
		Deregistered: []opsv1.InstanceName{}, Kept: []opsv1.InstanceName{},
	}
	for _, target := range targets {
		target = a.cfg.Naming.WithCluster(key, target)
		removed, err := a.cfg.Naming.Remove(x.Context(), cause(x, "deregister"), key, target)
		if command.HasCode(err, command.InstanceNotFound) && len(targets) > 1 {
			continue // it expired or was deregistered meanwhile
		}
		if err != nil {
			return nil, duringChange("deregister the instances", err)
		}
		if name := opsv1.InstanceName(target); removed {
			out.Deregistered = append(out.Deregistered, name)
		} else {
			out.Kept = append(out.Kept, name)
		}
	}
	return out, nil
}

// readTargets reads the service and the instances that a request changes.
func readTargets(p *httpd.Params) (registry.ServiceKey, []registry.InstanceKey, error) {
	key, err := requiredService(p)
	if err != nil {
		return key, nil, err
	}
	targets, err := instances(p)
	return key, targets, err
}

// maxTargets is the number of instances that one request can change.
const maxTargets = 1000

// instances reads the parameter instance, which may be sent more than once: IP:PORT or
// IP:PORT/CLUSTER. The first form gives a key without a cluster.
func instances(p *httpd.Params) ([]registry.InstanceKey, error) {
	var list []registry.InstanceKey
	for name, value := range p.All() {
		if name != "instance" {
			continue
		}
		address, cluster, _ := strings.Cut(strings.TrimSpace(value), "/")
		ip, digits, err := net.SplitHostPort(address)
		port, portErr := strconv.ParseUint(digits, 10, 16)
		if err != nil || portErr != nil || ip == "" {
			return nil, invalid("instance: %q is not an instance; write 10.0.0.7:8080, or 10.0.0.7:8080/CLUSTER", value)
		}
		list = append(list, registry.InstanceKey{IP: ip, Port: int32(port), Cluster: cluster})
	}
	if len(list) == 0 {
		return nil, invalid("instance: the instance is missing, such as 10.0.0.7:8080")
	}
	if len(list) > maxTargets { // package httpd drops parameters beyond a slightly higher limit
		return nil, invalid("instance: the limit is %d instances for one request; split the request", maxTargets)
	}
	return list, nil
}

// readChange reads the parameters weight, enabled and metadata.
func readChange(p *httpd.Params) (change naming.Change, err error) {
	var weightErr, ifWeightErr error
	change.Weight, weightErr = readWeight(p, "weight")
	change.IfWeight, ifWeightErr = readWeight(p, "ifWeight")
	if err := cmp.Or(weightErr, ifWeightErr); err != nil {
		return change, err
	}
	if p.Optional("enabled", "") != "" {
		enabled, err := opswire.Boolean(p, "enabled")
		if err != nil {
			return change, err
		}
		change.Enabled = &enabled
	}
	set, removed, err := entries(p, "metadata")
	if err != nil {
		return change, err
	}
	if len(set)+len(removed) > 0 {
		change.RemoveKeys = removed
		change.Metadata = registry.NewMetadata(set)
		change.MetadataOp = naming.MergeMetadata
	}
	if change.Weight == nil && change.Enabled == nil && len(set)+len(removed) == 0 {
		return change, invalid("weight, enabled, metadata: specify at least one of these parameters")
	}
	return change, nil
}

// readWeight returns nil if the parameter is missing.
func readWeight(p *httpd.Params, name string) (weight *float64, err error) {
	if text := p.Optional(name, ""); text != "" {
		weight = new(float64)
		if *weight, err = strconv.ParseFloat(text, 64); err != nil {
			return nil, invalid("%s: %q is not a number", name, text)
		}
	}
	return weight, nil
}

// entries reads a parameter with a JSON object whose values are strings or null. removed are the
// keys with null.
func entries(p *httpd.Params, name string) (set map[string]string, removed []string, err error) {
	text := p.Optional(name, "")
	if text == "" {
		return nil, nil, nil
	}
	var all map[string]*string
	if err := json.Unmarshal([]byte(text), &all); err != nil {
		return nil, nil, invalid(`%s: write a JSON object with strings as values, such as {"zone":"a","old":null}`, name)
	}
	set = map[string]string{}
	for key, value := range all {
		if value == nil {
			removed = append(removed, key)
		} else {
			set[key] = *value
		}
	}
	return set, removed, nil
}
