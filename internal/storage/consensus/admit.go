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
		c.survivors.Store(other.ID, other.Address)
		select {
		case c.invited <- other.Cluster:
		default: // an invitation is already pending
		}
	}
	if other.ID == self.ID {
		if other.Run == self.Run {
			return nil // the join list may name this server
		}
		return errCopy(self.ID, self.Address, other.Address)
	}
	if c.followsOtherLeader(other) {
		c.symptoms.note(&c.symptoms.visitor, Symptom{SymptomOtherCluster, describeSplit(other.Address)})
	}
	if err := c.fsm.members.admits(other.ID, other.Epoch, other.Run); err != nil {
		return err
	}
	recorded, _ := c.fsm.members.get(other.ID)
	if recorded.Run == other.Run && other.Run != "" {
		c.book.set(other) // the recorded run is alive, so any later start is a copy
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

// firstContacts records when the latest run of each server first contacted this member. [cluster.checkMoved] and
// [cluster.canAddServer] measure their waits from that time.
type firstContacts struct {
	mu    sync.Mutex
	first map[string]firstContact
}

type firstContact struct {
	run string
	at  time.Time
}

// since returns the time of the first call for this run of other.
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

// checkMoved distinguishes a member that has moved to another address from a copy of a member that is still
// running. It returns an error if other must not connect, for now or for good.
//
// A copy must not displace a running original. The copy has the higher epoch, so accepting it would get the
// original refused. A new run at another address therefore waits until the recorded run has stopped reporting. It
// is banned if the recorded run still reports more than reportTimeout after the first contact, because no report
// stays in flight for that long.
//
// For example, a member runs with epoch 4, and a copy of its directory starts elsewhere with epoch 5. The original
// keeps reporting, so the copy is banned. Had the member really moved, the reports of epoch 4 would have stopped,
// and epoch 5 would be accepted silentAfter after the last one.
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

// ignoresBanBy reports whether this member ignores a ban from the server with the given ID.
//
// A member and its copy ban each other. The one whose start the log has recorded ignores that ban. If the cluster
// has only one member, both that member and its copy ignore it. Nobody knows which data is right, so both keep
// running; see [cluster.separateFromCopy].
func (c *cluster) ignoresBanBy(id string) bool {
	return id == c.cfg.ID && (c.isStartRecorded() || c.isOnlyMember())
}

// isOnlyMember reports whether the cluster consists of this member alone.
func (c *cluster) isOnlyMember() bool {
	servers, _ := c.configuration() // none after an error
	_, isMember := serverOf(servers, c.cfg.ID)
	return isMember && len(servers) == 1
}

// checkCopied returns an error if this server's data directory is a copy of that of a running member. If this
// server's address has changed, it calls the previous address, where the original may answer. Unlike checkMoved,
// this check also works while the cluster has no leader.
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
