package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/rollcall-registry/rollcall/internal/frontend/inspect"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

const (
	// callInspect and callSubscribers are the paths of the calls that ask another member
	// what it alone knows. Members answer them for themselves and never forward them.
	callInspect     = "inspect"
	callSubscribers = "subscribers"
	// answerTime is how long a member has to answer, and silentTime how long one that no
	// longer reports to the leader, so that a dead member hardly delays an answer.
	answerTime = 2 * time.Second
	silentTime = 300 * time.Millisecond
)

// selfName returns the name of this member.
func (p *parts) selfName() inspect.PeerName {
	return inspect.PeerName{ID: p.dir.ID(), Server: p.members.Self().Address()}
}

// askMembers returns a function that sends a call to all other members at the same time,
// except those with the IDs in except; nil on a standalone server. The replies are sorted by
// server.
func (p *parts) askMembers(path string) func(ctx context.Context, body []byte, except []string) []inspect.Reply {
	if p.replica == nil {
		return nil
	}
	return func(ctx context.Context, body []byte, except []string) []inspect.Reply {
		members := slices.DeleteFunc(p.log.Members(), func(m consensus.MemberStatus) bool {
			return m.Self || slices.Contains(except, m.ID)
		})
		replies := make([]inspect.Reply, len(members))
		var asking sync.WaitGroup
		for i, m := range members {
			asking.Go(func() { replies[i] = p.askMember(ctx, &m, path, body) })
		}
		asking.Wait()
		slices.SortFunc(replies, func(a, b inspect.Reply) int { return cmp.Compare(a.Server, b.Server) })
		return replies
	}
}

func (p *parts) askMember(ctx context.Context, m *consensus.MemberStatus, path string, body []byte) inspect.Reply {
	r := inspect.Reply{PeerName: inspect.PeerName{ID: m.ID, Server: m.Address}}
	if address, ok := clientAddress(m); ok {
		r.Server = address
	}
	limit := answerTime
	if time.Since(m.Seen) > memberSilent {
		limit = silentTime
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r.Answer, r.Err = p.log.Call(ctx, m.ID, path, body)
	if call, ok := errors.AsType[*peer.CallError](r.Err); ok {
		r.Err = errors.New(call.Text)
	} else if errors.Is(r.Err, context.DeadlineExceeded) {
		r.Err = fmt.Errorf("it did not answer within %v", limit)
	} else if errors.Is(r.Err, syscall.ECONNREFUSED) {
		r.Err = fmt.Errorf("nothing listens at %s", m.Address)
	}
	return r
}

// shareAnswers connects the lists of subscribers of all members, and lets other members
// inspect this one.
func (p *parts) shareAnswers() {
	ask := p.askMembers(callSubscribers)
	p.core.SetAskMembers(func(ctx context.Context, question []byte) (answers [][]byte) {
		for _, r := range ask(ctx, question, nil) {
			if r.Err == nil {
				answers = append(answers, r.Answer)
			}
		}
		return answers
	})
	p.log.Handle(callSubscribers, func(_ context.Context, _ peer.Identity, body []byte) ([]byte, error) {
		return p.core.AnswerSubscribers(body)
	})
	p.log.Handle(callInspect, func(ctx context.Context, _ peer.Identity, body []byte) ([]byte, error) {
		return p.inspector.Answer(ctx, body)
	})
}
