package cluster

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// callAway is the path of the call that asks a member which clients of a lost member have not
// reconnected to it. Its handler is [LeaderTasks.answerAway].
const callAway = "away"

// maxClients limits the clients in one call of [callAway]. Further clients count as away.
const maxClients = 50_000

// awayFromAll returns the clients of a lost member for which no member needs to wait: they have not reconnected, or have
// no instances left. A running member that does not answer may have any client.
func (t *LeaderTasks) awayFromAll(ctx context.Context, members []Member, lost registry.MemberRun, clients []registry.ClientID) []registry.ClientID {
	var finished, away []registry.ClientID
	for _, id := range clients {
		if t.store.HasInstances(id) && len(away) < maxClients {
			away = append(away, id)
		} else {
			finished = append(finished, id)
		}
	}
	away = t.away(away)
	for _, m := range members {
		serves := time.Since(t.lastSeen(m)) < memberSilent || t.isSlow(m)
		if len(away) == 0 || m.Self || m.Run == lost || !serves {
			continue
		}
		answer, err := t.askAway(ctx, m, away)
		if !isStopped(err) {
			away = answer
		}
	}
	return slices.Concat(finished, away)
}

// askAway sends [callAway] to a member.
func (t *LeaderTasks) askAway(ctx context.Context, m Member, clients []registry.ClientID) (away []registry.ClientID, err error) {
	question, err := json.Marshal(clients)
	if err != nil {
		return nil, err
	}
	answer, err := t.peers.Call(ctx, m.Run.Member, callAway, question)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(answer, &away)
	return away, err
}

// answerAway handles [callAway].
func (t *LeaderTasks) answerAway(_ context.Context, body []byte) ([]byte, error) {
	var clients []registry.ClientID
	if err := json.Unmarshal(body, &clients); err != nil {
		return nil, err
	}
	return json.Marshal(t.away(clients))
}
