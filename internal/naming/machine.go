package naming

import (
	"io"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// StateMachine applies the durable log to a store. It is the state machine for package
// consensus.
type StateMachine struct {
	store *registry.Store
	clock Clock
}

// NewStateMachine returns the state machine over store.
func NewStateMachine(store *registry.Store, clock Clock) *StateMachine {
	return &StateMachine{store: store, clock: clock}
}

// Applied is the result of one command.
type Applied struct {
	Result registry.Result
	Err    error
	// unreadable: Err says that this version cannot read the command.
	unreadable bool
}

// MustStop returns why the server must stop: it cannot read a command of the log, and
// skipping it would leave it with another state than other servers have. It is nil for
// all other results. Package consensus calls it.
func (a Applied) MustStop() error {
	if a.unreadable {
		return a.Err
	}
	return nil
}

// Apply applies one encoded command and returns an [Applied]. It replaces the lease-clock
// time of the command, because the lease clock starts at 0 with each start of the server.
func (m *StateMachine) Apply(data []byte, _ uint64, _ int64) any {
	cmd, err := registry.DecodeCommand(data)
	if err != nil {
		return Applied{Err: err, unreadable: true}
	}
	registry.Restamp(cmd, m.clock.Now())
	res, err := m.store.Apply(cmd)
	return Applied{Result: res, Err: err}
}

// Snapshot returns a function that writes the durable state as it is now.
func (m *StateMachine) Snapshot() (func(io.Writer) error, error) { return m.store.Durable(), nil }

// Restore reads a snapshot and returns a function that replaces the durable state by it.
// Ephemeral instances stay.
func (m *StateMachine) Restore(r io.Reader) (install func(), err error) {
	snap, err := ReadSnapshot(r)
	if err != nil {
		return nil, err
	}
	return func() {
		m.store.Install(snap, registry.Meta{
			At: m.clock.Now(), Cause: command.Cause{Kind: command.CauseRestore},
		})
	}, nil
}
