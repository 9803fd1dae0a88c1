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

	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

const (
	// answerTime is how long a member has to answer. The shorter silentTime applies to a member that no
	// longer reports to the leader, so that a dead member hardly delays an answer.
	answerTime = 2 * time.Second
	silentTime = 300 * time.Millisecond
	// urgentTime applies if clients wait for the answer. They give up after 3 s.
	urgentTime = time.Second
)

// Address implements [members.Cluster].
func (m *Membership) Address() string { return m.Self().Address() }

// Handle implements [members.Cluster].
func (m *Membership) Handle(path string, answer members.Handler) {
	m.log.Handle(path, func(ctx context.Context, _ peer.Identity, body []byte) ([]byte, error) { return answer(ctx, body) })
}

// Ask implements [members.Cluster]. A standalone server gets no replies.
func (m *Membership) Ask(ctx context.Context, path string, body []byte, except ...string) []members.Reply {
	others := slices.DeleteFunc(m.log.Members(), func(other consensus.MemberStatus) bool {
		return other.Self || slices.Contains(except, other.ID)
	})
	replies := make([]members.Reply, len(others))
	var asking sync.WaitGroup
	for i, other := range others {
		asking.Go(func() { replies[i] = m.askMember(ctx, &other, path, body) })
	}
	asking.Wait()
	slices.SortFunc(replies, func(a, b members.Reply) int { return cmp.Compare(a.Server, b.Server) })
	return replies
}

// AskLeader implements [members.Cluster].
func (m *Membership) AskLeader(ctx context.Context, path string, body []byte) ([]byte, error) {
	leader := m.log.Leader()
	if leader == "" {
		return nil, consensus.ErrNoLeader
	}
	answer, err := m.log.Call(ctx, leader, path, body)
	if call, ok := errors.AsType[*peer.CallError](err); ok {
		return nil, refusal(call)
	}
	return answer, err
}

// refusal returns the error with which a member has answered.
func refusal(call *peer.CallError) error {
	if call.Unknown {
		return members.ErrUnknownCall
	}
	return errors.New(call.Text)
}

// answerLimit returns how long a member has to answer. Its silence counts from the start of this
// server at the earliest, because this server cannot have heard a report before.
func (m *Membership) answerLimit(other *consensus.MemberStatus) time.Duration {
	if time.Since(later(other.Seen, m.started)) > memberSilent {
		return silentTime
	}
	return answerTime
}

func (m *Membership) askMember(ctx context.Context, other *consensus.MemberStatus, path string, body []byte) members.Reply {
	r := members.Reply{ID: other.ID, Server: other.Address}
	if address, ok := clientAddress(other); ok {
		r.Server = address
	}
	limit := m.answerLimit(other)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r.Answer, r.Err = m.log.Call(ctx, other.ID, path, body)
	if call, ok := errors.AsType[*peer.CallError](r.Err); ok {
		r.Err = refusal(call)
		return r
	}
	r.Stopped = r.Err != nil && absenceOf(later(other.Seen, m.started), r.Err).hasNoClients()
	if errors.Is(r.Err, context.DeadlineExceeded) {
		r.Err = fmt.Errorf("it did not answer within %v", limit)
	} else if errors.Is(r.Err, syscall.ECONNREFUSED) {
		r.Err = fmt.Errorf("nothing listens at %s", other.Address)
	}
	return r
}
