package sites

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// SilentAfter is how long a site may be silent before that is a problem.
const SilentAfter = 30 * time.Second

// requestGap is the longest time between two requests of a follower that is in contact. It allows for a
// slow link, and for the time in which the follower stores a copy.
const requestGap = 2*pollWait + 2*time.Second

// Status asks all members, and describes the site and its links.
func (s *Site) Status(ctx context.Context) opsv1.Sites {
	if len(s.record().Followers) > 0 {
		s.deps.Configs.Sync(ctx) // so that the version ID covers the caller's last change
	}
	return s.status(s.reports(ctx))
}

// KnownStatus is like [Site.Status], but does no I/O. Only on the leader does it have the links to
// the primary and the followers.
func (s *Site) KnownStatus() opsv1.Sites {
	known := s.knownReport()
	status := s.status(known)
	if known.Link == nil {
		status.Primary = nil
		status.Followers = nil
	}
	return status
}

func (s *Site) status(known report) opsv1.Sites {
	r := s.record()
	status := opsv1.Sites{Site: s.Name(), Role: opsv1.SitePrimary, Followers: []opsv1.SiteLink{}}
	if s.deps.Fallback != nil {
		status.Fallback = s.deps.Fallback()
	}
	l := cmp.Or(known.Link, &link{})
	if !s.deps.State.isPrimary(r) {
		status.Role = opsv1.SiteFollower
		status.Primary = new(s.primaryLink(r, known))
		status.Warning = cmp.Or(l.Unconfirmed, l.Clashes)
		return status
	}
	warning := cmp.Or(s.rivalry(r, known), l.detail())
	status.Warning = warning.Text
	status.WarningCode = phrase.Decode[opsv1.Phrase](warning.Code)
	if len(r.Followers) > 0 {
		status.VersionID, _ = s.deps.Configs.Reached(0, 0)
	}
	for _, name := range r.Followers {
		status.Followers = append(status.Followers, s.followerLink(r, name, known))
	}
	return status
}

func (l *link) detail() phrase.Phrase { return phrase.Phrase{Text: l.Detail, Code: l.DetailCode} }

func setDetail(l *opsv1.SiteLink, detail phrase.Phrase) {
	l.Detail = detail.Text
	l.DetailCode = phrase.Decode[opsv1.Phrase](detail.Code)
}

// rivalry says which other site is a primary too. It is empty if none is known.
func (s *Site) rivalry(r *record, known report) phrase.Phrase {
	if r.Role == promoted && known.Link != nil && known.Link.Detail != "" {
		return known.Link.detail()
	}
	other := known.Rival
	followsAgain := !known.Contacts[other.Site].At.Before(other.At)
	if followsAgain || s.deps.Now().Sub(other.At) > SilentAfter {
		return phrase.Phrase{}
	}
	return phrase.New("site-promoted", "site %{site}s was promoted and is a primary too, so two sites accept changes independently",
		"站点 {site} 已被提升，也是主站点，两边都在接受变更。", other.Site)
}

// primaryLink describes the link of a follower to its primary.
func (s *Site) primaryLink(r *record, known report) opsv1.SiteLink {
	l := *cmp.Or(known.Link, &link{})
	status := opsv1.SiteLink{
		Site: cmp.Or(l.Site, r.Primary), URL: cmp.Or(l.URL, r.URL), State: cmp.Or(l.State, opsv1.LinkUnknown),
		LastContact: max(millis(l.Contact), r.CopiedAt), FollowsAccounts: r.selectionInForce(s.settings()).Admin != "",
	}
	setDetail(&status, l.detail())
	if urls := s.settings().Follow; len(urls) > 0 && !slices.Contains(urls, status.URL) {
		status.URL = urls[0]
	}
	if l.predatesConfirmation(r) {
		status.State = opsv1.LinkBehind
		setDetail(&status, phrase.Phrase{})
	}
	if status.State == opsv1.LinkCurrent && r.Incomplete {
		status.State = opsv1.LinkUnknown // it was restored after the last answer
	}
	if status.State != opsv1.LinkCurrent {
		status.LagMillis = s.millisSince(lastCurrent(r, l))
	}
	return status
}

// predatesConfirmation reports whether an operator has confirmed the copy since the state of l was set.
func (l link) predatesConfirmation(r *record) bool {
	if r.Position.Epoch == "" || r.Position.Epoch == noEpoch {
		return false
	}
	sameHistory := l.Stamp != "" && l.Stamp != r.Stamp && r.Position.Namespaces == ""
	if l.State == opsv1.LinkWaiting {
		return sameHistory || r.Position.Epoch != l.WaitsWith
	}
	return l.State == opsv1.LinkCurrent && sameHistory
}

// lastCurrent returns when a follower was last known to have all changes, in milliseconds, or 0.
func lastCurrent(r *record, l link) int64 { return max(millis(l.Current), r.CurrentAt, r.CopiedAt) }

// followerLink describes the link of a primary to a follower. Of several sites with its name, it
// describes the one that is furthest behind.
func (s *Site) followerLink(r *record, name string, known report) opsv1.SiteLink {
	contacts := known.contactsOf(name, r.Details[name].Added)
	var links []opsv1.SiteLink
	for _, c := range contacts {
		links = append(links, s.contactLink(r, name, c))
	}
	status := slices.MinFunc(links, func(a, b opsv1.SiteLink) int {
		return cmp.Or(cmp.Compare(a.VersionID, b.VersionID), cmp.Compare(a.LastContact, b.LastContact))
	})
	if len(links) > 1 {
		status.LacksAccounts = slices.ContainsFunc(links, func(l opsv1.SiteLink) bool { return l.LacksAccounts })
		setDetail(&status,
			phrase.New("site-name-shared", "%{n}d sites have this name, and only the site with the largest lag is shown. Give each site its own name with --site",
				"有 {n} 个站点使用该名称，这里显示的是最落后的一个。请用 --site 为每个站点设置不同的名称。", len(links)))
	}
	return status
}

func (s *Site) contactLink(r *record, name string, c contact) opsv1.SiteLink {
	status := opsv1.SiteLink{Site: name, LastContact: millis(c.At)}
	if c.Position.Epoch == r.Epoch {
		status.VersionID = c.Position.ID
		status.Kept = c.Kept
	}
	current := s.isCurrent(c.Position, c.WithAccounts)
	if !current {
		status.LagMillis = s.millisSince(millis(c.Current))
		status.LacksAccounts = c.At.IsZero() || c.WithAccounts && c.Position.Accounts != digest(s.deps.State.domains.Accounts.Shared())
	}
	switch {
	case c.At.IsZero():
		status.State = opsv1.LinkUnknown
		setDetail(&status, phrase.New("site-not-asked", "the follower has not fetched changes since this site was started",
			"本站点启动以来，该站点还没有请求过变更。"))
	case s.deps.Now().Sub(c.At) > requestGap:
		status.State = opsv1.LinkSilent
		setDetail(&status,
			phrase.New("site-silent", "the follower is down, cannot reach this site, or has not stored the last changes yet. Run `rollcall sites` at the follower",
				"该站点已宕机、无法连接本站点，或尚未存储最近的变更。请在该站点运行 `rollcall sites`。"))
	case c.Position.Epoch != "" && c.Position.Epoch != r.Epoch:
		status.State = opsv1.LinkWaiting
		setDetail(&status, phrase.New("site-other-history",
			"replication is paused, because one of the two sites was restored, promoted or recreated; run `rollcall sites follow` at the follower",
			"该站点的历史与本站点不同，请在该站点运行 `rollcall sites follow`。"))
	case current:
		status.State = opsv1.LinkCurrent
	default:
		status.State = opsv1.LinkBehind
	}
	return status
}

// ConfigSites says which followers have the newest version of a configuration. It returns nil if
// there are none, or if each site has the key for itself. config may be nil.
func (s *Site) ConfigSites(ctx context.Context, config *catalog.Config) (list []opsv1.ConfigSite) {
	r := s.record()
	if len(r.Followers) == 0 || config == nil || config.Own || isLocal(config.Key, s.settings().selection().patterns()) {
		return nil
	}
	newest := config.Versions[len(config.Versions)-1].ID
	excluded := s.Reach().NotAt(config.Key)
	known := s.reports(ctx)
	for _, name := range r.Followers {
		l := s.followerLink(r, name, known)
		site := opsv1.ConfigSite{Site: name, State: opsv1.LinkBehind, LastContact: l.LastContact}
		site.Judged = millis(known.Contacts[name].Judged)
		site.Failing = failingVersion(config, known.Contacts[name].Failing)
		site.RollCall = known.Contacts[name].Roll.resultFor(config, s.deps.Now())
		addInterrupted(&site, config, known.Contacts[name].Interrupted)
		switch {
		case slices.Contains(excluded, name):
			site.State = opsv1.SiteExcluded
		case l.State == opsv1.LinkUnknown:
			site.State = opsv1.LinkUnknown
		case slices.Contains(l.Kept, opsv1.ConfigKey(config.Key)):
			site.State = opsv1.LinkWaiting
		case l.VersionID >= newest:
			site.State = opsv1.LinkCurrent
		}
		list = append(list, site)
	}
	return list
}

// millis returns t in milliseconds since the Unix epoch, and 0 for the zero time.
func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

// millisSince returns the age of a time in milliseconds. If the time is 0, it returns for how long
// this server has run.
func (s *Site) millisSince(at int64) int64 {
	return max(s.deps.Now().UnixMilli()-cmp.Or(at, s.started.UnixMilli()), 1)
}
