package auth

import (
	"strings"
	"testing"
)

func TestUnknownChangeStopsTheServer(t *testing.T) {
	m := StateMachine{Directory: NewDirectory(), Changed: func(c Change) { t.Errorf("%+v took effect", c) }}
	err := m.Apply([]byte(`{"op":"auth/teleport-user","body":{}}`), 1, 0).MustStop()
	if err == nil || !strings.Contains(err.Error(), "teleport-user") {
		t.Errorf("MustStop returned %v, want an error that names the command", err)
	}
	data, err := EncodeChange(Change{Command: &DeleteUser{}})
	if err != nil {
		t.Fatal(err)
	}
	if refused := m.Apply(data, 2, 0); refused.Err == nil || refused.MustStop() != nil {
		t.Errorf("a refused command has the result %+v, want an error that does not stop the server", refused)
	}
}
