package configs

import (
	"context"
	"errors"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Answer is what a client reads.
type Answer struct {
	// Version is nil if the client gets no content. Its sealed values are opened. [catalog.Version.Encoded] lets all readers
	// share one encoded answer.
	Version *catalog.Version
	// StoredMD5 is the MD5 of Version before it was opened, by which reports know it.
	StoredMD5 catalog.MD5
	// Type is the type of the normal version, which gray versions borrow. It is empty if there
	// is no normal version.
	Type string
}

// Read returns the version that a client gets. On a member that is behind, the error has the code
// Unavailable if there is no such version or, as for all reads, if another member may be current. On
// a standalone server, Read neither blocks nor allocates. Its other errors are those of [Store.Open].
func (s *Store) Read(ctx context.Context, key catalog.Key, client *catalog.Client) (Answer, error) {
	s.reads.Add(1)
	current, err := s.syncForRead(ctx)
	if err != nil {
		return Answer{}, err
	}
	c := s.catalog.Get(key)
	v := c.Choose(client)
	if v == nil {
		if !current {
			return Answer{}, s.errBehind()
		}
		if s.awaits(key) {
			return Answer{}, s.errAwaited()
		}
		return Answer{}, nil
	}
	opened, err := s.Open(c.Key, v, client.Opener)
	if err != nil {
		if secret, ok := errors.AsType[*SecretError](err); ok {
			s.noteRefusal(key, client, secret.For)
		}
		return Answer{}, err
	}
	s.noteFetch(c, v, client)
	s.noteRead(c, client)
	answer := Answer{Version: opened, StoredMD5: v.MD5}
	if c.Current != nil {
		answer.Type = c.Current.Attributes().Type
	}
	return answer, nil
}

// Get returns a configuration with its gray and old versions, or nil. A deleted configuration
// is returned while it has a history; see [catalog.Config.Exists]. The error has the code
// Unavailable if the configuration does not exist and the member is behind.
func (s *Store) Get(ctx context.Context, key catalog.Key) (*catalog.Config, error) {
	current, err := s.syncForRead(ctx)
	if err != nil {
		return nil, err
	}
	c := s.catalog.Get(key)
	if c.Exists() {
		return c, nil
	}
	if err := s.CheckAbsence(key, current); err != nil {
		return nil, err
	}
	return c, nil
}

// CheckAbsence returns an error with the code Unavailable if the store cannot tell that a configuration which it lacks does not exist.
// isCurrent is the result of [Store.Sync].
func (s *Store) CheckAbsence(key catalog.Key, isCurrent bool) error {
	if !isCurrent {
		return s.errBehind()
	}
	if s.holds.Load() || s.awaits(key) && s.catalog.Get(key) == nil {
		return s.errAwaited()
	}
	return nil
}

// ReadForbidden handles a read by a client without the permission, and reports whether to refuse it.
// If not, the answer is "not found": frameworks ask for many configurations that do not exist, and
// do not start after a refusal. A refusal is recorded for operators. The errors are those of
// [Store.Get].
func (s *Store) ReadForbidden(ctx context.Context, key catalog.Key, client *catalog.Client) (refuse bool, err error) {
	c, err := s.Get(ctx, key)
	if err != nil || !c.Exists() {
		return false, err
	}
	s.NoteRefusal(key, client)
	return true, nil
}

// Peek is like Get, but does not sync. It serves callers that have synced once for many keys.
func (s *Store) Peek(key catalog.Key) *catalog.Config { return s.catalog.Get(key) }

// InRollout is [catalog.Catalog.InRollout]. It does not sync.
func (s *Store) InRollout() []*catalog.Config { return s.catalog.InRollout() }

// IsRecent is [catalog.Config.IsRecent] for a key. It does not sync.
func (s *Store) IsRecent(key catalog.Key) bool {
	return s.catalog.Get(key).IsRecent(s.opts.Now().UnixMilli())
}

// KeysOfSmallNamespace returns up to limit keys of a namespace in its given spelling, or nil if it has more
// configurations than that. Deleted configurations come last. Keys that the store awaits are left out, because
// a client may have a newer version of them. It does not sync.
func (s *Store) KeysOfSmallNamespace(namespace string, limit int) []catalog.Key {
	canonical := catalog.Key{Namespace: namespace}.Canonical().Namespace
	if s.catalog.Count(canonical) > limit {
		return nil
	}
	var keys, deleted []catalog.Key
	for _, c := range s.catalog.List(canonical, "") {
		if s.awaits(c.Key) {
			continue
		}
		key := c.Key
		key.Namespace = namespace
		if c.Exists() {
			keys = append(keys, key)
		} else if len(deleted) < limit {
			deleted = append(deleted, key)
		}
	}
	keys = append(keys, deleted...)
	return keys[:min(len(keys), limit)]
}

// ByIDs returns the existing configurations with these IDs, in their order. Unknown IDs are left
// out, unless the member is behind: then the error has the code Unavailable.
func (s *Store) ByIDs(ctx context.Context, ids []int64) ([]*catalog.Config, error) {
	current, err := s.syncForRead(ctx)
	if err != nil {
		return nil, err
	}
	var found []*catalog.Config
	for _, id := range ids {
		if c := s.catalog.ByID(id); c.Exists() && c.ID == id {
			found = append(found, c)
		} else if !current {
			return nil, s.errBehind()
		}
	}
	return found, nil
}

// Owner returns the configuration that has a version with this ID or ConfigID, or nil. The error
// has the code Unavailable if there is none and the member is behind. It does not sync.
func (s *Store) Owner(id int64) (*catalog.Config, error) {
	c := s.catalog.ByID(id)
	if c == nil && s.behind.Load() {
		return nil, s.errBehind()
	}
	return c, nil
}

// Count returns the number of configurations in a namespace, without gray-only ones. It does not
// sync.
func (s *Store) Count(namespace string) int { return s.catalog.Count(namespace) }

// Counts returns [Store.Count] for each namespace that has configurations.
func (s *Store) Counts() map[string]int { return s.catalog.Counts() }

// Unencrypted returns the first keys whose normal version has no data key, although the data ID asks
// for encryption. It does not sync.
func (s *Store) Unencrypted(limit int) []catalog.Key {
	limit = min(limit, s.catalog.Usage().Unencrypted)
	if limit == 0 {
		return nil
	}
	var keys []catalog.Key
	for _, c := range s.catalog.List("", "") {
		if len(keys) < limit && c.Key.LacksDataKey(c.Current) {
			keys = append(keys, c.Key)
		}
	}
	return keys
}
