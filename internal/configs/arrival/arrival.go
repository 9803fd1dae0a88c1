// Package arrival decides whether a version of a configuration has reached its clients. The operator API answers with that,
// and rollouts ask it about the pages of listeners that they have read. It has no state.
package arrival

import (
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// Question names a version.
type Question struct {
	Version int64
	// Gray names the release of a gray version.
	Gray string
	// IsDeletion is true if the version has ended its configuration or gray release.
	IsDeletion bool
	// Skip has what does not count: [opsv1.OpenGray], [opsv1.OpenSites] or [opsv1.OpenMembers].
	Skip []string
}

// Of answers a question from the status of the version's configuration.
func Of(status *opsv1.ConfigStatus, q Question) *opsv1.Arrival {
	a := &opsv1.Arrival{Version: q.Version, Gray: q.Gray, ConfigCount: status.ConfigCount}
	open := func(reason string, isOpen bool) bool {
		isOpen = isOpen && !slices.Contains(q.Skip, reason)
		if isOpen {
			a.Open = append(a.Open, reason)
		}
		return isOpen
	}
	live := LiveVersion(status.Config, q.Gray)
	if open(opsv1.OpenReplaced, live == nil && !q.IsDeletion || live != nil && live.Version > q.Version) {
		a.State = opsv1.ArrivalUnknown
		return a
	}
	if live != nil { // a deletion concerns all listeners
		leaveOutOthers(a, status, live)
	}
	isFailing, isInDoubt := judge(status, q)
	isBehind := live != nil && live.Version < q.Version // this member lacks the version
	isUnseen := open(opsv1.OpenMembers, len(status.Unanswered) > 0)
	waits := []bool{
		open(opsv1.OpenListeners, a.Current < a.Total || isBehind),
		open(opsv1.OpenGray, a.InGray > 0),
		open(opsv1.OpenSites, slices.ContainsFunc(status.Sites, Lacks)),
	}
	open(opsv1.OpenClients, isFailing || isInDoubt)
	switch isWaiting := slices.Contains(waits, true); {
	case isFailing:
		a.State = opsv1.ArrivalFailing
	case isUnseen, isInDoubt && !isWaiting:
		a.State = opsv1.ArrivalUnknown
	case isWaiting:
		a.State = opsv1.ArrivalWaiting
	default:
		a.State = opsv1.ArrivalDelivered
	}
	return a
}

// OfAll is like [Of] for whatever each listener of a status gets, such as all those of a namespace.
func OfAll(status *opsv1.ConfigStatus) *opsv1.Arrival {
	all := opsv1.ConfigStatus{ConfigCount: status.ConfigCount, Unanswered: status.Unanswered, Verdicts: status.Verdicts}
	return Of(&all, Question{IsDeletion: true})
}

// leaveOutOthers takes the listeners that do not get the content of a live version out of the counts.
func leaveOutOthers(a *opsv1.Arrival, status *opsv1.ConfigStatus, live *opsv1.ConfigVersion) {
	for _, release := range slices.Sorted(maps.Keys(status.Releases)) {
		other := LiveVersion(status.Config, release)
		if release == a.Gray || a.Gray == "" && other != nil && other.MD5 == live.MD5 {
			continue
		}
		n := status.Releases[release]
		a.OtherReleases = append(a.OtherReleases, release)
		a.Total -= n.Total
		a.Current -= n.Current
		if a.Gray == "" {
			a.InGray += n.Total
		}
	}
}

// judge says what became of the clients that have fetched the version, here and at the follower sites.
func judge(status *opsv1.ConfigStatus, q Question) (isFailing, isInDoubt bool) {
	for i := range status.Verdicts {
		if v := &status.Verdicts[i]; v.Gray == q.Gray {
			isFailing = isFailing || v.IsFailing() && !v.Tentative
			isInDoubt = isInDoubt || v.State != opsv1.VerdictFine || v.Awaited > 0
		}
	}
	if slices.Contains(q.Skip, opsv1.OpenSites) {
		return isFailing, isInDoubt
	}
	for _, site := range status.Sites {
		isFailing = isFailing || site.Failing != nil && site.Awaited == 0
		isInDoubt = isInDoubt || site.Awaited > 0
	}
	return isFailing, isInDoubt
}

// IsFetched reports whether all listeners that get a version are known to have it, whatever has become of them since.
func IsFetched(a *opsv1.Arrival) bool {
	return !slices.ContainsFunc(a.Open, func(reason string) bool {
		return reason == opsv1.OpenListeners || reason == opsv1.OpenMembers || reason == opsv1.OpenReplaced
	})
}

// Lacks reports whether a follower site has yet to store a version.
func Lacks(site opsv1.ConfigSite) bool {
	return site.State != opsv1.LinkCurrent && site.State != opsv1.SiteExcluded
}

// LiveVersion returns the version that the clients of a gray release get, or for the empty name
// all others. It returns nil if there is none.
func LiveVersion(c *opsv1.Config, gray string) *opsv1.ConfigVersion {
	if c == nil {
		return nil
	}
	if gray == "" && c.Live && c.Gray == nil {
		return &c.ConfigVersion
	}
	for i := range c.Releases {
		if c.Releases[i].Gray.Name == gray {
			return &c.Releases[i]
		}
	}
	return nil
}
