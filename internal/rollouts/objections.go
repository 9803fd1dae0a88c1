package rollouts

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// A rollout that cannot see some clients would leave its content on them unwatched, so it objects to each such member and
// site. One that is accepted does not count for as long as it is silent.

func silentMember(m opsv1.Unanswered) confirm.Objection {
	return confirm.Objection{Kind: confirm.UnwatchedMember, Subject: m.Server, Why: phrase.New("rollout-member-silent",
		"the member %{member}s does not answer, so its clients would get the content unwatched: %s",
		"节点 {member} 没有响应，它的客户端会在无人观察的情况下拿到新内容。", m.Server, m.Problem)}
}

func unjudgedMember(m opsv1.Unanswered) confirm.Objection {
	return confirm.Objection{Kind: confirm.UnwatchedMember, Subject: m.Server, Why: phrase.New("rollout-member-unjudged",
		"the member %{member}s cannot tell whether its clients fail: %s", "节点 {member} 无法判断其客户端是否出现故障。", m.Server, m.Problem)}
}

func silentSite(site opsv1.ConfigSite) confirm.Objection {
	return confirm.Objection{Kind: confirm.UnwatchedSite, Subject: site.Site, Why: phrase.New("rollout-site-silent",
		"site %{site}s has not reported its state, so its clients would get the content unwatched",
		"站点 {site} 尚未报告其状态，它的客户端会在无人观察的情况下拿到新内容。", textvalue.Printable(site.Site))}
}

func isSilent(site opsv1.ConfigSite) bool {
	return site.State == opsv1.LinkUnknown || site.State != opsv1.SiteExcluded && site.RollCall == nil
}

// dropAccepted removes from a status the silent members and sites that the user has accepted, and warns of each.
func (r *Rollout) dropAccepted(status *opsv1.ConfigStatus) {
	r.SkipsMembers, r.SkipsSites = false, false
	status.Unanswered = slices.DeleteFunc(status.Unanswered, func(m opsv1.Unanswered) bool { return r.skips(silentMember(m), &r.SkipsMembers) })
	status.Sites = slices.DeleteFunc(status.Sites, func(site opsv1.ConfigSite) bool { return isSilent(site) && r.skips(silentSite(site), &r.SkipsSites) })
}

// skips reports whether the user has accepted an objection. It then sets *flag, and warns once.
func (r *Rollout) skips(o confirm.Objection, flag *bool) bool {
	if !r.accepted.Covers(o) {
		return false
	}
	*flag = true
	if !slices.Contains(r.skipped, o.Acceptance()) {
		r.skipped = append(r.skipped, o.Acceptance())
		r.voice.Warn(o.Why)
	}
	return true
}

// awaitMembers reads the status until it has the listeners of all members, or patience has passed.
func (r *Rollout) awaitMembers(ctx context.Context, patience time.Duration) error {
	deadline := time.Now().Add(patience)
	for {
		if err := r.readStatus(ctx); err != nil || len(r.Status.Unanswered) == 0 {
			return err
		}
		r.voice.NoteUnanswered(r.Status.Unanswered)
		if time.Now().After(deadline) {
			return nil
		}
		if !sleep.For(ctx, MaxPause) {
			return context.Cause(ctx)
		}
	}
}

// checkSight returns a [*confirm.Objections] with the members and sites whose clients the rollout could not watch.
func (r *Rollout) checkSight(ctx context.Context) error {
	var found []confirm.Objection
	for _, m := range r.Status.Unanswered {
		found = append(found, silentMember(m))
	}
	unjudged, err := r.unjudgedMembers(ctx)
	if err != nil {
		return err
	}
	for _, m := range unjudged {
		found = append(found, unjudgedMember(m))
	}
	for _, site := range r.watchedSites() {
		if isSilent(site) {
			found = append(found, silentSite(site))
		}
	}
	return confirm.Check(found, nil)
}

// unjudgedMembers returns the members that answer, cannot report client failures, and are not excused.
func (r *Rollout) unjudgedMembers(ctx context.Context) ([]opsv1.Unanswered, error) {
	isExcused := func(m opsv1.Unanswered) bool {
		isSame := func(other opsv1.Unanswered) bool { return other.ID == m.ID }
		return r.options.IgnoreUnanswered || slices.ContainsFunc(slices.Concat(r.Status.Stopped, r.Status.Unanswered), isSame) ||
			r.skips(unjudgedMember(m), new(bool))
	}
	// The list of problems may not show yet that a member has just begun to answer.
	const tries = 3
	for try := 1; ; try++ {
		if r.Status.RollCall == nil {
			return nil, phrase.Errorf("rollout-server-outdated", "nothing was published, because the release of the server cannot probe clients; upgrade it first",
				"没有发布：服务端的版本无法探测客户端，请先升级。")
		}
		unjudged := slices.DeleteFunc(slices.Clone(r.Status.RollCall.Unjudged), isExcused)
		if len(unjudged) == 0 || try == tries || !sleep.For(ctx, MaxPause/2) {
			return unjudged, nil
		}
		// r.Status stays, because the other checks rest on it.
		status, err := r.target.Status(ctx, Query{})
		if err != nil {
			return nil, err
		}
		r.Status.RollCall = status.RollCall
	}
}
