package configs

import (
	"context"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Answer is what a client reads.
type Answer struct {
	// Version is nil if the client gets no content. [catalog.Version.Encoded] lets all readers
	// share one encoded answer.
	Version *catalog.Version
	// Type is the type of the normal version, which gray versions borrow. It is empty if there
	// is no normal version.
	Type string
}

// Read returns the version that a client gets. The error has the code Unavailable if there is
// none and the member is behind. On a standalone server, Read neither blocks nor allocates.
func (s *Store) Read(ctx context.Context, key catalog.Key, client *catalog.Client) (Answer, error) {
	s.reads.Add(1)
	current := s.Sync(ctx)
	c := s.catalog.Get(key)
	v := c.Choose(client)
	if v == nil {
		if !current {
			return Answer{}, errBehind()
		}
		return Answer{}, nil
	}
	s.noteFetch(c, v, client)
	answer := Answer{Version: v}
	if c.Current != nil {
		answer.Type = c.Current.Attributes().Type
	}
	return answer, nil
}

// Get returns a configuration with its gray and old versions, or nil. A deleted configuration
// is returned while it has a history; see [catalog.Config.Exists]. The error has the code
// Unavailable if the configuration does not exist and the member is behind.
func (s *Store) Get(ctx context.Context, key catalog.Key) (*catalog.Config, error) {
	current := s.Sync(ctx)
	c := s.catalog.Get(key)
	if !current && !c.Exists() {
		return nil, errBehind()
	}
	return c, nil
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

// ByIDs returns the existing configurations with these IDs, in their order. Unknown IDs are left
// out, unless the member is behind: then the error has the code Unavailable.
func (s *Store) ByIDs(ctx context.Context, ids []int64) ([]*catalog.Config, error) {
	current := s.Sync(ctx)
	var found []*catalog.Config
	for _, id := range ids {
		if c := s.catalog.ByID(id); c.Exists() && c.ID == id {
			found = append(found, c)
		} else if !current {
			return nil, errBehind()
		}
	}
	return found, nil
}

// Owner returns the configuration that has a version with this ID or ConfigID, or nil. The error
// has the code Unavailable if there is none and the member is behind. It does not sync.
func (s *Store) Owner(id int64) (*catalog.Config, error) {
	c := s.catalog.ByID(id)
	if c == nil && s.behind.Load() {
		return nil, errBehind()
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

// Query selects configurations. Empty fields select everything, and all others must match.
type Query struct {
	// Namespace is ignored if AllNamespaces is set.
	Namespace     string
	AllNamespaces bool
	// Group, DataID and Content must equal the whole text. With Wildcards, a * in them stands for
	// any text.
	Group, DataID, Content string
	Wildcards              bool
	// App and Source must equal the attribute and [catalog.Config.Source].
	App, Source string
	// Tags and Types match if any of their entries does.
	Tags, Types []string
	// GrayOnly and Deleted add the keys without a normal version: those that have a gray
	// release, and those that have only a history. [catalog.Config.LastWithContent] is matched.
	GrayOnly, Deleted bool
	// Filter is asked about each configuration that the other fields select, before Content is
	// compared. Front-ends check permissions with it.
	Filter func(*catalog.Config) bool
}

// Found is the result of a search.
type Found struct {
	// Configs are in key order.
	Configs []*catalog.Config
	// Stale is set if the member is behind, so that the list may lack recent changes.
	Stale bool
}

// Search returns all configurations that match. The error has the code Unavailable if there are
// none and the member is behind, or is that of ctx.
func (s *Store) Search(ctx context.Context, q Query) (Found, error) {
	found := Found{Stale: !s.Sync(ctx)}
	namespace := catalog.Key{Namespace: q.Namespace}.Canonical().Namespace
	if q.AllNamespaces {
		namespace = ""
	}
	dataID := q.DataID
	if q.Wildcards && strings.Contains(dataID, "*") {
		dataID = ""
	}
	found.Configs = slices.DeleteFunc(s.catalog.List(namespace, dataID), func(c *catalog.Config) bool {
		return !q.matches(c) || ctx.Err() != nil || q.Filter != nil && !q.Filter(c) || !q.matchesText(q.Content, c.LastWithContent().Content)
	})
	if err := ctx.Err(); err != nil {
		return Found{}, err
	}
	if found.Stale && len(found.Configs) == 0 {
		return Found{}, errBehind()
	}
	return found, nil
}

// matches compares all fields except Content and Filter.
func (q *Query) matches(c *catalog.Config) bool {
	if c.Current == nil && !(c.Exists() && q.GrayOnly || !c.Exists() && q.Deleted) {
		return false
	}
	if !q.matchesText(q.Group, c.Key.Group) || !q.matchesText(q.DataID, c.Key.DataID) || q.Source != "" && q.Source != c.Source {
		return false
	}
	a := c.LastWithContent().Attributes()
	hasTag := func(tag string) bool { return slices.Contains(strings.Split(a.Tags, ","), tag) }
	return (q.App == "" || q.App == a.App) &&
		(len(q.Types) == 0 || slices.Contains(q.Types, a.Type)) &&
		(len(q.Tags) == 0 || slices.ContainsFunc(q.Tags, hasTag))
}

// matchesText takes time linear in the length of the text, whatever the pattern.
func (q *Query) matchesText(pattern, text string) bool {
	prefix, pattern, wild := strings.Cut(pattern, "*")
	if !wild {
		return prefix == "" || prefix == text
	}
	if !q.Wildcards {
		return prefix+"*"+pattern == text
	}
	text, ok := strings.CutPrefix(text, prefix)
	for ok {
		middle, rest, more := strings.Cut(pattern, "*")
		if !more {
			return strings.HasSuffix(text, middle)
		}
		_, text, ok = strings.Cut(text, middle)
		pattern = rest
	}
	return false
}
