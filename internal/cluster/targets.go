package cluster

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

const (
	// callHasLeader is the path of the call that asks another member whether it has a leader, and
	// is neither behind nor drained.
	callHasLeader = "led"
	// overloadPatience replaces [RedirectAfter] on a member that is short of processor time. With
	// [redirectSeconds], its clients still register elsewhere before the deadline.
	overloadPatience = 12 * time.Second
	// needsRoom is the body of [callHasLeader] from an overloaded member. Its clients would overload a busy member too.
	needsRoom = "room"
)

// answerHasLeader handles [callHasLeader].
func (n *Node) answerHasLeader(_ context.Context, body []byte) ([]byte, error) {
	n.called.Store(new(time.Now()))
	hasRoom := string(body) != needsRoom || !n.wasOverloaded() && !n.waits.IsLargeGroupReturning(time.Now())
	return json.Marshal(n.drainedAt.Load() == nil && n.IsCurrent() && hasRoom)
}

// wasOverloaded reports whether this member has lately been short of processor time. Clients that it sent away would come back.
func (n *Node) wasOverloaded() bool {
	at := n.overloadedAt.Load()
	return at != nil && time.Since(*at) < reconnect.MoveTime
}

// lastContact returns when this member last had a leader or was asked for its state by another member.
// It is zero if there is no such time, or if the contact is one-way, which does not end with an overload.
func (n *Node) lastContact() time.Time {
	if n.log.IsOneWay() {
		return time.Time{}
	}
	if n.log.HasLeader() {
		return time.Now()
	}
	if called := n.called.Load(); called != nil {
		return *called
	}
	return time.Time{}
}

// others has the client addresses of the members that could take the clients of this one. Members
// that are drained or refuse connections are left out.
type others struct {
	current []string
	// unknown has the members that did not answer, because clients may still reach them. It is empty
	// if this member reaches a majority.
	unknown []string
	// staying is the number of members that neither stop nor have stopped, current or not.
	staying int
}

// best returns the current members, or else the unknown ones.
func (o others) best() []string {
	if len(o.current) > 0 {
		return o.current
	}
	return o.unknown
}

// silentExcept returns a function for [Handover.IsSilent]. answering has the client addresses of the members that have
// just answered. A handover can last half a minute, so one of them also counts as silent once a later call to it fails.
func (n *Node) silentExcept(answering []string) func(server string) bool {
	began := time.Now()
	return func(server string) bool {
		if !slices.Contains(answering, server) {
			return true
		}
		contacts := n.monitor.all()
		for _, m := range n.log.Members() {
			if address, _ := clientAddress(&m); address == server {
				c := contacts[m.ID]
				return c.err != nil && c.asked.After(began)
			}
		}
		return true // it has been removed
	}
}

// otherMembers asks the other members whether they are current.
func (n *Node) otherMembers(ctx context.Context) others { return n.askOthers(ctx, nil) }

// askOthers is [Node.otherMembers] with a body for the call.
func (n *Node) askOthers(ctx context.Context, body []byte) others {
	var current, unknown []string
	var voters, silent, staying int
	var mu sync.Mutex // guards current, unknown, silent and staying
	var asking sync.WaitGroup
	for _, m := range n.log.Members() {
		if m.Role != consensus.RoleObserver {
			voters++
		}
		if m.Self {
			continue
		}
		asking.Go(func() {
			limited, cancel := context.WithTimeout(ctx, urgentTime)
			defer cancel()
			text, err := n.log.Call(limited, m.ID, callHasLeader, body)
			mu.Lock()
			defer mu.Unlock()
			if err != nil && m.Role != consensus.RoleObserver {
				silent++
			}
			if !isDrained(&m) && !isStopped(err) {
				staying++
			}
			switch address, ok := clientAddress(&m); {
			case !ok || isDrained(&m):
			case err == nil && string(text) == "true":
				current = append(current, address)
			case err != nil && !isStopped(err):
				unknown = append(unknown, address)
			}
		})
	}
	asking.Wait()
	if voters-silent > voters/2 {
		unknown = nil
	}
	return others{current: current, unknown: unknown, staying: staying}
}

// outage has the times since which states have lasted on a member that is not current.
type outage struct {
	outdated      time.Time // it is not current
	cutOff        time.Time // it has no contact with any member
	othersCurrent time.Time // another member is current
	// isIsolated is true if the last check found it cut off for [overloadPatience]. Its clients must then move even to busy
	// members, because the leader does not wait for it. The clock alone cannot tell: after a pause, cutOff is merely old.
	isIsolated    bool
	hasRedirected bool
}

func newOutage() outage {
	now := time.Now()
	return outage{outdated: now, cutOff: now, othersCurrent: now}
}

// note records the result of a check.
func (o *outage) note(found others, lastContact time.Time) {
	o.cutOff = later(o.cutOff, lastContact)
	o.isIsolated = time.Since(o.cutOff) >= overloadPatience
	if len(found.current) == 0 {
		o.othersCurrent = time.Now()
	}
}

// targets returns the members to which clients should go.
//
// The members of a cluster are often short of processor time together. Then calls between them time
// out, each is current only for moments, and clients that move add to the load. So an overloaded
// member keeps its clients unless it is cut off, or another member is current and has
// room, for a long time.
func (o *outage) targets(found others, overloaded bool) []string {
	switch {
	case !overloaded, o.isIsolated:
		return found.best()
	case time.Since(o.othersCurrent) >= overloadPatience:
		return found.current
	}
	return nil
}
