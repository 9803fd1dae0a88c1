package consensus

import (
	"fmt"
	"sync"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// addressBook holds the addresses that members announce when they connect. The
// addresses in the log may be outdated: all members may have moved while none was
// running. It is safe for concurrent use.
type addressBook struct {
	mu   sync.RWMutex
	byID map[string]peer.Identity
}

// note stores the identity that a member announced. If two processes have the same
// member ID, it accepts the one with the higher epoch (number of starts) and returns
// an error for the other.
func (b *addressBook) note(other peer.Identity) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	known, ok := b.byID[other.ID]
	if ok && (other.Epoch < known.Epoch || other.Epoch == known.Epoch && other.Run != known.Run) {
		return errDuplicateID(known, other)
	}
	b.store(other)
	return nil
}

// set stores the identity of a member, replacing any earlier one without the check that note makes.
func (b *addressBook) set(member peer.Identity) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.store(member)
}

// store implements set. The caller holds mu.
func (b *addressBook) store(member peer.Identity) {
	if b.byID == nil {
		b.byID = map[string]peer.Identity{}
	}
	b.byID[member.ID] = member
}

// get returns the identity that a member announced last; the zero value if there is none.
func (b *addressBook) get(id string) peer.Identity {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.byID[id]
}

// addresses returns the addresses of all known members.
func (b *addressBook) addresses() []string {
	b.mu.RLock()
	defer b.mu.RUnlock()
	list := make([]string, 0, len(b.byID))
	for _, m := range b.byID {
		if m.Address != "" { // a [peer.Visitor] has none
			list = append(list, m.Address)
		}
	}
	return list
}

// errDuplicateID returns the error for two servers that run with the same member ID.
func errDuplicateID(a, b peer.Identity) error {
	return fmt.Errorf("%w: two servers run as member %s, at %s and %s. One server has a copied data directory. Start that server with an empty directory",
		peer.ErrBanned, a.ID, a.Address, b.Address)
}
