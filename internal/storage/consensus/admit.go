package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// admit returns an error if another server must not connect to this one.
func (c *cluster) admit(other peer.Identity) error {
	self := c.identity()
	if self.Cluster == "" && other.Cluster != "" {
		select {
		case c.invited <- other.Cluster:
		default: // one is enough
		}
	}
	if other.ID == self.ID {
		if other.Run == self.Run {
			return nil // the join list may name this server
		}
		return errCopy(self.ID, self.Address, other.Address)
	}
	if err := c.fsm.members.admits(other.ID, other.Epoch, other.Run); err != nil {
		return err
	}
	recorded, _ := c.fsm.members.get(other.ID)
	if recorded.Run == other.Run && other.Run != "" {
		c.book.set(other) // it is still running, so any later start is a copy
		return nil
	}
	if err := c.checkMoved(recorded, other); err != nil {
		return err
	}
	return c.book.note(other)
}

// errCopy returns the error for a copy of a running member.
func errCopy(id, original, twin string) error {
	return fmt.Errorf("%w: member %s is already running at %s, and the server at %s has a copied data directory. Start the server at %[4]s with an empty directory",
		peer.ErrBanned, id, original, twin)
}

// firstContacts holds when a new run of each member first connected from another address.
type firstContacts struct {
	mu    sync.Mutex
	first map[string]firstContact
}

type firstContact struct {
	run string
	at  time.Time
}

// since returns when the run of other was first passed to it.
func (w *firstContacts) since(other peer.Identity) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.first == nil {
		w.first = map[string]firstContact{}
	}
	if w.first[other.ID].run != other.Run {
		w.first[other.ID] = firstContact{other.Run, time.Now()}
	}
	return w.first[other.ID].at
}

// checkMoved tells a member that has moved from a copy of one that is still running. The copy counts
// more starts, so the original would be refused once the copy is accepted. A new run at another
// address therefore waits until the recorded run has fallen silent, and is banned if that one goes on
// reporting for longer than a report can be under way.
func (c *cluster) checkMoved(recorded Member, other peer.Identity) error {
	heard, recent := c.reachable(other.ID)
	if !recent || heard.epoch != recorded.Epoch || other.Address == recorded.Address {
		return nil
	}
	if heard.at.Sub(c.firstContacts.since(other)) > reportTimeout {
		return errCopy(other.ID, recorded.Address, other.Address)
	}
	return fmt.Errorf("member %s was running at %s a moment ago. Its new address %s is accepted once the old address has been unreachable for %v",
		other.ID, recorded.Address, other.Address, silentAfter)
}

// ignoresBanBy reports whether this member ignores a ban by the server with the given ID. A member and its copy ban each other.
// That ban is void once the cluster has accepted the member. The only member of a cluster needs no acceptance, and
// neither does its copy. Nobody knows which data is right, so both keep running; see [cluster.separateFromCopy].
func (c *cluster) ignoresBanBy(id string) bool {
	return id == c.cfg.ID && (c.isStartRecorded() || c.isOnlyMember())
}

// isOnlyMember reports whether the cluster consists of this member alone.
func (c *cluster) isOnlyMember() bool {
	servers, _ := c.configuration() // none after an error
	_, isMember := serverOf(servers, c.cfg.ID)
	return isMember && len(servers) == 1
}

// checkCopied returns an error if this server has a copy of the data directory of a member
// that is running. If its address has changed, the original may answer at the previous one. This
// also works while the cluster has no leader, which checkMoved needs.
func (c *cluster) checkCopied(ctx context.Context) error {
	previous := c.self.Load().Address
	if previous == "" || previous == c.address {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	_, err := c.discoverOne(ctx, previous)
	if refused, ok := errors.AsType[*peer.RefusedError](err); ok && refused.Banned {
		reason := fmt.Sprintf("%s. If this server is the only member and has the newest data, stop the server at %s instead, "+
			"and run `rollcall members recover --voters %s` on this directory", refused.Reason, previous, c.cfg.ID)
		c.ban(reason)
		return errors.New(reason)
	}
	return nil
}
