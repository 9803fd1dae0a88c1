package ops

import (
	"context"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// resourceMembers is the resource of requests that change the cluster.
const resourceMembers httpd.Resource = "rollcall/members"

// Members lists and changes the members of the cluster. Its errors are sent to the caller.
type Members interface {
	// List asks all members for their state. A member that does not answer is listed as well.
	List(ctx context.Context) opsv1.Members
	// Remove takes a member out of the cluster for good. It returns when that is stored, or when ctx ends.
	Remove(ctx context.Context, id string) error
	// Drain moves the clients of a member, and the leadership if it has it, to other members.
	// It returns when the clients have moved, or when ctx ends.
	Drain(ctx context.Context, id string) (opsv1.MemberDrained, error)
}

// Self is the state of this member. Its methods answer probes, so they must not wait for other members.
type Self interface {
	// Readiness reports whether this member should get clients. warning says what is wrong with it.
	Readiness() (ready bool, warning string)
	// Leaderless reports whether this server is a member of a cluster without a leader.
	Leaderless() bool
	// IsCurrent reports whether this server is standalone, or has a leader and is not behind.
	IsCurrent() bool
	// SecretsMatch reports whether this server is standalone, or its cluster secrets fit those of the other members.
	SecretsMatch() bool
}

// members answers GET /rollcall/v1/members.
func (a *API) members(x *httpd.Exchange) (any, error) { return a.cfg.Members.List(x.Context()), nil }

// removeMember answers DELETE /rollcall/v1/members/{id}.
func (a *API) removeMember(x *httpd.Exchange) (any, error) {
	if err := a.cfg.Members.Remove(x.Context(), x.PathValue("id")); err != nil {
		return nil, opswire.NewRefusal(409, err)
	}
	return struct{}{}, nil
}

// drainMember answers POST /rollcall/v1/members/{id}/drain.
func (a *API) drainMember(x *httpd.Exchange) (any, error) {
	drained, err := a.cfg.Members.Drain(x.Context(), x.PathValue("id"))
	if err != nil {
		return nil, opswire.NewRefusal(409, err)
	}
	return drained, nil
}
