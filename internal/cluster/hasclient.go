package cluster

import (
	"context"
	"encoding/json"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// callHasClient is the path of the call that asks a member whether a client uses a connection.
const callHasClient = "has-client"

// HasClient implements [replica.Log].
func (l *Link) HasClient(ctx context.Context, owner registry.Owner) (hasClient, isKnown bool) {
	if _, runs := memberOf(l.Members(), owner.Run); !runs {
		return false, true
	}
	ctx, cancel := context.WithTimeout(ctx, urgentTime)
	defer cancel()
	answer, err := l.log.Call(ctx, owner.Run.Member, callHasClient, []byte(owner.Client))
	return err == nil && string(answer) == "true", err == nil || isStopped(err)
}

// answerHasClient handles [callHasClient].
func (n *Node) answerHasClient(_ context.Context, id []byte) ([]byte, error) {
	return json.Marshal(n.replica.HasClient(registry.ClientID(id)))
}
