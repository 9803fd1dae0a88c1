package deleted

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/deletions"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// memoryLog applies wrapped commands to a state, whose registry answers with refusal.
type memoryLog struct {
	state            *State
	refusal, unknown error
}

func newLog() *memoryLog {
	l := new(memoryLog)
	l.state = NewState(func(data []byte, _ uint64, _ int64) command.Result {
		_, err := registry.DecodeCommand(data)
		return command.Result{Err: errors.Join(err, l.refusal)}
	})
	return l
}

func (l *memoryLog) CheckCommand(string) error { return l.unknown }

func (l *memoryLog) Propose(_ context.Context, data []byte) (any, error) {
	if command.Name(data) != commandName {
		return "as it is", nil
	}
	return "wrapped", l.state.Apply(data, 0, 0).Err
}

func TestWhatIsRemembered(t *testing.T) {
	service := registry.ServiceKey{Namespace: "prod", Group: "g", Name: "db"}
	deregister := func(kind registry.OwnerKind) registry.Command {
		instance := registry.InstanceKey{Cluster: "a", IP: "[2001:DB8::1]", Port: 1}
		return &registry.Deregister{Service: service, Owner: registry.Owner{Kind: kind}, Instance: instance, EndsOverride: true}
	}
	instance := Instance(service, registry.InstanceKey{Cluster: "a", IP: "2001:db8::1", Port: 1})
	some := errors.New("no")
	for name, tt := range map[string]struct {
		cmd              registry.Command
		refusal, unknown error
		want             deletions.List
	}{
		"a namespace":           {cmd: &registry.DeleteNamespace{ID: "prod"}, want: deletions.List{Namespace("prod")}},
		"a service":             {cmd: &registry.DeleteService{Service: service}, want: deletions.List{Service(service)}},
		"a persistent instance": {cmd: deregister(registry.OwnerDurable), want: deletions.List{instance}},
		"an ephemeral instance": {cmd: deregister(registry.OwnerHTTP)},
		"a creation":            {cmd: &registry.CreateService{Service: service}},
		"a refused deletion":    {cmd: &registry.DeleteService{Service: service}, refusal: some},
		"a member runs v1.4":    {cmd: &registry.DeleteService{Service: service}, unknown: some},
	} {
		log := newLog()
		log.refusal, log.unknown = tt.refusal, tt.unknown
		data, err := registry.EncodeCommand(tt.cmd)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := (Remembering{log}).Propose(t.Context(), data); !errors.Is(err, tt.refusal) || !slices.Equal(log.state.List(), tt.want) {
			t.Errorf("%s: got %v and the error %v, want %v", name, log.state.List(), err, tt.want)
		}
	}
}

func TestRestoreKeepsLaterDeletions(t *testing.T) {
	s := &State{list: deletions.List{2, 1 << 63}}
	var adapted bytes.Buffer
	if err := s.AdaptBackup(bytes.NewBufferString("[1,2]\n"))(&adapted); err != nil {
		t.Fatal(err)
	}
	install, err := s.Restore(&adapted)
	if err != nil {
		t.Fatal(err)
	}
	install()
	if want := (deletions.List{1, 2, 1 << 63}); !slices.Equal(s.List(), want) {
		t.Errorf("got %v, want %v", s.List(), want)
	}
}

func FuzzApply(f *testing.F) {
	f.Add([]byte(header + `{"op":"delete-namespace","body":{"id":"a"}}`))
	f.Add([]byte(header))
	f.Add([]byte("[1,"))
	f.Fuzz(func(t *testing.T, data []byte) {
		s := newLog().state
		if result := s.Apply(data, 0, 0); result.Err != nil && len(s.List()) > 0 {
			t.Error("a refused command was remembered")
		}
		_, _ = s.Restore(bytes.NewReader(data))
	})
}
