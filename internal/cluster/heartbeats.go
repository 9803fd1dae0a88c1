package cluster

import (
	"context"
	"encoding/json"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// callHeard is the path of the call that asks a member which heartbeats it has
// received. Its handler is [LeaderTasks.answerHeard].
const callHeard = "heard"

// maxQuestion is the maximum number of instances in one question.
const maxQuestion = 20_000

// question asks a member when it last received heartbeats of some instances.
type question struct {
	// To is the ID of the member that must answer, if it is not the receiver. The
	// receiver then forwards the question, once.
	To     string       `json:"to,omitempty"`
	Leases []askedLease `json:"leases"`
	// Libraries asks for [heartbeats].FailFast.
	Libraries bool `json:"libraries,omitempty"`
}

type askedLease struct {
	registry.Lease
	Overdue int64 `json:"overdue,omitempty"` // milliseconds; see [overdueLeases]
}

// heartbeats is the answer to a [question]. Its times are in milliseconds.
type heartbeats struct {
	// Ages has the age of the latest heartbeat of each lease, or -1 if the member has received none.
	Ages []int64 `json:"ages"`
	// Running is the time since the member's start. It has forgotten earlier heartbeats.
	Running int64 `json:"running"`
	// FailFast has the indexes of the leases for whose client libraries [failsFast] is true.
	FailFast []int `json:"prompt,omitempty"`
}

// ask sends a question to m. If m does not answer soon, ask also sends it through the other
// members and takes the first answer. The error is that of the direct call.
func (t *LeaderTasks) ask(ctx context.Context, members []Member, m Member, q question) (heartbeats, error) {
	timeout := answerTime
	if time.Since(t.lastSeen(m)) >= memberSilent {
		timeout = shortTimeout // it is asked at all because it may have just returned
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	type result struct {
		heartbeats
		direct bool
		err    error
	}
	results := make(chan result, len(members)+1)
	open := 0
	send := func(to string, q question) {
		open++
		go func() {
			a, err := t.call(ctx, to, q)
			results <- result{a, q.To == "", err}
		}()
	}
	defer func() {
		for cancel(); open > 0; open-- {
			<-results
		}
	}()
	send(m.Run.Member, q)
	detour := time.NewTimer(timeout / 2)
	defer detour.Stop()
	var failure error
	for detoured := false; open > 0; {
		select {
		case r := <-results:
			open--
			if r.err == nil {
				return r.heartbeats, nil
			}
			if r.direct {
				failure = r.err
			}
		case <-detour.C:
		}
		if detoured {
			continue
		}
		detoured = true
		q.To = m.Run.Member
		for _, via := range members {
			if !via.Self && via.Run != m.Run {
				send(via.Run.Member, q)
			}
		}
	}
	return heartbeats{}, failure
}

// call sends a question to a member and decodes its answer.
func (t *LeaderTasks) call(ctx context.Context, to string, q question) (a heartbeats, err error) {
	text, err := t.forward(ctx, to, q)
	if err != nil {
		return a, err
	}
	err = json.Unmarshal(text, &a)
	return a, err
}

// forward sends a question to a member and returns its answer.
func (t *LeaderTasks) forward(ctx context.Context, to string, q question) ([]byte, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	return t.peers.Call(ctx, to, callHeard, body)
}

// answerHeard handles [callHeard]: it returns the ages of the heartbeats that this member
// has received.
func (t *LeaderTasks) answerHeard(ctx context.Context, body []byte) ([]byte, error) {
	var q question
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	if to := q.To; to != "" {
		q.To = ""
		return t.forward(ctx, to, q)
	}
	loaded := t.loaded.Load()
	a := heartbeats{Ages: make([]int64, len(q.Leases)), Running: time.Since(t.started).Milliseconds()}
	for i, l := range q.Leases {
		a.Ages[i] = -1
		state, ok := t.store.LeaseState(l.Lease)
		if !ok {
			continue
		}
		t.overdue.set(l.Lease, time.Duration(l.Overdue)*time.Millisecond)
		if loaded != nil && state.Heard > *loaded {
			a.Ages[i] = t.clock.Age(state.Heard).Milliseconds()
		}
		if q.Libraries && failsFast(state.Agent) {
			a.FailFast = append(a.FailFast, i)
		}
	}
	return json.Marshal(a)
}
