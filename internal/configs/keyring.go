package configs

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
)

// The commands of a [Keyring]. A member that knows AddKeysCommand opens sealed values, and knows their permission.
const (
	KeyringPrefix  = "sealing/"
	AddKeysCommand = KeyringPrefix + "add-keys"
)

// Keyring is the state machine of the keys that seal values. It has a section of its own, so that exports leave it out.
// Nothing ever removes a key, because files in git need it. It is safe for concurrent use.
type Keyring struct {
	ring   atomic.Pointer[sealed.Ring] // nil until the first value is sealed
	adding sync.RWMutex                // read-locked while a key is proposed; see [Keyring.PauseChanges]
}

// keyList is the section of a keyring, and the body of its command.
type keyList struct {
	Keys []sealed.Key `json:"keys"`
}

type addKeys struct {
	Name string  `json:"op"`
	Body keyList `json:"body"`
}

// Keyring returns the sealing keys.
func (s *State) Keyring() *Keyring { return &s.keyring }

// Keys returns the keys, oldest first. The caller must not modify them.
func (k *Keyring) Keys() []sealed.Key { return k.ring.Load().Keys() }

// Add adds keys. Only the goroutine that applies commands may call it.
func (k *Keyring) Add(keys []sealed.Key) error {
	ring, err := k.ring.Load().With(keys...)
	if err == nil {
		k.ring.Store(ring)
	}
	return err
}

// Apply executes a committed command.
func (k *Keyring) Apply(data []byte, _ uint64, _ int64) command.Result {
	var c addKeys
	if json.Unmarshal(data, &c) != nil || c.Name != AddKeysCommand { // the error of JSON might quote a key
		return command.Result{Err: fmt.Errorf("cannot decode the command %.64q", command.Name(data)), Unreadable: true}
	}
	return command.Result{Err: k.Add(c.Body.Keys)}
}

// Snapshot captures the keys. It returns nil if there are none, so members of v1.4 never get the section.
func (k *Keyring) Snapshot() func(io.Writer) error {
	keys := k.Keys()
	if len(keys) == 0 {
		return nil
	}
	return func(w io.Writer) error { return json.NewEncoder(w).Encode(keyList{keys}) }
}

// Backup is Snapshot.
func (k *Keyring) Backup() func(io.Writer) error { return k.Snapshot() }

// Restore reads a snapshot or backup. The returned function installs it.
func (k *Keyring) Restore(r io.Reader) (install func(), err error) {
	ring, err := readKeys(r)
	if err != nil {
		return nil, err
	}
	return func() { k.ring.Store(ring) }, nil
}

func readKeys(r io.Reader) (*sealed.Ring, error) {
	var list keyList
	if err := json.NewDecoder(r).Decode(&list); err != nil {
		return nil, fmt.Errorf("read the sealing keys: %w", err)
	}
	return (*sealed.Ring)(nil).With(list.Keys...)
}

// AdaptBackup adds the present keys to those of a backup, whichever site has made it. section is nil if the backup has none.
func (k *Keyring) AdaptBackup(section io.Reader) func(io.Writer) error {
	if section == nil {
		return k.Snapshot()
	}
	return func(w io.Writer) error {
		ring, err := readKeys(section)
		if err != nil {
			return err
		}
		if ring, err = ring.With(k.Keys()...); err != nil {
			return err
		}
		return json.NewEncoder(w).Encode(keyList{ring.Keys()})
	}
}

// PauseChanges keeps a restore from missing a new key.
func (k *Keyring) PauseChanges() (resume func()) {
	k.adding.Lock()
	return k.adding.Unlock
}

// ring returns the keys, or nil if no value was ever sealed.
func (s *State) ring() *sealed.Ring { return s.keyring.ring.Load() }

// RotateSealingKey adds the key that seals from now on, unless no value was ever sealed.
func (s *Store) RotateSealingKey(ctx context.Context) error {
	s.Sync(ctx) // without a leader, the caller's next change fails
	if s.ring() == nil {
		return nil
	}
	return s.addKey(ctx)
}

// sealingRing returns keys that can seal. It creates the first one.
func (s *Store) sealingRing(ctx context.Context) (*sealed.Ring, error) {
	if s.ring() == nil {
		if err := s.addKey(ctx); err != nil {
			return nil, err
		}
	}
	if err := s.CheckCurrent(ctx); err != nil {
		return nil, err
	}
	return s.ring(), nil
}

func (s *Store) addKey(ctx context.Context) error {
	s.keyring.adding.RLock()
	defer s.keyring.adding.RUnlock()
	created := s.opts.Now().UnixMilli()
	for _, k := range s.keyring.Keys() {
		created = max(created, k.Created+1) // the clocks may have been set back
	}
	data, err := json.Marshal(addKeys{AddKeysCommand, keyList{[]sealed.Key{sealed.NewKey(created)}}})
	if err == nil {
		_, err = s.log.Propose(ctx, data)
	}
	return err
}
