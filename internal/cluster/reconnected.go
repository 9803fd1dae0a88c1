package cluster

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// callAway is the path of the call that asks a member which clients of a lost member are not
// connected to it. Its handler is [LeaderTasks.answerAway].
const callAway = "away"

// maxClients is the maximum number of clients in one call of [callAway]. The instances of
// others become unhealthy even if they are connected.
const maxClients = 50_000

// reconnectedClients returns the clients of a lost member that are connected to another one, but have not
// registered their instances there yet. SDKs for Python do that up to 30 s later. isKnown is false if a running member has
// not answered in time.
func (t *LeaderTasks) reconnectedClients(ctx context.Context, members []Member, lost registry.MemberRun) (_ []registry.ClientID, isKnown bool) {
	clients := slices.DeleteFunc(t.store.ClientsOf(lost), func(id registry.ClientID) bool {
		return len(t.store.ClientInstances(id)) == 0 // all its instances are registered elsewhere
	})
	clients = clients[:min(len(clients), maxClients)]
	if len(clients) == 0 {
		return nil, true
	}
	connected := map[registry.ClientID]bool{}
	add := func(away []registry.ClientID) {
		for _, id := range clients {
			if _, is := slices.BinarySearch(away, id); !is {
				connected[id] = true
			}
		}
	}
	add(t.notReconnected(clients))
	question, err := json.Marshal(clients)
	if err != nil {
		return nil, true
	}
	isKnown = true
	ctx, cancel := context.WithTimeout(ctx, 2*shortTimeout)
	defer cancel()
	var mu sync.Mutex // guards connected and isKnown
	var asking sync.WaitGroup
	for _, m := range members {
		if m.Self || m.Run == lost || time.Since(t.lastSeen(m)) > detachAfter {
			continue
		}
		asking.Go(func() {
			answer, err := t.peers.Call(ctx, m.Run.Member, callAway, question)
			var away []registry.ClientID
			if err == nil {
				err = json.Unmarshal(answer, &away)
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				t.log.Debug("a member did not report which clients are connected to it", "member", m.Run.Member, "err", err)
				isKnown = isKnown && isStopped(err)
				return
			}
			slices.Sort(away)
			add(away)
		})
	}
	asking.Wait()
	return slices.DeleteFunc(clients, func(id registry.ClientID) bool { return !connected[id] }), isKnown
}

// notReconnected returns the clients that have not reconnected to this member, sorted.
func (t *LeaderTasks) notReconnected(clients []registry.ClientID) []registry.ClientID {
	away := t.away(clients)
	slices.Sort(away)
	return away
}

// answerAway handles [callAway].
func (t *LeaderTasks) answerAway(_ context.Context, body []byte) ([]byte, error) {
	var clients []registry.ClientID
	if err := json.Unmarshal(body, &clients); err != nil {
		return nil, err
	}
	return json.Marshal(t.notReconnected(clients))
}
