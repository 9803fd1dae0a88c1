package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

const (
	// callSubscribers is the path of the call that asks another member for its subscribers.
	callSubscribers = "subscribers"
	// answerTime is how long a member has to answer, and silentTime how long one that no
	// longer reports to the leader, so that a dead member hardly delays an answer.
	answerTime = 2 * time.Second
	silentTime = 300 * time.Millisecond
	// clientsLeftAfter is the silence after which the clients of an unreachable member have moved
	// to other members: SDKs give up a dead connection or a long poll within 45 s.
	clientsLeftAfter = time.Minute
)

// Reply is the answer of one member, or why there is none.
type Reply struct {
	ID     string
	Server string // host:port for clients
	Answer []byte
	Err    error
	// Stopped is set with Err if the member is down and has no clients: nothing listens at its
	// address, or it has been unreachable for a minute.
	Stopped bool
}

// Handle sets the function that answers calls of other members to path. It answers for this
// member alone. Call Handle before the log runs.
func (m *Membership) Handle(path string, answer func(ctx context.Context, body []byte) ([]byte, error)) {
	m.log.Handle(path, func(ctx context.Context, _ peer.Identity, body []byte) ([]byte, error) { return answer(ctx, body) })
}

// Ask sends a call to all other members at the same time, except those with the IDs in except.
// The replies are sorted by server. A standalone server gets none.
func (m *Membership) Ask(ctx context.Context, path string, body []byte, except []string) []Reply {
	others := slices.DeleteFunc(m.log.Members(), func(other consensus.MemberStatus) bool {
		return other.Self || slices.Contains(except, other.ID)
	})
	replies := make([]Reply, len(others))
	var asking sync.WaitGroup
	for i, other := range others {
		asking.Go(func() { replies[i] = m.askMember(ctx, &other, path, body) })
	}
	asking.Wait()
	slices.SortFunc(replies, func(a, b Reply) int { return cmp.Compare(a.Server, b.Server) })
	return replies
}

// answerLimit returns how long a member has to answer. Its silence counts from the start of this
// server at the earliest, because this server cannot have heard a report before.
func (m *Membership) answerLimit(other *consensus.MemberStatus) time.Duration {
	if time.Since(later(other.Seen, m.started)) > memberSilent {
		return silentTime
	}
	return answerTime
}

func (m *Membership) askMember(ctx context.Context, other *consensus.MemberStatus, path string, body []byte) Reply {
	r := Reply{ID: other.ID, Server: other.Address}
	if address, ok := clientAddress(other); ok {
		r.Server = address
	}
	limit := m.answerLimit(other)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r.Answer, r.Err = m.log.Call(ctx, other.ID, path, body)
	if call, ok := errors.AsType[*peer.CallError](r.Err); ok {
		r.Err = errors.New(call.Text)
		return r
	}
	silence := time.Since(later(other.Seen, m.started))
	r.Stopped = r.Err != nil && silence > clientsLeftAfter || errors.Is(r.Err, syscall.ECONNREFUSED) && silence > memberSilent
	if errors.Is(r.Err, context.DeadlineExceeded) {
		r.Err = fmt.Errorf("it did not answer within %v", limit)
	} else if errors.Is(r.Err, syscall.ECONNREFUSED) {
		r.Err = fmt.Errorf("nothing listens at %s", other.Address)
	}
	return r
}

// AskSubscribers implements [naming.Cluster].AskSubscribers.
func (m *Membership) AskSubscribers(ctx context.Context, question []byte) (answers [][]byte) {
	for _, r := range m.Ask(ctx, callSubscribers, question, nil) {
		if r.Err == nil {
			answers = append(answers, r.Answer)
		}
	}
	return answers
}
