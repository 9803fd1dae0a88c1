// Package deleted remembers the namespaces, services and persistent instances that requests have deleted.
//
// Its one command wraps a command of the registry, so a deletion and its fingerprint are stored together or not at all.
// The registry's own commands keep their effect. While a member runs v1.4, they are proposed as they are, and
// only the history has the deletion.
package deleted

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/deletions"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// CommandPrefix begins the name of the command.
const CommandPrefix = "deleted/"

const (
	commandName = CommandPrefix + "remember"
	// header precedes the registry's command.
	header = command.NamePrefix + commandName + "\"}\n"
)

// CommandNames returns the names of the commands that this version can apply.
func CommandNames() []string { return []string{commandName} }

// Namespace returns the fingerprint of a namespace.
func Namespace(id string) deletions.Fingerprint { return deletions.Of(id) }

// Service returns the fingerprint of a service.
func Service(key registry.ServiceKey) deletions.Fingerprint {
	return deletions.Of(key.Namespace, key.Group, key.Name)
}

// Instance returns the fingerprint of a persistent instance.
func Instance(key registry.ServiceKey, i registry.InstanceKey) deletions.Fingerprint {
	i = i.Identity()
	return deletions.Of(key.Namespace, key.Group, key.Name, i.Cluster, i.IP, strconv.Itoa(int(i.Port)))
}

// fingerprintOf returns what an encoded command of the registry deletes. ok is false if that is nothing to remember.
func fingerprintOf(data []byte) (f deletions.Fingerprint, ok bool) {
	cmd, _ := registry.DecodeCommand(data) // the registry reports a damaged command
	switch c := cmd.(type) {
	case *registry.DeleteNamespace:
		return Namespace(c.ID), true
	case *registry.DeleteService:
		return Service(c.Service), true
	case *registry.Deregister:
		return Instance(c.Service, c.Instance), c.Owner.Kind == registry.OwnerDurable
	}
	return 0, false
}

// Log is the replicated log.
type Log interface {
	// Propose stores a command, waits until it is applied, and returns Value and Err of its [command.Result].
	Propose(ctx context.Context, data []byte) (any, error)
	// CheckCommand returns an error if a member does not know the command with that name. It must not block.
	CheckCommand(name string) error
}

// Remembering is a log for the durable commands of the registry that remembers their deletions.
type Remembering struct{ Log }

// Propose implements [Log].
func (l Remembering) Propose(ctx context.Context, data []byte) (any, error) {
	if _, deletes := fingerprintOf(data); deletes && l.CheckCommand(commandName) == nil {
		data = slices.Concat([]byte(header), data)
	}
	return l.Log.Propose(ctx, data)
}

// State is the state machine of the deletions. It is safe for concurrent use.
type State struct {
	applyToRegistry func(data []byte, index uint64, at int64) command.Result

	mu   sync.RWMutex
	list deletions.List
}

// NewState returns a state without deletions, which passes the wrapped commands to applyToRegistry.
func NewState(applyToRegistry func(data []byte, index uint64, at int64) command.Result) *State {
	return &State{applyToRegistry: applyToRegistry}
}

// List returns the deletions.
func (s *State) List() deletions.List {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.list
}

// Apply executes a committed command.
func (s *State) Apply(data []byte, index uint64, at int64) command.Result {
	wrapped, ok := bytes.CutPrefix(data, []byte(header))
	if !ok {
		return command.Result{Err: errors.New("decode a deletion: the command is unknown"), Unreadable: true}
	}
	result := s.applyToRegistry(wrapped, index, at)
	if f, deletes := fingerprintOf(wrapped); deletes && result.Err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.list = s.list.With(f)
	}
	return result
}

// Snapshot captures the state. It returns nil if nothing was deleted.
func (s *State) Snapshot() func(io.Writer) error {
	list := s.List()
	if len(list) == 0 {
		return nil
	}
	return func(w io.Writer) error { return json.NewEncoder(w).Encode(list) }
}

// Backup is [State.Snapshot].
func (s *State) Backup() func(io.Writer) error { return s.Snapshot() }

// AdaptBackup adds the present deletions to those of a backup, if it has any. What the restore brings back exists, so
// its deletion no longer matters, and the rest stays deleted.
func (s *State) AdaptBackup(section io.Reader) func(io.Writer) error {
	if section == nil {
		return s.Snapshot()
	}
	present := s.List()
	return func(w io.Writer) error {
		list, err := readList(section)
		if err != nil {
			return err
		}
		return json.NewEncoder(w).Encode(list.With(present...))
	}
}

// Restore reads a snapshot or backup. The returned function installs it.
func (s *State) Restore(r io.Reader) (install func(), err error) {
	list, err := readList(r)
	if err != nil {
		return nil, err
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.list = list
	}, nil
}

func readList(r io.Reader) (list deletions.List, err error) {
	if err := json.NewDecoder(r).Decode(&list); err != nil {
		return nil, fmt.Errorf("read the deletions: %w", err)
	}
	return list, nil
}
