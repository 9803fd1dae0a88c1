package sites

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A clash is a configuration or namespace that the primary shares, and that a follower has for itself with another
// content. The follower keeps its own, copies everything else, and asks for a confirmation. A clash also ends when the
// follower's item is deleted or has become equal.
//
// The position passes the changes that were left out, and the record has no place for them. So the leader keeps
// them in memory, a new leader finds them in the primary's list of keys, and the end of a clash reads all data again.

const (
	// settlePause is the least time between two reads of all data.
	settlePause = 10 * time.Second
	// maxKept limits the encoded keys in a request, in bytes.
	maxKept = 2 << 10
)

// clashes has what the primary shares and a follower has not copied.
type clashes struct {
	keys       map[catalog.Key]catalog.Served
	namespaces []registry.Namespace
	// mayBeCopies is true if a key may be an outdated copy, which only the primary's old versions can show.
	mayBeCopies bool
}

// followsOn reports whether a position comes from a copy. Otherwise the next copy is the first one or a confirmed one.
func (p Position) followsOn() bool { return p.Namespaces != "" }

// keepOwn makes c leave out what clashes. known has the clashes so far.
func (c *comparison) keepOwn(known clashes, answer *reply) {
	c.knownClashes = known.keys
	c.clashes = &clashes{keys: map[catalog.Key]catalog.Served{}, namespaces: known.namespaces, mayBeCopies: known.mayBeCopies}
	if !answer.Complete {
		maps.Copy(c.clashes.keys, known.keys)
	}
	if answer.Namespaces == nil {
		return
	}
	c.clashes.namespaces = nil
	*answer.Namespaces = slices.DeleteFunc(*answer.Namespaces, func(n registry.Namespace) bool {
		clashes := c.site.hasOwnNamespace(c.record, n)
		if clashes {
			c.clashes.namespaces = append(c.clashes.namespaces, n)
		}
		return clashes
	})
}

// noteClashes remembers what a stored copy has left out. A first or confirmed copy leaves out nothing.
func (p *puller) noteClashes(c *comparison) {
	p.clashes = *cmp.Or(c.clashes, &clashes{})
	p.knowsClashes = true
}

// hasOwnNamespace reports whether a follower has a namespace for itself that differs from n.
func (s *Site) hasOwnNamespace(r *record, n registry.Namespace) bool {
	own, exists := s.deps.State.domains.Registry.NamespaceByID(n.ID)
	return exists && !slices.Contains(r.Namespaces, n.ID) && digest(own) != digest(n)
}

// leavesOut reports whether a key of the primary cannot be stored, and notes that. here may be nil.
func (c *comparison) leavesOut(k *catalog.CopiedKey, here *catalog.Config) bool {
	if c.clashes == nil {
		return false
	}
	_, isKnown := c.knownClashes[k.Key]
	delete(c.clashes.keys, k.Key)
	isWhole := k.Continues(nil)
	switch {
	case len(k.Live) == 0, here.Exists() && here.Followed:
		return false
	case !here.Exists() && (isWhole || !isKnown):
		return false
	case here.Exists() && isWhole && (k.Served().Matches(here) || k.Supersedes(here)):
		return false
	}
	c.clashes.keys[k.Key] = k.Served()
	return true
}

// giveBack follows the storing of a copy. It restores the configurations that clients have created since the comparison,
// and notes them as clashes. The command of a copy cannot refuse such keys, because its effect must not change.
func (c *comparison) giveBack(ctx context.Context) error {
	s := c.site
	for _, a := range c.arrivals {
		own := a.Replaced(s.deps.Configs.Peek(a.Key))
		if own == nil {
			continue
		}
		data := newBundle(extras{})
		data.add(&catalog.CopiedKey{Key: a.Key, Mark: new(false)})
		r := s.record()
		err := s.commit(ctx, r, *r, data)
		if err == nil {
			_, err = s.deps.Configs.Write(ctx, configs.Request{
				Changes: []catalog.Change{own.CopyTo(a.Key)}, Author: catalog.Author{API: "site"}, Syntax: configs.SyntaxAccept,
				Message: fmt.Sprintf("restores version %d, which a copy from the primary site has overtaken", own.Number),
			})
		}
		if err != nil {
			s.log.Warn("a copy from the primary site has replaced a local configuration, which cannot be restored",
				"key", a.Key.String(), "version", own.Number, "err", err)
			return err
		}
		c.clashes.keys[a.Key] = a.Served
	}
	return nil
}

// askForAll asks the primary for all keys, with the versions after a position. The reply is nil if the primary has
// another history. Otherwise the caller closes its body.
func (p *puller) askForAll(ctx context.Context, c *comparison) (*reply, error) {
	req := p.site.request(Preview, c.have, c.selected)
	req.Complete = true
	req.WithAccounts = false
	answer, err := p.site.ask(ctx, p.url, req)
	if err == nil && answer.Position.Epoch != c.have.Epoch {
		answer.body.Close()
		return nil, nil
	}
	return answer, err
}

// findClashes looks for what earlier leaders have left out.
func (p *puller) findClashes(ctx context.Context, r *record) error {
	s := p.site
	have := Position{Epoch: r.Position.Epoch, ID: r.Position.ID, Time: r.Position.Time}
	c := s.newComparison(r, r.selectionInForce(s.settings()), have)
	answer, err := p.askForAll(ctx, c)
	if answer == nil {
		return err
	}
	defer answer.body.Close()
	found := clashes{keys: map[catalog.Key]catalog.Served{}}
	for range answer.Keys {
		var k catalog.CopiedKey
		if err := answer.lines.Next(&k); err != nil {
			return err
		}
		key := k.Key.Canonical()
		here := s.deps.Configs.Peek(key)
		// A follower of v1.3 has left out the whole groups of MCP servers, and has made its copies in them its own.
		// Its data still looks like that if it has skipped v1.4, as a standalone server may.
		wasExcepted := key.InMCPGroup() && (here == nil || !here.Exists() || !here.Followed)
		if len(k.Live) > 0 && !isLocal(key, c.except) && (wasExcepted || here != nil && !here.Followed) {
			found.keys[key] = k.Served()
			found.mayBeCopies = found.mayBeCopies || wasExcepted
		}
	}
	if answer.Namespaces != nil {
		found.namespaces = slices.DeleteFunc(*answer.Namespaces, func(n registry.Namespace) bool { return slices.Contains(r.Namespaces, n.ID) })
	}
	p.clashes = found
	p.knowsClashes = true
	return nil
}

// openClashes returns the clashes that need an operator: the keys with the primary's latest change first, and the IDs of
// the namespaces. hasEnded is true if there are others, which can be copied now.
func (p *puller) openClashes(r *record) (keys []catalog.Key, namespaces []string, hasEnded bool) {
	for key, served := range p.clashes.keys {
		if here := p.site.deps.Configs.Peek(key); here.Exists() && !served.Matches(here) {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b catalog.Key) int {
		return cmp.Or(cmp.Compare(p.clashes.keys[b].NewestID, p.clashes.keys[a].NewestID), a.Compare(b))
	})
	for _, n := range p.clashes.namespaces {
		if p.site.hasOwnNamespace(r, n) {
			namespaces = append(namespaces, n.ID)
		}
	}
	return keys, namespaces, len(keys)+len(namespaces) < len(p.clashes.keys)+len(p.clashes.namespaces)
}

// describeClashes returns the value for [link.Clashes].
func (p *puller) describeClashes(r *record) string {
	keys, namespaces, _ := p.openClashes(r)
	var first string
	switch {
	case len(keys) > 0:
		first = "configuration " + keys[0].String()
	case len(namespaces) > 0:
		first = "namespace " + namespaces[0]
	default:
		return ""
	}
	return fmt.Sprintf("the primary site has data that would replace local data, such as the %s (%d in all)", first, len(keys)+len(namespaces))
}

// settleClashes copies what was left out and no longer clashes. It follows a pull that has succeeded.
func (p *puller) settleClashes(ctx context.Context) error {
	s := p.site
	r := s.record()
	_, _, hasEnded := p.openClashes(r)
	if !hasEnded && !p.clashes.mayBeCopies || !r.Position.followsOn() || r.Role != follower || time.Now().Before(p.settleAfter) {
		return nil
	}
	p.settleAfter = time.Now().Add(settlePause)
	next := *r
	if p.aheadOf == r.Stamp {
		next.Position = p.ahead
	}
	c := s.newComparison(r, r.selectionInForce(s.settings()), Position{Epoch: r.Position.Epoch})
	answer, err := p.askForAll(ctx, c)
	if answer == nil {
		return err
	}
	defer answer.body.Close()
	c.keepOwn(p.clashes, answer)
	c.data = newBundle(answer.extras)
	if err := c.readLeftOut(answer, next.Position.ID); err != nil {
		return err
	}
	p.openRolls(ctx, c)
	if answer.Namespaces != nil {
		next.Namespaces = namespaceIDs(*answer.Namespaces)
		next.Position.Namespaces = answer.Position.Namespaces
	}
	if c.data.keys > 0 || !slices.Equal(next.Namespaces, r.Namespaces) {
		if err := s.deps.Configs.CheckCopyRoom(c.data.size()); err != nil {
			return err
		}
		if err := s.commit(ctx, r, next, c.data); err != nil {
			return err
		}
		if err := c.giveBack(ctx); err != nil {
			return err
		}
	}
	p.clashes = *c.clashes
	return nil
}

// readLeftOut compares the known clashes with an answer that has all data. A key that has changed after the version
// with the ID upTo stays a clash for now, because the next pull brings that change.
func (c *comparison) readLeftOut(answer *reply, upTo int64) error {
	c.clashes.mayBeCopies = false
	for range answer.Keys {
		k := new(catalog.CopiedKey)
		if err := answer.lines.Next(k); err != nil {
			return err
		}
		k.Key = k.Key.Canonical()
		k.Mark = nil
		served, isKnown := c.knownClashes[k.Key]
		switch {
		case !isKnown || k.Own || isLocal(k.Key, c.except):
		case k.Served().NewestID > upTo:
			c.clashes.keys[k.Key] = served
			c.clashes.mayBeCopies = true
		default:
			if err := c.compareKey(k); err != nil {
				return err
			}
		}
	}
	return nil
}

// keptKeys returns the value for [Request.Kept]: as many of the open clashes as fit into a request.
func (p *puller) keptKeys(r *record) (kept []opsv1.ConfigKey) {
	keys, _, _ := p.openClashes(r)
	size := len("[]")
	for _, key := range keys {
		text, _ := json.Marshal(opsv1.ConfigKey(key)) // strings always encode
		size += len(text) + len(",")
		if size > maxKept {
			break
		}
		kept = append(kept, opsv1.ConfigKey(key))
	}
	return kept
}
