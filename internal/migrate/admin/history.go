package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strconv"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	sdk "github.com/rollcall-registry/rollcall/client"
)

// DescribeDifference describes how have differs from want; "" if it does not.
func DescribeDifference(want, have *sdk.Instance) string {
	switch {
	case SameValues(want, have):
		return ""
	case want.Enabled != have.Enabled:
		return fmt.Sprintf("enabled is %t instead of %t", have.Enabled, want.Enabled)
	case want.Weight != have.Weight:
		return fmt.Sprintf("weight is %g instead of %g", have.Weight, want.Weight)
	case want.Ephemeral != have.Ephemeral:
		return fmt.Sprintf("ephemeral is %t instead of %t", have.Ephemeral, want.Ephemeral)
	default:
		return "differs in metadata"
	}
}

// NeverHad reports whether the server can show that nobody has removed an instance from it. That
// needs a history without gaps since the server's first start, which only Rollcall has.
func (s *Server) NeverHad(ctx context.Context, name sdk.Service, i sdk.Instance) (bool, error) {
	isRollcall, err := s.IsRollcall(ctx)
	if err != nil || !isRollcall {
		return false, err
	}
	whole, err := s.hasWholeHistory(ctx)
	if err != nil || !whole {
		return false, err
	}
	found, whole, err := s.firstEvent(ctx, with(operatorName(name), "ip", i.IP, "port", strconv.Itoa(int(i.Port)), "cluster", i.Cluster, "kind", "removed"))
	return whole && found == nil, err
}

// hasWholeHistory reports whether the history of Rollcall has no gap since its first start. A restore is one, because
// a backup has the effects of deletions, but not their history.
func (s *Server) hasWholeHistory(ctx context.Context) (bool, error) {
	first, whole, err := s.firstEvent(ctx, nil)
	if err != nil || !whole || first == nil || first.Seq != 1 {
		return false, err
	}
	gap, whole, err := s.firstEvent(ctx, values("kind", "history-lost,backup-restored"))
	return whole && gap == nil, err
}

// firstEvent returns the oldest entry of the history that a query selects, or nil. whole is as for [Server.events].
func (s *Server) firstEvent(ctx context.Context, query url.Values) (first *opsv1.Event, whole bool, err error) {
	whole, err = s.events(ctx, with(query, "limit", "1"), func(e *opsv1.Event) bool {
		first = e
		return false
	})
	return first, whole, err
}

// events passes the entries of the history that a query selects to yield, oldest first, until it returns false. whole is
// false if a part of the history could not be searched, or if the user may not read it.
func (s *Server) events(ctx context.Context, query url.Values, yield func(*opsv1.Event) bool) (whole bool, err error) {
	query = with(query, "order", "oldest")
	whole = true
	for {
		var answer opsv1.History
		err := s.get(ctx, operatorAPI+"/history", query, &answer)
		if Refused(err) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		whole = whole && answer.Damaged == 0 && len(answer.Unanswered) == 0
		for n := range answer.Events {
			if !yield(&answer.Events[n]) {
				return whole, nil
			}
		}
		if answer.Next == 0 {
			return whole, nil
		}
		cursor := cmp.Or(answer.Position, strconv.FormatUint(answer.Next, 10))
		if cursor == query.Get("cursor") {
			return false, nil
		}
		query.Set("cursor", cursor)
	}
}
