package naming

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestUnknownCommandsStopTheServer(t *testing.T) {
	r := newRig(t)
	machine := NewStateMachine(r.store, r.clock)
	unknown := machine.Apply([]byte(`{"op":"teleport-service","body":{}}`), 1, 0)
	if err := unknown.MustStop(); err == nil || !strings.Contains(err.Error(), `"teleport-service". A newer version`) {
		t.Errorf("MustStop returned %v, want an error that names the command and the solution", err)
	}
	data, err := registry.EncodeCommand(&registry.DeleteNamespace{ID: "nobody"})
	r.must(err)
	refused := machine.Apply(data, 2, 0)
	if refused.Err == nil || refused.MustStop() != nil {
		t.Errorf("rejected command: %v, must stop: %v", refused.Err, refused.MustStop())
	}
}
