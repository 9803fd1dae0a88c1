package config

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cli/remote"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

const (
	// clockSlack is how far the clocks of members may differ, in milliseconds. One member may
	// record a fetch, and another the failure that follows it.
	clockSlack = 2000
	// goneAfter is how long an address must be without a listener to count as failed. Clients
	// that move to another member are back sooner.
	goneAfter = 10 * time.Second
)

// Servers of the first releases give no verdicts. With them, a rollout collects the facts from the
// listeners and the history, and judges them here.

// failure is something that happened at the address of a listener during a rollout.
type failure = opsv1.ClientFailure

// host is what is known about one address that has listened during a rollout.
type host struct {
	app     string
	fetched int64 // when it fetched the new content, or 0
	// failure is the first one after the fetch, or else the last one.
	failure *failure
	// absent is when it was first seen without a listener, or zero.
	absent time.Time
	// hasOwnApp and hasOtherApp say whether [remote.AppName] and any other application have listened there.
	hasOwnApp, hasOtherApp bool
}

// cohorts compares the addresses that have fetched the new content with the other listeners. It
// does no I/O.
type cohorts struct {
	hosts map[string]*host
}

// canonical returns one spelling for each address.
func canonical(address string) string {
	if ip, err := netip.ParseAddr(strings.Trim(address, "[]")); err == nil {
		return ip.Unmap().WithZone("").String()
	}
	return address
}

func (c *cohorts) host(address string) *host {
	address = canonical(address)
	if c.hosts[address] == nil {
		if c.hosts == nil {
			c.hosts = map[string]*host{}
		}
		c.hosts[address] = new(host)
	}
	return c.hosts[address]
}

// addFetch records that an address has fetched the new content.
func (c *cohorts) addFetch(address string, at int64) {
	if h := c.host(address); h.fetched == 0 || at < h.fetched {
		h.fetched = at
	}
}

// addStatus records who listens now.
func (c *cohorts) addStatus(status *opsv1.ConfigStatus, now time.Time) {
	present := map[*host]bool{}
	for i := range status.Listeners {
		l := &status.Listeners[i]
		h := c.host(l.Address)
		if l.App == remote.AppName { // a mirror accepts any content, so it tests nothing
			h.hasOwnApp = true
			continue
		}
		h.hasOtherApp = true
		h.app, h.absent, present[h] = cmp.Or(l.App, h.app), time.Time{}, true
		if l.Gray == rolloutRelease && l.Current {
			c.addFetch(l.Address, l.Since)
		}
	}
	complete := len(status.Unanswered) == 0 && len(status.Listeners) == status.Total
	for address, h := range c.hosts {
		switch {
		case present[h] || !complete:
			h.absent = time.Time{}
		case h.absent.IsZero():
			h.absent = now
		case now.Sub(h.absent) >= goneAfter && !h.failedAfterFetch():
			h.failure = &failure{Address: address, Kind: "stopped listening", Time: max(h.absent.UnixMilli(), h.fetched)}
		}
	}
}

// addEvent records that an instance was removed or became unhealthy. Addresses that have never
// listened belong to other applications.
func (c *cohorts) addEvent(e *opsv1.Event) {
	address := canonical(e.Instance.IP)
	if h := c.hosts[address]; h != nil && !h.failedAfterFetch() {
		h.failure = &failure{
			Address: address, Service: &e.Service, Instance: table.HostPort(e.Instance.IP, e.Instance.Port), Kind: e.Kind, Cause: e.Cause.Text, Time: e.Time,
		}
	}
}

func (h *host) failedAfterFetch() bool {
	return h.fetched != 0 && h.failure != nil && h.failure.Time >= h.fetched-clockSlack
}

// verdict compares the two groups of addresses.
type verdict struct {
	// Fetched counts the addresses that have fetched the new content, and Failed those of them
	// that failed afterwards. Failures describes them, or the first of them.
	Fetched  int       `json:"fetched"`
	Failed   int       `json:"failed"`
	Failures []failure `json:"failures,omitempty"`
	// Others counts the other addresses that have listened, and OthersFailed those that failed.
	Others       int `json:"others"`
	OthersFailed int `json:"othersFailed"`
	// undecided is set while an address that has fetched is absent, but not yet for long enough.
	undecided bool
	// harmful is set if the rollout must stop.
	harmful bool
}

func (c *cohorts) verdict() (v verdict) {
	for _, address := range slices.Sorted(maps.Keys(c.hosts)) {
		switch h := c.hosts[address]; {
		case h.hasOwnApp && !h.hasOtherApp: // in neither group
		case h.failedAfterFetch():
			f := *h.failure
			f.App = h.app
			f.Fetched = h.fetched
			v.Fetched = v.Fetched + 1
			v.Failures = append(v.Failures, f)
		case h.fetched != 0:
			v.Fetched = v.Fetched + 1
			v.undecided = v.undecided || !h.absent.IsZero()
		case h.failure != nil:
			v.Others = v.Others + 1
			v.OthersFailed = v.OthersFailed + 1
		default:
			v.Others++
		}
	}
	v.Failed = len(v.Failures)
	v.harmful = v.Failed*max(v.Others, 1) > v.OthersFailed*v.Fetched // a larger share than of the others
	return v
}
