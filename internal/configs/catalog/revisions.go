package catalog

import (
	"encoding/json"
	"slices"
)

// With metadata-type=remote, a provider of Dubbo 3 publishes the description of its services under the data
// ID of its application, in a group that is the MD5 of that description. It then registers an instance whose
// metadata names this revision. Dubbo never deletes a revision.
// Source: NacosMetadataReport.publishAppMetadata and AbstractServiceDiscovery.register of apache/dubbo.

// RevisionMetadata is the key under which the metadata of an instance names its revision.
const RevisionMetadata = "dubbo.metadata.revision"

// expiryAPI is the [Author.API] of the deletion of an unused revision.
const expiryAPI = "expiry"

// AgeRevisions is the command that says which Dubbo revisions were in use during a period, and deletes those
// that have been unused for too long. Only such periods count, so neither a wrong clock nor a time in which
// no leader watched the instances makes a revision older.
//
// The revisions of an application begin to age when an instance first names one of them. Until then, the
// instances of the application may be in another registry.
type AgeRevisions struct {
	// At is the wall clock of the leader. Period and MaxUnused are durations. All are in milliseconds.
	At        int64 `json:"at"`
	Period    int64 `json:"period"`
	MaxUnused int64 `json:"maxUnused"`
	// InUse has the groups of the revisions that instances have named, in any namespace. It is sorted.
	InUse []string `json:"inUse,omitempty"`
	// Delete has the sorted IDs of the current versions that the leader wants to delete. A revision stays if it
	// has been published since the leader chose it.
	Delete []int64 `json:"delete,omitempty"`
	// Legacy selects the rules of the command "config/age-revisions", which old logs contain.
	Legacy bool `json:"-"`
}

// Revisions returns the configurations that have the key of a Dubbo revision and a normal version, in key
// order.
func (c *Catalog) Revisions() []*Config {
	return slices.DeleteFunc(c.List("", ""), func(config *Config) bool { return config.Current == nil || !config.Key.IsRevision() })
}

// ExpiredRevisions returns the revisions that have been unused for maxUnused milliseconds, and whose content
// proves that Dubbo wrote them.
func (c *Catalog) ExpiredRevisions(maxUnused int64) []*Config {
	revisions := c.Revisions()
	observed := observedApplications(revisions)
	return slices.DeleteFunc(revisions, func(config *Config) bool {
		return !observed[config.application()] || !c.hasExpired(config, maxUnused) || !config.hasDubboContent()
	})
}

func (c *Catalog) hasExpired(revision *Config, maxUnused int64) bool {
	return revision.unused >= maxUnused && len(revision.Gray) == 0 && c.checkWritable(revision) == nil
}

// hasDubboContent reports whether the content is Dubbo's description of this application and revision. The
// key alone proves nothing: the ID of a tenant or a device can have the form of a revision.
func (c *Config) hasDubboContent() bool {
	var fields map[string]json.RawMessage // a struct would ignore the case of the names
	if json.Unmarshal([]byte(c.Current.Content), &fields) != nil {
		return false
	}
	var app, revision string
	var services map[string]struct{}
	return json.Unmarshal(fields["app"], &app) == nil && app == c.Key.DataID &&
		json.Unmarshal(fields["revision"], &revision) == nil && revision == c.Key.Group &&
		json.Unmarshal(fields["services"], &services) == nil && services != nil
}

// application returns a key that all revisions of an application share.
func (c *Config) application() Key { return Key{Namespace: c.Key.Namespace, DataID: c.Key.DataID} }

// observedApplications returns the applications that have a revision which an instance has named.
func observedApplications(revisions []*Config) map[Key]bool {
	observed := map[Key]bool{}
	for _, c := range revisions {
		if c.wasNamed {
			observed[c.application()] = true
		}
	}
	return observed
}

// ageRevisions applies the command. The result has an outcome for each deletion.
func (c *Catalog) ageRevisions(a *AgeRevisions) Applied {
	c.mu.RLock()
	p := &plan{lastID: c.lastID}
	c.mu.RUnlock()
	p.write = &Write{At: a.At, Author: Author{API: expiryAPI}, Message: "no instance names this Dubbo revision", SetBack: true}

	revisions := c.Revisions()
	observed := observedApplications(revisions)
	if a.Legacy {
		a.Delete = a.legacyDeletable(revisions)
	}
	for _, config := range revisions {
		next := config.clone()
		_, isChosen := slices.BinarySearch(a.Delete, config.Current.ID)
		switch {
		case a.names(config):
			next.unused = 0
			next.wasNamed = true
		case !observed[config.application()] && !a.Legacy:
			next.unused = 0
		// The period is added afterwards, because the revision may have been published at its very end.
		case isChosen && c.hasExpired(config, a.MaxUnused):
			p.end(next, &Change{}, next.Current)
			p.outcomes = append(p.outcomes, Outcome{Key: config.Key, Op: Deleted, Version: next.Newest(), Before: config.Current})
		default:
			next.unused += a.Period
		}
		p.changed = append(p.changed, next)
	}
	c.store(p)
	return Applied{Outcomes: p.outcomes, Events: p.events}
}

func (a *AgeRevisions) names(c *Config) bool {
	_, found := slices.BinarySearch(a.InUse, c.Key.Group)
	return found
}
