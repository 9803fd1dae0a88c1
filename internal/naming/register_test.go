package naming

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// waysToRegister returns the calls that register an instance, by their names.
func (r *rig) waysToRegister() map[string]func(registry.ServiceKey, registry.Instance) error {
	ctx := r.t.Context()
	r.Open("c1")
	return map[string]func(registry.ServiceKey, registry.Instance) error{
		"1.x": func(s registry.ServiceKey, i registry.Instance) error {
			return r.Register(ctx, testCause, Registration{Service: s, Instance: i})
		},
		"2.x": func(s registry.ServiceKey, i registry.Instance) error {
			return r.Register(ctx, testCause, Registration{Service: s, Instance: i}.Modern())
		},
		"persistent": func(s registry.ServiceKey, i registry.Instance) error {
			i.Ephemeral = false
			return r.Register(ctx, testCause, Registration{Service: s, Instance: i})
		},
		"beat": func(s registry.ServiceKey, i registry.Instance) error {
			_, err := r.Beat(ctx, testCause, s, i.Key(), func() (Registration, error) { return Registration{Service: s, Instance: i}, nil })
			return err
		},
		"gRPC": func(s registry.ServiceKey, i registry.Instance) error {
			_, err := r.Publish(ctx, testCause, Slot{Service: s, Client: "c1", Instances: []registry.Instance{i}})
			return err
		},
	}
}

func TestLimitsApplyToEachWayToRegister(t *testing.T) {
	for way := range newRig(t).waysToRegister() {
		t.Run(way, func(t *testing.T) {
			r := newRig(t)
			r.Core = New(Config{MetadataLimit: 10, ServiceLimit: 2, InstanceLimit: 3}, r.store, r.durable, r.clock, r.hooks, r.log)
			send := r.waysToRegister()[way]
			register := func(service string, change ...func(*registry.Instance)) error {
				namespace, name, _ := strings.Cut(service, "/")
				return send(registry.ServiceKey{Namespace: namespace, Group: "g", Name: name}, registration(key("10.0.0.1", 80, "DEFAULT"), change...).Instance)
			}
			if register("dev/a", described(`{"k":"1234567890"}`)) == nil {
				t.Error("metadata of 11 characters is accepted")
			}
			r.must(register("dev/a", described(`{"k":"123456789"}`)))
			r.must(register("dev/b"))
			r.refused("a third service", register("dev/c"), command.LimitExceeded)
			r.must(register("prod/a"))
			r.refused("a fourth instance", register("prod/b"), command.LimitExceeded)
			r.must(register("dev/a")) // clients register again after each reconnect
			r.must(r.SetSwitch(t.Context(), testCause, "disableAddIP", "true", false))
			r.refused("with disableAddIP", register("prod/b"), command.RegistrationDisabled)
			r.must(register("dev/a"))
		})
	}
}

func TestWeightsOfEachWayToRegister(t *testing.T) {
	for way, small := range map[string]float64{"1.x": 0.01, "persistent": 0.01, "beat": 0.01, "2.x": 0.001} {
		r := newRig(t)
		k := key("10.0.0.1", 80, "DEFAULT")
		r.must(r.waysToRegister()[way](orders, registration(k, weighing(0.001)).Instance))
		r.shows(way, k, small, true, "{}")
	}
	for _, way := range []string{"beat", "gRPC"} { // these clients would not notice a refusal
		r := newRig(t)
		k := key("10.0.0.1", 80, "DEFAULT")
		r.must(r.waysToRegister()[way](orders, registration(k, weighing(-1)).Instance))
		r.shows(way, k, 0, true, "{}")
	}
}

func TestClientsCannotRegisterCopiesOfSites(t *testing.T) {
	for way := range newRig(t).waysToRegister() {
		r := newRig(t)
		k := key("10.0.0.1", 80, "DEFAULT")
		r.must(r.waysToRegister()[way](orders, registration(k, described(`{"a":"1","rollcall.site":"north"}`)).Instance))
		r.shows(way, k, 1, true, `{"a":"1"}`)
	}
}

func TestOnlyNewClustersOf1xAreChecked(t *testing.T) {
	r := newRig(t)
	r.Open("c1")
	if err := r.Register(t.Context(), testCause, registration(key("10.0.0.1", 80, "a_b"))); err == nil {
		t.Error("an invalid name of a cluster is accepted")
	}
	r.publish(slot(key("10.0.0.2", 80, "a_b"))) // a batch may have such names
	r.register(registration(key("10.0.0.1", 80, "a_b")))
}

func TestLimitOfMetadataAppliesToOperators(t *testing.T) {
	r := newRig(t)
	r.cfg.MetadataLimit = 10
	ctx := t.Context()
	k := key("10.0.0.1", 80, "DEFAULT")
	r.register(registration(k, described(`{"a":"1234"}`)))
	const long = `{"b":"1234567890"}`
	for name, err := range map[string]error{
		"an instance, with its own entries": r.Patch(ctx, testCause, Patch{Service: orders, Instance: k, Change: Change{Metadata: `{"b":"12345"}`, MetadataOp: MergeMetadata}}),
		"a service":                         r.UpdateService(ctx, testCause, orders, registry.ServiceChange{Metadata: new(registry.Metadata(long))}),
		"a new service":                     r.CreateService(ctx, testCause, registry.ServiceKey{Namespace: "dev", Group: "g", Name: "a"}, registry.ServiceInfo{Metadata: long}, nil),
		"a cluster":                         r.SetCluster(ctx, testCause, orders, "DEFAULT", registry.ClusterChange{Metadata: new(registry.Metadata(long))}),
	} {
		if err == nil {
			t.Errorf("%s: too much metadata is accepted", name)
		}
	}
}

func TestCheckInstancesCountsTheWholeList(t *testing.T) {
	r := newRig(t)
	r.cfg.InstanceLimit = 3
	r.must(r.Register(t.Context(), testCause, registration(key("10.0.0.1", 1, "DEFAULT"))))
	check := func(ports ...int32) error {
		var list []registry.Instance
		for _, port := range ports {
			list = append(list, registration(key("10.0.0.1", port, "DEFAULT")).Instance)
		}
		return r.CheckInstances(orders, list)
	}
	r.must(check(1, 2, 3, 3)) // known and repeated instances need no room
	moved := registration(key("10.0.0.1", 1, "other")).Instance
	r.must(r.CheckInstances(orders, []registry.Instance{moved, registration(key("10.0.0.1", 2, "a")).Instance, registration(key("10.0.0.1", 3, "a")).Instance}))
	r.refused("three more", check(2, 3, 4), command.LimitExceeded)
	r.refused("an invalid port at the end", check(2, 70000), command.InvalidArgument)
	if got := r.Counts().Ephemeral; got != 1 {
		t.Errorf("the server has %d instances", got)
	}
}
