package naming

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

var errBehind = errors.New("the member cannot catch up")

// acceptingReplica has a leader, and accepts deregistrations.
type acceptingReplica struct{ Replica }

func (acceptingReplica) HasLeader() bool { return true }

func (acceptingReplica) Deregister(context.Context, []*registry.Deregister) (registry.Result, error) {
	return registry.Result{}, nil
}

// memberBehind returns a member that lists an ephemeral instance of orders, and then fails to catch up.
func memberBehind(t *testing.T, listed registry.InstanceKey) *rig {
	m := newRig(t)
	m.register(registration(listed))
	m.replica = acceptingReplica{}
	m.syncLog = func(context.Context) error { return errBehind }
	m.unavailable = func(err error) error { return err }
	return m
}

// TestWhichChangesCatchUp checks the rules of sync.go. Each method of Core that takes a context must be in one of its lists.
func TestWhichChangesCatchUp(t *testing.T) {
	type call func(c *Core, target registry.InstanceKey) error
	ctx := context.WithoutCancel(t.Context()) // has no channel, so all bubbles can use it
	errorOf := func(_ any, err error) error { return err }
	always := map[string]call{
		"Replace": func(c *Core, k registry.InstanceKey) error {
			return c.Replace(ctx, testCause, Replacement{Registration: registration(k)})
		},
		"Overlay": func(c *Core, k registry.InstanceKey) error {
			return c.Overlay(ctx, testCause, registration(k), Change{})
		},
		"Patch": func(c *Core, k registry.InstanceKey) error {
			return c.Patch(ctx, testCause, Patch{Service: orders, Instance: k})
		},
		"EndOverride": func(c *Core, k registry.InstanceKey) error {
			return errorOf(c.EndOverride(ctx, testCause, orders, k))
		},
		"UpdateMetadata": func(c *Core, _ registry.InstanceKey) error {
			return errorOf(c.UpdateMetadata(ctx, testCause, orders, MergeMetadata, "", func(*registry.Instance) bool { return true }))
		},
		"ChangeInstances": func(c *Core, k registry.InstanceKey) error {
			return errorOf(c.ChangeInstances(ctx, testCause, orders, Change{}, []registry.InstanceKey{k}))
		},
		"SetPersistentHealth": func(c *Core, k registry.InstanceKey) error {
			return c.SetPersistentHealth(ctx, testCause, orders, k, true)
		},
		"DeleteNamespace": func(c *Core, _ registry.InstanceKey) error { return c.DeleteNamespace(ctx, testCause, "prod") },
	}
	ifMissing := map[string]call{
		"Deregister": func(c *Core, k registry.InstanceKey) error {
			isEphemeral := c.instance(orders, k) != nil // a missing ephemeral instance needs no leader: its deregistration is passed on
			return c.Deregister(ctx, testCause, orders, k, isEphemeral)
		},
		"DeregisterInAnyCluster": func(c *Core, k registry.InstanceKey) error {
			return c.DeregisterInAnyCluster(ctx, testCause, orders, k, c.instance(orders, k) != nil)
		},
		"DeregisterAddress": func(c *Core, k registry.InstanceKey) error {
			return c.DeregisterAddress(ctx, testCause, orders, k, true)
		},
		"DeregisterAddressesOfAnyKind": func(c *Core, k registry.InstanceKey) error {
			return c.DeregisterAddressesOfAnyKind(ctx, testCause, orders, k)
		},
		"Remove": func(c *Core, k registry.InstanceKey) error { return errorOf(c.Remove(ctx, testCause, orders, k)) },
	}
	others := []string{
		// Clients state what they want, whatever is stored.
		"Register", "Beat", "Publish", "Leave", "PublishCopies", "Subscribe", "Unsubscribe",
		// These propose or refuse, but never conclude that there is nothing to store.
		"CreateService", "UpdateService", "DeleteService", "SetCluster", "SetHealth", "SetSwitch", "DeregisterAnyKind",
		"CreateNamespace", "ImportNamespace", "UpdateNamespace", "SetGeneration", "SuggestGeneration",
		// The plan has caught up.
		"Commit",
		// No request asks for a change.
		"Expire", "EndOverdueDrains", "InheritGeneration", "DropAbandonedCopies", "Subscribers", "WallTime",
		// The rules themselves.
		"Attempt", "Sync", "ServiceToRegisterIn",
	}

	listed, missing := key("10.0.0.1", 80, "DEFAULT"), key("10.0.0.2", 80, "DEFAULT")
	check := func(name string, change call, target registry.InstanceKey, want error) {
		synctest.Test(t, func(t *testing.T) {
			if err := change(memberBehind(t, listed).Core, target); !errors.Is(err, want) {
				t.Errorf("%s of %s: got %v, want %v", name, target.IP, err, want)
			}
		})
	}
	for name, change := range always {
		check(name, change, listed, errBehind)
	}
	for name, change := range ifMissing {
		check(name, change, listed, nil)
		check(name, change, missing, errBehind)
	}
	for method := range reflect.TypeFor[*Core]().Methods() {
		takesContext := method.Type.NumIn() > 1 && method.Type.In(1) == reflect.TypeFor[context.Context]()
		if takesContext && always[method.Name] == nil && ifMissing[method.Name] == nil && !slices.Contains(others, method.Name) {
			t.Errorf("Core.%s is in no list: name its step to syncBefore, if it has one", method.Name)
		}
	}
}
