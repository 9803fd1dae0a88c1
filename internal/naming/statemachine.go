package naming

import (
	"io"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// StateMachine applies the log of a standalone server to a store.
type StateMachine struct {
	store *registry.Store
	clock Clock
}

// NewStateMachine returns the state machine over store.
func NewStateMachine(store *registry.Store, clock Clock) *StateMachine {
	return &StateMachine{store: store, clock: clock}
}

// Apply applies one encoded command. It replaces the lease-clock time of the command, because
// the lease clock starts at 0 with each start of the server.
func (m *StateMachine) Apply(data []byte, _ uint64, _ int64) command.Result {
	cmd, err := registry.DecodeCommand(data)
	if err != nil {
		return command.Result{Err: err, Unreadable: true}
	}
	registry.Restamp(cmd, m.clock.Now())
	res, err := m.store.Apply(cmd)
	return command.Result{Value: res, Err: err}
}

// Snapshot returns a function that writes the durable state as it is now.
func (m *StateMachine) Snapshot() func(io.Writer) error { return m.store.Durable() }

// Backup is [registry.Store.Backup].
func (m *StateMachine) Backup() func(io.Writer) error { return m.store.Backup() }

// AdaptBackup is [registry.Store.AdaptBackup].
func (m *StateMachine) AdaptBackup(section io.Reader) func(io.Writer) error {
	return m.store.AdaptBackup(section)
}

// Comparable is like Backup, without revisions and health, which change without an operator.
func (m *StateMachine) Comparable() func(io.Writer) error { return m.store.Comparable() }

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
