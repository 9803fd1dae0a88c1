package replica

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/namingtest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
)

var (
	testCause    = namingtest.Cause()
	orders       = namingtest.Orders()
	key          = namingtest.Key
	registration = namingtest.Registration
	described    = namingtest.Described
	persistent   = namingtest.Persistent
	web          = key("10.0.0.1", 80, "DEFAULT")
	other        = key("10.0.0.2", 80, "DEFAULT")
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type noEvents struct{}

func (noEvents) Emit(*registry.Event) {}

// rig lets a test make the same requests at a member and at a standalone server.
type rig struct {
	*namingtest.Rig
	*traffic.Controller
}

func newRig(t *testing.T) *rig {
	r := namingtest.NewRig(t)
	return &rig{r, traffic.New(r.Core, r.Store, nil)}
}

// rig returns a rig over a member, whose durable changes go through the log of its cluster.
func (m *testMember) rig(t *testing.T) *rig {
	m.durable.Log = clusterLog{m}
	return &rig{&namingtest.Rig{Core: m.Core, T: t, Store: m.store, Log: &m.durable}, traffic.New(m.Core, m.store, nil)}
}

func (m *testMember) meta(cause command.Cause) registry.Meta {
	return registry.Meta{At: m.Now(), Cause: cause}
}

func (m *testMember) instance(service registry.ServiceKey, k registry.InstanceKey) *registry.Instance {
	return (&namingtest.Rig{Store: m.store}).Instance(service, k)
}
