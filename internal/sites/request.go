package sites

import (
	"encoding/json"
	"net/url"
	"strconv"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// Mode says what a [Request] is for.
type Mode string

// The modes.
const (
	// Pull waits for changes. The primary notes the site as a follower, with its position.
	Pull Mode = "pull"
	// Preview asks for the changes at once, and is not noted.
	Preview Mode = "preview"
	// Probe asks only for the role and the epoch.
	Probe Mode = "probe"
)

// Request asks a primary for its changes after a position.
type Request struct {
	Site string
	// Cluster is the ID of the asking cluster.
	Cluster string
	Mode    Mode
	// Position is what the site has. With the empty epoch, it accepts any.
	Position Position
	// WithAccounts is false if the site has accounts of its own.
	WithAccounts bool
	// Except has the patterns of the configurations that the site does not want.
	Except []string
	// Complete asks for the unchanged keys too, with their checksums.
	Complete bool
	// Promoted is true if the site is a primary by a promotion.
	Promoted bool
	// Converted is true if the site can store data format 9. A site with a member of v1.4 cannot.
	Converted bool
	// WithRevisions asks for the list of Dubbo revisions.
	WithRevisions bool
	// Erasures is the digest of the erasures that the site knows. It is empty if the site asks for none.
	Erasures string
	// Kept has keys that the site keeps for itself until an operator confirms their copy; see [clashes].
	Kept []opsv1.ConfigKey
	// failing and interrupted have the contents whose clients are not well at the site.
	failing     []failingContent
	interrupted []interruptedContent
	// roll is nil if the site cannot take a roll call.
	roll *roll
}

// query returns the parameters of r.
func (r *Request) query() url.Values {
	p := r.Position
	query := url.Values{
		"site": {r.Site}, "mode": {string(r.Mode)}, "epoch": {p.Epoch},
		"versionId": {strconv.FormatInt(p.ID, 10)}, "versionTime": {strconv.FormatInt(p.Time, 10)},
		"namespacesDigest": {p.Namespaces}, "accountsDigest": {p.Accounts}, "withAccounts": {strconv.FormatBool(r.WithAccounts)},
		"cluster": {r.Cluster}, "offered": {strconv.FormatInt(p.Offered, 10)}, "failing": {formatFailing(r.failing)},
	}
	if except := encodeExcept(r.Except); except != "" {
		query.Set("except", except)
	}
	if r.Complete {
		query.Set("complete", "true")
	}
	if r.Promoted {
		query.Set("promoted", "true")
	}
	if r.Converted {
		query.Set("converted", "true")
	}
	if r.WithRevisions {
		query.Set("revisions", "true")
	}
	if p.SealingKeys != "" {
		query.Set("sealingKeysDigest", p.SealingKeys)
	}
	if r.Erasures != "" {
		query.Set("erasures", r.Erasures)
	}
	if len(r.Kept) > 0 {
		text, _ := json.Marshal(r.Kept) // strings always encode
		query.Set("kept", string(text))
	}
	if len(r.interrupted) > 0 {
		text, _ := json.Marshal(r.interrupted) // strings and numbers always encode
		query.Set("interrupted", string(text))
	}
	if r.roll != nil {
		query.Set("roll", r.roll.encode())
	}
	return query
}

// encodeExcept returns the parameter for patterns, or "" if there are none or too many.
func encodeExcept(patterns []string) string {
	text, _ := json.Marshal(patterns) // strings always encode
	if len(patterns) == 0 || len(text) > maxExcept {
		return ""
	}
	return string(text)
}

// ParseRequest reads a request from its parameters.
func ParseRequest(param func(name string) string) (*Request, error) {
	r := &Request{
		Site: param("site"), Mode: Mode(param("mode")), WithAccounts: param("withAccounts") == "true",
		Cluster: param("cluster"), Complete: param("complete") == "true", Promoted: param("promoted") == "true",
		WithRevisions: param("revisions") == "true", Erasures: param("erasures"), Converted: param("converted") == "true",
		Position: Position{Epoch: param("epoch"), Namespaces: param("namespacesDigest"), Accounts: param("accountsDigest"), SealingKeys: param("sealingKeysDigest")},
	}
	if err := CheckName(r.Site); err != nil {
		return nil, invalid("site: %v", err)
	}
	if r.Mode != Pull && r.Mode != Preview && r.Mode != Probe {
		return nil, invalid("mode: %.40q is not pull, preview or probe", r.Mode)
	}
	if r.Cluster == "" { // it would not understand keys that are [catalog.CopiedKey.Own]
		return nil, invalid("site %s sends no cluster ID, so its release of Rollcall is too old to follow this site; upgrade it", r.Site)
	}
	if p := r.Position; max(len(p.Epoch), len(p.Namespaces), len(p.Accounts), len(p.SealingKeys), len(r.Cluster)) > 64 {
		return nil, invalid("the parameters epoch, namespacesDigest, accountsDigest, sealingKeysDigest and cluster must each be at most 64 bytes")
	}
	if text := param("except"); text != "" {
		if len(text) > maxExcept || json.Unmarshal([]byte(text), &r.Except) != nil {
			return nil, invalid("except: %.40q is not a JSON list of patterns with at most %d bytes", text, maxExcept)
		}
		if _, err := ParsePatterns(r.Except); err != nil {
			return nil, invalid("except: %v", err)
		}
	}
	if text := param("kept"); text != "" && (len(text) > maxKept || json.Unmarshal([]byte(text), &r.Kept) != nil) {
		return nil, invalid("kept: %.40q is not a JSON list of keys with at most %d bytes", text, maxKept)
	}
	if text := param("failing"); text != "" {
		var err error
		if r.failing, err = parseFailing(text); err != nil {
			return nil, err
		}
		r.interrupted, err = parseInterrupted(param("interrupted"))
		if err != nil {
			return nil, err
		}
		if r.roll, err = parseRoll(param("roll")); err != nil {
			return nil, err
		}
	}
	for name, value := range map[string]*int64{"versionId": &r.Position.ID, "versionTime": &r.Position.Time, "offered": &r.Position.Offered} {
		if text := param(name); text != "" {
			var err error
			if *value, err = strconv.ParseInt(text, 10, 64); err != nil {
				return nil, invalid("%s: %.40q is not a number", name, text)
			}
		}
	}
	return r, nil
}
