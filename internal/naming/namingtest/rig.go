// Package namingtest has a [naming.Core] in memory, for the tests of the packages that build on it.
package namingtest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/command/commandtest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Rig is a core with what a test controls. Its checks are about the service [Orders].
type Rig struct {
	*naming.Core
	T      testing.TB
	Store  *registry.Store
	Log    *Log
	Clock  Clock
	Events naming.EventRelay
}

// NewRig returns the rig of a standalone server.
func NewRig(t testing.TB) *Rig {
	r := &Rig{T: t, Clock: Clock{command.Instant{Wall: 1795996800000}}} // 2026-11-30T00:00:00Z
	r.Store = registry.NewStore(registry.DefaultConfig(), &r.Events)
	r.Log = &Log{Log: commandtest.Log(naming.NewStateMachine(r.Store, &r.Clock).Apply)}
	r.Core = naming.New(naming.DefaultConfig(), r.Store, r.Log, &r.Clock, naming.NoHooks{}, slog.New(slog.DiscardHandler))
	return r
}

// Clock is a clock that the test sets.
type Clock struct{ Time command.Instant }

// Now implements [naming.Clock].
func (c *Clock) Now() command.Instant { return c.Time }

// Log calls Before ahead of its next proposal, and records the names of the commands.
type Log struct {
	naming.Log
	Before func()
	Names  []string
}

// Propose implements [naming.Log].
func (l *Log) Propose(ctx context.Context, data []byte) (any, error) {
	if before := l.Before; before != nil {
		l.Before = nil
		before()
	}
	l.Names = append(l.Names, registry.CommandName(data))
	return l.Log.Propose(ctx, data)
}

// Orders returns the service of the tests.
func Orders() registry.ServiceKey {
	return registry.ServiceKey{Namespace: registry.DefaultNamespace, Group: registry.DefaultGroup, Name: "orders"}
}

// Cause returns the cause of the changes that tests make.
func Cause() command.Cause { return command.Cause{Kind: command.CauseRequest, API: "test"} }

// Instance returns a listed instance, or nil.
func (r *Rig) Instance(service registry.ServiceKey, k registry.InstanceKey) *registry.Instance {
	if view := r.Store.View(service); view != nil {
		return view.Find(k)
	}
	return nil
}

// Key returns the key of an instance.
func Key(ip string, port int32, cluster string) registry.InstanceKey {
	return registry.InstanceKey{IP: ip, Port: port, Cluster: cluster}
}

// Registration returns a registration with the defaults of 2.x.
func Registration(k registry.InstanceKey, change ...func(*registry.Instance)) naming.Registration {
	i := registry.Instance{
		IP: k.IP, Port: k.Port, Cluster: k.Cluster, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true,
	}
	for _, f := range change {
		f(&i)
	}
	return naming.Registration{Service: Orders(), Instance: i}
}

// Persistent makes a [Registration] persistent.
func Persistent(i *registry.Instance) { i.Ephemeral = false }

// Described gives a [Registration] metadata.
func Described(text string) func(*registry.Instance) {
	return func(i *registry.Instance) { i.Metadata = registry.Metadata(text) }
}

// Weighing gives a [Registration] a weight.
func Weighing(w float64) func(*registry.Instance) {
	return func(i *registry.Instance) { i.Weight = w }
}

// Must ends the test after an error.
func (r *Rig) Must(err error) {
	r.T.Helper()
	if err != nil {
		r.T.Fatal(err)
	}
}

// Register registers an instance.
func (r *Rig) Register(reg naming.Registration) {
	r.T.Helper()
	r.Must(r.Core.Register(r.T.Context(), Cause(), reg))
}

// RegisterIn registers an instance in a service, which is written as namespace/name.
func (r *Rig) RegisterIn(service string, reg naming.Registration) {
	r.T.Helper()
	reg.Service.Namespace, reg.Service.Name, _ = strings.Cut(service, "/")
	r.Register(reg)
}

// Refused checks the code of an error.
func (r *Rig) Refused(what string, err error, code command.Code) {
	r.T.Helper()
	var refusal *command.Error
	if !errors.As(err, &refusal) || refusal.Code != code {
		r.T.Errorf("%s: got %v, want code %d", what, err, code)
	}
}

// Advance lets time pass.
func (r *Rig) Advance(d time.Duration) {
	r.Clock.Time.Wall += d.Milliseconds()
	r.Clock.Time.Lease += d
}

// Publish registers the instances of a connection, and returns the released ones.
func (r *Rig) Publish(s naming.Slot) []*registry.Instance {
	r.T.Helper()
	released, err := r.Core.Publish(r.T.Context(), Cause(), s)
	r.Must(err)
	return released
}

// Shows checks the fields of an instance in the view.
func (r *Rig) Shows(step string, k registry.InstanceKey, weight float64, enabled bool, metadata string) {
	r.T.Helper()
	i := r.Instance(Orders(), k)
	if i == nil {
		r.T.Fatalf("%s: instance %v does not exist", step, k)
		return
	}
	if i.Weight != weight || i.Enabled != enabled || i.Metadata.JSON() != metadata {
		r.T.Errorf("%s: got weight %v, enabled %v, %s; want %v, %v, %s",
			step, i.Weight, i.Enabled, i.Metadata.JSON(), weight, enabled, metadata)
	}
}

// Overridden checks whether an instance has an override.
func (r *Rig) Overridden(step string, k registry.InstanceKey, want bool) {
	r.T.Helper()
	if o, ok := r.Store.Override(Orders(), k); ok != want {
		r.T.Errorf("%s: override %+v, %v; want one: %v", step, o, ok, want)
	}
}

// Serves checks the addresses that the most generous look-up of orders returns.
func (r *Rig) Serves(step, want string) {
	r.T.Helper()
	var got []string
	for _, i := range registry.Select(r.Store.View(Orders()), registry.Query{WithDisabled: true}).Instances {
		got = append(got, fmt.Sprintf("%s:%d", i.IP, i.Port))
	}
	if strings.Join(got, " ") != want {
		r.T.Errorf("%s: a look-up returns %q, want %q", step, got, want)
	}
}

// Reweigh sets the weight as an operator.
func (r *Rig) Reweigh(k registry.InstanceKey, weight float64) {
	r.T.Helper()
	_, err := r.ChangeInstances(r.T.Context(), Cause(), Orders(), naming.Change{Weight: &weight}, []registry.InstanceKey{k})
	r.Must(err)
}
