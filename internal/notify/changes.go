package notify

import (
	"cmp"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

const (
	// maxBacklog limits the changes that wait for a target. Older ones are dropped.
	maxBacklog = 10_000
	// skipAt is the number of unwanted IDs from which the position is moved past them. Moving it for
	// each one would write to the log whenever a framework does.
	skipAt = 100
	// firstID is the lowest ID that is sure to have been given out. An empty catalog may skip 1.
	firstID = 2
)

// change is a version that a target is to be told of.
type change struct {
	key     catalog.Key
	version *catalog.Version
	// lastID is the ID of the last version that the event stands for. A change of an MCP server has several.
	lastID int64
	// pruned counts the wanted versions before it that are no longer in the history.
	pruned int
}

// mcpNote returns what the change has done to an MCP server, if it is such a change.
func (c *change) mcpNote() (n catalog.MCPNote, ok bool) {
	if !c.key.InMCPGroup() {
		return n, false
	}
	return c.version.MCPNote()
}

// includes reports whether a version belongs to the same change of an MCP server.
func (c *change) includes(key catalog.Key, v *catalog.Version) bool {
	_, isMCP := c.mcpNote()
	return isMCP && key.InMCPGroup() && key != c.key && key.Namespace == c.key.Namespace &&
		v.Message == c.version.Message && v.At == c.version.At && v.Author() == c.version.Author()
}

// changeEvents returns the events about up to limit versions after the position, oldest first. Versions
// beyond [maxBacklog] or no longer in the history count as dropped.
func (p *planner) changeEvents(versions Versions, limit int) (events []event) {
	last := versions.LastID()
	if !p.target.wantsChanges() {
		p.progress.Position = fromNow
		return nil
	}
	if p.progress.Position == fromNow || p.progress.Position > last {
		p.progress.Position = last
	}
	changes, hasCopies := p.wantedChanges(versions, last)
	// Copies are passed at once: after a promotion they could no longer be told from this site's changes.
	if len(changes) == 0 && (hasCopies || last-p.progress.Position >= skipAt) {
		p.progress.Position = last
	}
	for i, c := range changes {
		switch {
		case i < len(changes)-maxBacklog:
			p.progress.Position = c.lastID
			p.progress.Dropped += 1 + c.pruned
		case c.pruned > 0 && len(events) > 0, len(events) == limit:
			return events // the next round goes on here
		default:
			if c.pruned > 0 {
				p.progress.Position = c.version.ID - 1
				p.progress.Dropped += c.pruned
			}
			events = append(events, p.composer.changed(c))
		}
	}
	return events
}

// wantedChanges returns the versions after the position that pass the target's filters. It leaves out
// copies from a primary site, because that site reports them.
func (p *planner) wantedChanges(versions Versions, last int64) (changes []change, hasCopies bool) {
	// Nothing says whose a pruned ID was. It counts only as far as wanted configurations lack versions.
	var gap, lacking int
	for id := max(p.progress.Position+1, firstID); id <= last; id++ {
		c, _ := versions.Owner(id) // only a member that is behind gets an error
		if c == nil {
			gap++
			continue
		}
		hasCopies = hasCopies || c.Followed
		i, found := slices.BinarySearchFunc(c.Versions, id, func(v *catalog.Version, id int64) int { return cmp.Compare(v.ID, id) })
		if !found || c.Followed || !p.target.wantsNamespace(c.Key.Namespace) || !p.target.FrameworkKeys && c.Key.WrittenByFramework() {
			continue
		}
		if i == 0 {
			lacking += int(c.Versions[0].Number - 1)
		}
		if n := len(changes); n > 0 && gap == 0 && changes[n-1].includes(c.Key, c.Versions[i]) {
			changes[n-1].lastID = id
			continue
		}
		changes = append(changes, change{key: c.Key, version: c.Versions[i], lastID: id, pruned: gap})
		gap = 0
	}
	for i := range changes {
		changes[i].pruned = min(changes[i].pruned, lacking)
		lacking -= changes[i].pruned
	}
	return changes, hasCopies
}
