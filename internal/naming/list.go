package naming

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// subscriptionLead is how far a member dates the answer to a subscription ahead. The subscriber may have just left
// a member whose time is slightly ahead. The Java SDK would store an older answer without calling its listeners, and
// later pushes would show no difference. The lead exceeds the error of the members' shared time, and ends before
// the first push.
const subscriptionLead = 250 * time.Millisecond

// ListTime returns the time of a list that is given now. It is 0 if lists must take their time from earlier lists
// and from revisions.
func (c *Core) ListTime() int64 {
	if c.BackdatesLists() {
		return c.dates.EarliestTime()
	}
	return c.clock.Now().RevisionTime()
}

// BackdatesLists reports whether lists may be dated before those that other members have given, because this member has not
// learned the time of the cluster. If it trusted a fast clock instead, its subscribers would ignore all other members.
func (c *Core) BackdatesLists() bool { return c.dates != nil && !c.dates.KnowsTime() }

// List returns the list of a service for a push, also if the service is disabled.
func (c *Core) List(key registry.ServiceKey) registry.List { return c.list(key, 0) }

// ListFor returns the list of a service for the answer to a look-up or a subscription. The caller wants only some
// clusters, which are separated by commas, but the view has all. ListFor refuses disabled services with ServiceDisabled.
func (c *Core) ListFor(key registry.ServiceKey, clusters string, isSubscription bool) (registry.List, error) {
	var lead time.Duration
	if isSubscription && c.IsClustered() {
		lead = subscriptionLead
	}
	list := c.list(key, lead)
	return list, c.admitLookup(key, clusters, list.View)
}

func (c *Core) list(key registry.ServiceKey, lead time.Duration) registry.List {
	now := c.ListTime()
	if now != 0 {
		now += lead.Milliseconds()
	}
	return c.store.List(key, now)
}
