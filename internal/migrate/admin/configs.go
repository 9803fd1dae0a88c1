package admin

import (
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // the protocol identifies contents by MD5
	"encoding/hex"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// Key names a configuration. The default namespace is [Public].
type Key = opsv1.ConfigKey

// Config is a configuration with its gray releases. The zero value is a missing one.
type Config struct {
	// Versions has the normal version under the name "", and the gray ones under the names of
	// their releases.
	Versions map[string]Version
	// Edited is true if the server knows that somebody other than an import or a mirror made the
	// last change, which may be the deletion. Copied is true if it knows the opposite.
	Edited, Copied bool
	// Hidden is true if Nacos has another row with another content under the tenant "public",
	// besides this one under the empty tenant.
	Hidden bool
	// Revision changes with each write, even if a later write restores the content.
	Revision int64

	leftOut   map[string]string // the gray releases that are not in Versions, with the reasons
	reordered string            // see describeReordering
}

// Version is a version of a configuration, or of one of its gray releases.
type Version struct {
	Content, DataKey string
	// ConfigAttributes are empty for gray versions.
	opsv1.ConfigAttributes
	// Partial is true if the server does not show Use, Effect and Schema.
	Partial  bool
	Gray     opsv1.GrayRule
	Original opsv1.ConfigOriginal
	// Deleted is set for deletions in a history.
	Deleted bool

	number   int64 // in Rollcall
	priority int   // of a gray release in Nacos
	// rowSum is the column md5 of Nacos, with which a conditional publish is compared. It is outdated if
	// somebody has edited the content in the database or in an SQL file.
	rowSum string
	// storedSum is the checksum of the cipher text if Content is the decrypted text.
	storedSum string
	// clearText is the decrypted text if Content is a cipher text of Nacos.
	clearText string
	// sealed has the parts of Content that the server stores sealed; see [Server.OpenSealed].
	sealed []sealedPart
}

// Decrypted reports whether Content is the clear text of a version that Nacos stores encrypted. Such
// a version must not be copied. Only [Server.History] returns one, because Nacos gives nobody the
// cipher text of an old version.
func (v *Version) Decrypted() bool { return v.storedSum != "" }

// MD5 returns the checksum of the stored content.
func (v *Version) MD5() string { return cmp.Or(v.storedSum, checksum(v.Content)) }

// sameContent reports whether two versions have the same content. Nacos encrypts a text that is
// published without a data key, so that text equals the cipher text that Nacos has made of it.
func (v *Version) sameContent(other *Version) bool {
	encrypts := func(a, b *Version) bool { return a.clearText != "" && a.clearText == b.Content && b.DataKey == "" }
	return v.Content == other.Content && v.DataKey == other.DataKey && slices.Equal(v.sealed, other.sealed) || encrypts(v, other) || encrypts(other, v)
}

func checksum(content string) string {
	sum := md5.Sum([]byte(content)) //nolint:gosec // see the import
	return hex.EncodeToString(sum[:])
}

// Exists reports whether the configuration has any version.
func (c Config) Exists() bool { return len(c.Versions) > 0 }

// releases returns the names of the versions of both configurations, the normal one first.
func releases(a, b Config) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(a.Versions)), maps.Keys(b.Versions)))))
}

// Differences names what differs between two configurations.
func Differences(a, b Config) (parts []string) {
	for _, name := range Changed(a, b) {
		switch x, y := a.Versions[name], b.Versions[name]; {
		case name != "":
			parts = append(parts, "gray release "+name)
		case !x.sameContent(&y):
			parts = append(parts, "content")
		default:
			parts = append(parts, "attributes")
		}
	}
	return parts
}

func (v *Version) equal(other *Version) bool {
	a, b := v.ConfigAttributes, other.ConfigAttributes
	if v.Partial || other.Partial {
		a.Use = b.Use
		a.Effect = b.Effect
		a.Schema = b.Schema
	}
	a.Tags, b.Tags = sortedList(a.Tags), sortedList(b.Tags)
	return v.sameContent(other) && a == b && sameRule(v.Gray, other.Gray)
}

func sameRule(a, b opsv1.GrayRule) bool {
	a.Addresses, b.Addresses = sortedList(a.Addresses), sortedList(b.Addresses)
	return a == b
}

// sortedList returns the canonical form of a list with commas.
func sortedList(text string) string {
	items := strings.Split(text, ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	slices.Sort(items)
	return strings.Trim(strings.Join(slices.Compact(items), ","), ",")
}

// Listed is an entry in the list of configurations.
type Listed struct {
	Key
	// Twice is true if Nacos has rows under both the empty tenant and "public".
	Twice bool
	// Stamp changes when the normal content changes.
	Stamp string

	underPublic bool // Nacos 1.x or 2.x has a row under the tenant "public"
}

// Configs lists the configurations of the namespaces. If namespaces has all that the server lists, set
// unlisted to include the namespaces that it does not list.
func (s *Server) Configs(ctx context.Context, namespaces []string, unlisted bool) ([]Listed, error) {
	d, err := s.dialect(ctx)
	if err != nil {
		return nil, err
	}
	if unlisted && d != rnacos {
		all, err := s.configsOf(ctx, d, AllNamespaces)
		if !hasStatus(err, http.StatusBadRequest) { // newer versions may refuse the pattern
			return all, err
		}
	}
	var all []Listed
	for _, namespace := range namespaces {
		some, err := s.configsOf(ctx, d, namespace)
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func (s *Server) configsOf(ctx context.Context, d dialect, namespace string) ([]Listed, error) {
	if d == rollcall {
		return s.rollcallConfigs(ctx, values("namespace", namespace))
	}
	return s.nacosConfigs(ctx, d, namespace)
}

// AllNamespaces stands for all namespaces in [Server.CountConfigs]. Some servers refuse it.
const AllNamespaces = "*"

// CountConfigs returns the number of configurations in a namespace. It is cheaper than listing
// them.
func (s *Server) CountConfigs(ctx context.Context, namespace string) (int, error) {
	d, err := s.dialect(ctx)
	if err != nil {
		return 0, err
	}
	if d == rollcall {
		var answer opsv1.Configs
		err := s.get(ctx, operatorAPI+"/configs", values("namespace", namespace, "limit", "1"), &answer)
		return answer.Total, err
	}
	if d == rnacos && namespace == AllNamespaces {
		return 0, refuse("r-nacos counts only the configurations of one namespace")
	}
	var answer struct{ TotalCount int }
	path, query := searchOf(d, tenantsOf(d, namespace)[0])
	err = s.get(ctx, path, with(query, "pageNo", "1", "pageSize", "1"), &answer)
	return answer.TotalCount, err
}

// Config returns a configuration. Nacos does not list gray releases, so Config looks for the releases
// that the history or hint names.
func (s *Server) Config(ctx context.Context, key Listed, hint Config) (Config, error) {
	d, err := s.dialect(ctx)
	switch {
	case err != nil:
		return Config{}, err
	case d == rollcall:
		return s.rollcallConfig(ctx, key.Key)
	default:
		return s.nacosConfig(ctx, d, key, hint)
	}
}

// Change replaces one state of a configuration by another.
type Change struct {
	Key
	// Have is what Config returned. The write fails if the content has changed since, as far as the
	// server can check that.
	Have, Want Config
	// Past are old versions, oldest first. Rollcall stores them if the key has no versions.
	Past []Version
	// ByOperator makes the result an edit, and not a copy; see [Config.Copied]. All changes of one
	// call of [Server.Write] must agree in it.
	ByOperator bool
}

// label returns the source that the server records with the change.
func (c *Change) label() string {
	if c.ByOperator {
		return ""
	}
	return copySource
}

// Write changes configurations. Rollcall makes all changes or none.
func (s *Server) Write(ctx context.Context, changes ...Change) error {
	d, err := s.dialect(ctx)
	if err != nil {
		return err
	}
	if d == rollcall {
		return s.rollcallWrite(ctx, changes)
	}
	for i := range changes {
		if err := s.nacosWrite(ctx, d, &changes[i]); err != nil {
			return err
		}
	}
	return nil
}

// Changed returns the names of the versions that differ between two configurations. A release that
// could not be read does not count, so that nobody takes it for ended; see [Config.Losses].
func Changed(a, b Config) []string {
	return slices.DeleteFunc(releases(a, b), func(name string) bool {
		x, inA := a.Versions[name]
		y, inB := b.Versions[name]
		return inA == inB && x.equal(&y) || a.leftOut[name] != "" || b.leftOut[name] != ""
	})
}

// History returns the normal versions before the current one, oldest first, with deletions.
func (s *Server) History(ctx context.Context, key Key) ([]Version, error) {
	d, err := s.dialect(ctx)
	switch {
	case err != nil:
		return nil, err
	case d == rollcall:
		return s.rollcallHistory(ctx, key)
	case d == rnacos:
		return nil, refuse("r-nacos does not provide configuration history through the Nacos API")
	default:
		return s.nacosHistory(ctx, d, key)
	}
}

// WithoutEnded returns c without the gray releases that the server had, and has ended since c got them. c is
// from another server. Only Rollcall knows the contents and times of ended releases.
func (s *Server) WithoutEnded(ctx context.Context, key Key, c Config) (Config, error) {
	d, err := s.dialect(ctx)
	if err != nil || d != rollcall {
		return c, err
	}
	versions, err := s.rollcallVersions(ctx, key, maxHistory)
	c.Versions = maps.Clone(c.Versions)
	maps.DeleteFunc(c.Versions, func(name string, v Version) bool { return hasEnded(versions, name, &v) })
	return c, err
}

// CompareKeys orders keys by namespace, group and data ID.
func CompareKeys(a, b Key) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Group, b.Group), cmp.Compare(a.DataID, b.DataID))
}
