package sites

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// This file has the side of the primary: it answers the requests of followers.

const (
	// ChangesPath is the route that answers a [Request].
	ChangesPath = "/rollcall/v1/sites/changes"
	// pollWait is how long a request waits for a change.
	pollWait = 5 * time.Second
	// maxFollowers limits the names in the record.
	maxFollowers = 64
	// maxExcept limits the encoded patterns of a request. A follower with more gets the keys, and drops them.
	maxExcept = 2 << 10
)

// head is the first line of an answer. A [catalog.CopiedKey] follows on each further line.
type head struct {
	Site string `json:"site"`
	// Role is primary or follower. A follower sends nothing else but the name of its primary.
	Role    string `json:"role"`
	Follows string `json:"follows,omitempty"`
	// Position is the state that the answer leads to. It has only the epoch if that is not the
	// requested one, or if the request is a probe.
	Position Position `json:"position"`
	// Keys is the number of further lines. If Complete is true, keys that they do not name do not exist.
	Keys     int  `json:"keys,omitempty"`
	Complete bool `json:"complete,omitempty"`
	// Revisions has the groups of all Dubbo revisions. It is nil unless the request asks for them.
	Revisions []string `json:"revisions,omitzero"`
	// Generation is the nacos-generation of the primary.
	Generation registry.Generation `json:"generation,omitempty"`
	// Erasures is nil unless the request asks for them, and has another digest.
	Erasures *erasures `json:"erasures,omitempty"`
	// Time is when the primary made the answer, in milliseconds; see [roll.After].
	Time int64 `json:"time,omitempty"`
	extras
}

// Admit prepares the answer to a request: it waits until this member is current, draws an epoch if
// the site needs a new one, and notes a new follower.
func (s *Site) Admit(ctx context.Context, req *Request) error {
	if req.Site == s.Name() {
		return invalid("both sites have the name %s. Give each site its own name with --site. Also check that --follow does not point to a member of the same cluster", s.Name())
	}
	if err := s.deps.Configs.CheckHold(); err != nil {
		return err
	}
	if req.Promoted {
		s.noteRival(req.Site)
	}
	return s.update(ctx, func(next *record) (changed bool, _ *bundle, err error) {
		if !s.deps.State.isPrimary(next) {
			return false, nil, nil
		}
		if err := s.checkOpens(req); err != nil {
			return false, nil, err
		}
		if next.Epoch != "" && next.Epoch == req.Position.Epoch && s.hasLost(next, req.Position) {
			s.log.Warn("a follower has changes that this site has lost, perhaps because this site's disk was reverted. "+
				"To resume replication, run `rollcall sites follow` at each follower", "site", req.Site)
			next.Epoch = ""
		}
		if next.Epoch == "" {
			next.Epoch = rand.Text()
			next.Starts = nil
			changed = true
		}
		if req.Mode != Pull {
			return changed, nil, nil
		}
		noted, err := s.noteFollower(next, req)
		return changed || noted, nil, err
	})
}

// hasLost reports whether a primary has returned to a state before a position of its own epoch.
func (s *Site) hasLost(r *record, p Position) bool {
	if r.lacksOffer(p) {
		return true
	}
	if _, reached := s.deps.Configs.Reached(p.ID, p.Time); !reached {
		return true
	}
	owner, _ := s.deps.Configs.Owner(p.ID) // an error also means that the version is not there
	return owner == nil && r.startedBefore(p)
}

// noteFollower adds the site of a request and its patterns to the record, and reports whether that is a change.
func (s *Site) noteFollower(next *record, req *Request) (changed bool, err error) {
	details := next.Details[req.Site]
	opens := req.Converted && s.deps.Configs.IsUpgraded()
	if !slices.Contains(next.Followers, req.Site) {
		if len(next.Followers) >= maxFollowers {
			return false, invalid("site %s has %d followers, which is the limit; remove one with `rollcall sites forget`", s.Name(), maxFollowers)
		}
		next.Followers = slices.Sorted(slices.Values(append(slices.Clone(next.Followers), req.Site)))
		details.Added = s.deps.Now().UnixMilli()
	} else if slices.Equal(details.Except, req.Except) && details.Opens == opens {
		return false, nil
	}
	details.Except = req.Except
	details.Opens = opens
	all := map[string]followerDetails{}
	maps.Copy(all, next.Details)
	all[req.Site] = details
	next.Details = all
	return true, nil
}

// Await blocks while there is nothing new for an admitted request, for at most a few seconds. It then
// dates the namespaces and accounts that the answer will have.
func (s *Site) Await(ctx context.Context, req *Request) {
	if req.Mode == Pull {
		s.awaitChange(ctx, req)
	}
	if req.Mode != Probe {
		s.noteOffer(ctx)
	}
}

// offerTimeout limits how long a log that takes no changes delays an answer, which may have a revocation.
const offerTimeout = time.Second

// noteOffer renews [record.Offer] if the namespaces or accounts have changed.
func (s *Site) noteOffer(ctx context.Context) {
	domains := s.deps.State.domains
	current := digest([]any{domains.Registry.Namespaces(), domains.Accounts.Shared()})
	isDue := func(r *record) bool { return s.deps.State.isPrimary(r) && r.Offer.Digest != current }
	if !isDue(s.record()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, offerTimeout)
	defer cancel()
	// After an error, the answer has the previous offer, which this site has too.
	_ = s.update(ctx, func(next *record) (bool, *bundle, error) {
		changed := isDue(next)
		next.Offer = offer{At: next.offerTime(s.deps.Now().UnixMilli()), Digest: current}
		return changed, nil, nil
	})
}

func (s *Site) awaitChange(ctx context.Context, req *Request) {
	timeout := time.NewTimer(pollWait)
	defer timeout.Stop()
	wasCurrent := false
	received := s.deps.Now()
	for {
		changed := s.deps.State.dataChanged.next()
		isCurrent := s.isCurrent(req.Position, req.WithAccounts)
		s.noteContact(req, received, isCurrent || wasCurrent)
		if !isCurrent || s.lacksErasures(req) {
			return
		}
		wasCurrent = true
		select {
		case <-changed:
		case <-timeout.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// isCurrent reports whether a follower with a position has all changes.
func (s *Site) isCurrent(p Position, withAccounts bool) bool {
	r := s.record()
	domains := s.deps.State.domains
	lastID, _ := s.deps.Configs.Reached(0, 0)
	return s.deps.State.isPrimary(r) && p.Epoch == r.Epoch && p.ID == lastID && p.SealingKeys == keysDigest(s.deps.Configs.Keyring().Keys()) &&
		p.Namespaces == digest(domains.Registry.Namespaces()) &&
		(!withAccounts || p.Accounts == digest(domains.Accounts.Shared()))
}

// Answer is one consistent state of what has changed since the position of a request.
type Answer struct {
	head    head
	since   int64
	configs []*catalog.Config
	// own has the keys that this site keeps for itself.
	own []catalog.Key
	// converted is true if the keys are sent in data format 9.
	converted bool
}

// Changes returns the answer to an admitted request.
func (s *Site) Changes(req *Request) (*Answer, error) {
	r := s.record()
	if !s.deps.State.isPrimary(r) {
		return &Answer{head: head{Site: s.Name(), Role: opsv1.SiteFollower, Follows: r.Primary}}, nil
	}
	a := &Answer{head: head{Site: s.Name(), Role: opsv1.SitePrimary, Position: Position{Epoch: r.Epoch}}}
	a.head.Time = s.deps.Now().UnixMilli()
	a.head.Generation = s.deps.State.domains.Registry.Generation()
	if req.Mode != Probe && (req.Position.Epoch == "" || req.Position.Epoch == r.Epoch) {
		s.capture(a, req)
	}
	if s.lacksErasures(req) { // after the keys, so that it covers all of their versions that are erased by now
		a.head.Erasures = s.ownErasures()
	}
	if err := s.checkOpens(req); err != nil { // after the keys, which may have been sealed since the request was admitted
		return nil, err
	}
	if req.WithRevisions {
		a.head.Revisions = s.deps.Configs.Revisions()
	}
	if r.Epoch == "" || s.record().Epoch != r.Epoch {
		return nil, command.Refuse(command.Unavailable, "", "", "site %s has just been restored or has changed its role; try again", s.Name())
	}
	return a, nil
}

// capture adds the data to an answer.
func (s *Site) capture(a *Answer, req *Request) {
	var have Position
	if req.Position.Epoch != "" {
		have = req.Position
	}
	from := have.ID
	if req.Complete {
		from = 0
	}
	a.converted = req.Converted && s.deps.Configs.IsConverted() // before the keys are read, because a conversion may come between
	changes := s.deps.Configs.ChangesSince(from)
	a.since = have.ID
	a.addKeys(changes, req)
	h := &a.head
	domains := s.deps.State.domains
	h.Keys = len(a.configs) + len(a.own)
	h.Complete = changes.Complete
	h.Position.ID = changes.LastID
	h.Position.Time = changes.LastTime

	sealingKeys := s.deps.Configs.Keyring().Keys() // after the changes, so that they open all of them
	h.Position.SealingKeys = keysDigest(sealingKeys)
	if h.Position.SealingKeys != have.SealingKeys {
		h.SealingKeys = sealingKeys
	}

	offered := s.record().Offer.At
	h.Position.Offered = have.Offered
	namespaces := domains.Registry.Namespaces()
	h.Position.Namespaces = digest(namespaces)
	if h.Position.Namespaces != have.Namespaces {
		h.Namespaces = new(append([]registry.Namespace{}, namespaces...))
		h.Position.Offered = offered
	}
	if !req.WithAccounts {
		return
	}
	accounts := domains.Accounts.Shared()
	h.Position.Accounts = digest(accounts)
	if h.Position.Accounts != have.Accounts {
		h.Accounts = accounts
		h.Position.Offered = offered
	}
}

// addKeys adds the keys of changes that concern the asking site.
func (a *Answer) addKeys(changes catalog.Changes, req *Request) {
	except := validPatterns(req.Except)
	a.configs = slices.DeleteFunc(changes.Configs, func(c *catalog.Config) bool {
		isNew := c.Versions[len(c.Versions)-1].ID > a.since
		switch {
		case except.Match(c.Key.Namespace, c.Key.Group, c.Key.DataID), !c.Exists() && !isNew:
			return true
		case c.Key.WrittenByFramework():
			return !(c.Key.IsRevision() && c.Exists() && isNew)
		case c.Own && c.Exists() && changes.Complete:
			a.own = append(a.own, c.Key)
		}
		return c.Own
	})
}

// Memory returns about the bytes that sending the answer needs: the list of its keys, a buffer for its
// largest version, and a compressor.
func (a *Answer) Memory() int64 {
	const pointerBytes, keyBytes, compressorBytes = 8, 48, 1 << 20
	var largest int64
	for _, c := range a.configs {
		for _, v := range c.Versions {
			if v.ID > a.since {
				largest = max(largest, budget.JSONSize(v.Content, v.DataKey))
			}
		}
	}
	memory := pointerBytes*int64(len(a.configs)) + keyBytes*int64(len(a.own)) + budget.EncodeFactor*largest
	if a.head.Erasures != nil {
		const versionBytes = 256
		for _, e := range a.head.Erasures.Keys {
			memory += versionBytes * int64(len(e.Origins)+len(e.Kept))
		}
	}
	if a.IsLarge() {
		memory += compressorBytes
	}
	return memory
}

// IsLarge reports whether the answer is worth compressing.
func (a *Answer) IsLarge() bool {
	const manyKeys, largeContent = 16, 16 << 10
	return len(a.configs) >= manyKeys || slices.ContainsFunc(a.configs, func(c *catalog.Config) bool { return len(c.LastWithContent().Content) >= largeContent })
}

// Encode writes the answer as lines of JSON. It encodes one version at a time.
func (a *Answer) Encode(w io.Writer) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(a.head); err != nil {
		return err
	}
	for _, key := range a.own {
		if err := encoder.Encode(catalog.CopiedKey{Key: key, Own: true}); err != nil {
			return err
		}
	}
	for _, c := range a.configs {
		k := c.CopySince(a.since)
		if !a.converted {
			k.ToFormat8()
		}
		if err := k.Encode(w); err != nil {
			return err
		}
	}
	return nil
}
