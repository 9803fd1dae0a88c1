package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// CallHeard is the path of the call that asks a member which heartbeats it has
// received. Its handler is [LeaderTasks.Answer].
const CallHeard = "heard"

// maxQuestion is the maximum number of instances in one question.
const maxQuestion = 20_000

// question asks a member when it last received heartbeats of some instances.
type question struct {
	// To is the ID of the member that must answer, if it is not the receiver. The
	// receiver then forwards the question, once.
	To     string  `json:"to,omitempty"`
	Leases []lease `json:"leases"`
}

type lease struct {
	Service  registry.ServiceKey  `json:"service"`
	Instance registry.InstanceKey `json:"instance"`
}

// ask asks m for the age of the latest heartbeat of each instance. The age is negative
// if m has received none. If m cannot be reached, ask sends the question through
// another member.
func (k *LeaderTasks) ask(ctx context.Context, members []Member, m Member, leases []*registry.ExpireLease) ([]time.Duration, error) {
	var ages []time.Duration
	for from := 0; from < len(leases); from += maxQuestion {
		part := leases[from:min(from+maxQuestion, len(leases))]
		answer, err := k.askPart(ctx, members, m, part)
		if err != nil {
			return nil, err
		}
		ages = append(ages, answer...)
	}
	return ages, nil
}

func (k *LeaderTasks) askPart(ctx context.Context, members []Member, m Member, leases []*registry.ExpireLease) ([]time.Duration, error) {
	q := question{Leases: make([]lease, len(leases))}
	for i, c := range leases {
		q.Leases[i] = lease{c.Service, c.Instance}
	}
	limited, cancel := context.WithTimeout(ctx, askTimeout/2)
	millis, err := k.put(limited, m.Run.Member, q)
	cancel()
	q.To = m.Run.Member
	for _, via := range members {
		if err == nil {
			break
		}
		if !via.Self && via.Run != m.Run {
			millis, err = k.put(ctx, via.Run.Member, q)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNoWay, err)
	}
	ages := make([]time.Duration, len(leases))
	for i := range ages {
		ages[i] = -1
		if i < len(millis) && millis[i] >= 0 {
			ages[i] = time.Duration(millis[i]) * time.Millisecond
		}
	}
	return ages, nil
}

// put sends a question to a member and returns the ages in milliseconds.
func (k *LeaderTasks) put(ctx context.Context, to string, q question) (millis []int64, err error) {
	body, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	answer, err := k.peers.Call(ctx, to, CallHeard, body)
	if err != nil {
		return nil, err
	}
	return millis, json.Unmarshal(answer, &millis)
}

// Answer handles [CallHeard]: it returns the ages of the heartbeats that this member
// has received.
func (k *LeaderTasks) Answer(ctx context.Context, body []byte) ([]byte, error) {
	var q question
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	if to := q.To; to != "" {
		q.To = ""
		millis, err := k.put(ctx, to, q)
		if err != nil {
			return nil, err
		}
		return json.Marshal(millis)
	}
	now := k.clock.Now().Lease
	millis := make([]int64, len(q.Leases))
	for i, l := range q.Leases {
		millis[i] = -1
		if at, ok := k.store.LastHeard(l.Service, l.Instance); ok {
			millis[i] = max(now-at, 0).Milliseconds()
		}
	}
	return json.Marshal(millis)
}
