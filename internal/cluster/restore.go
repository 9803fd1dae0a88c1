package cluster

import (
	"context"
	"time"
)

// callRestored is the path of the call that asks a member whether it awaits the providers of a restored registry.
// It answers with the age of the restore, or with nothing.
const callRestored = "restored"

// LearnOfRestore asks whether the cluster has just been started from a backup, which only one member loads.
// Call it before the ports for clients open.
func (n *Node) LearnOfRestore(ctx context.Context) {
	for _, reply := range n.Ask(ctx, callRestored, nil) {
		if age, err := time.ParseDuration(string(reply.Answer)); err == nil {
			n.waits.NoteRestore(time.Now().Add(-age))
			return
		}
	}
}

// answerRestored handles [callRestored].
func (n *Node) answerRestored(context.Context, []byte) ([]byte, error) {
	age, left := n.waits.SinceRestore(time.Now())
	if left == 0 {
		return nil, nil
	}
	return []byte(age.String()), nil
}
