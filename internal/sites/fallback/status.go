package fallback

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/sites"
)

// Status describes the fallback sites as this server sees them, in order of preference.
func (c *Copier) Status() []opsv1.FallbackSite {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := make([]opsv1.FallbackSite, len(c.remotes))
	for i, r := range c.remotes {
		s := opsv1.FallbackSite{Site: r.site, URL: r.url, State: opsv1.LinkCurrent}
		if !r.contact.IsZero() {
			s.LastContact = r.contact.UnixMilli()
		}
		switch {
		case r.err == nil && r.contact.IsZero():
			s.State = opsv1.LinkUnknown
		case r.err == nil:
		case sites.IsSilent(r.err):
			s.State = opsv1.LinkSilent
		default:
			s.State = opsv1.LinkFailing
		}
		if r.err != nil {
			setDetail(&s, phrase.Of(r.err))
		}
		list[i] = s
	}
	for _, state := range c.wanted {
		for r, count := range state.from {
			s := &list[slices.Index(c.remotes, r)]
			if state.err != nil {
				s.State = opsv1.LinkFailing
				setDetail(s, phrase.New("site-instances-refused", "its instances cannot be registered: %{cause}v",
					"无法注册该站点的实例：{cause}", state.err))
				continue
			}
			s.Services++
			s.Instances += count
		}
	}
	return list
}

// Problems is a [problem.Source] for the fallback sites.
func (c *Copier) Problems() (list []problem.Problem) {
	status := c.Status()
	for _, s := range status {
		name := cmp.Or(s.Site, s.URL)
		silentFor := time.Since(time.UnixMilli(max(s.LastContact, c.started.UnixMilli())))
		p := problem.Problem{
			Kind: opsv1.KindSiteFailing, Subject: "fallback " + s.URL, Severity: problem.Warning, Command: "rollcall sites",
			Summary: problem.Textf("Site %s cannot use the instances of its fallback site %s.", "站点 %s 无法使用后备站点 %s 的实例。", c.site, name),
			Cause:   sites.SilenceText(s.LastContact, s.Detail),
			Advice:  problem.Textf("Local instances are not affected.", "本地实例不受影响。"),
		}
		switch {
		case s.State == opsv1.LinkFailing:
			list = append(list, p)
		case s.State == opsv1.LinkSilent && silentFor > lease && !isReachable(status, s.Site):
			p.Kind = opsv1.KindSiteSilent
			list = append(list, p)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.crowded.IsZero() {
		list = append(list, problem.Problem{
			Kind: opsv1.KindSiteFailing, Subject: "fallback-services", Local: true, Severity: problem.Warning,
			Summary: problem.Textf("Clients ask for more than %d services that have no instance. Services beyond that limit get no fallback.",
				"客户端请求了超过 %d 个没有实例的服务，其余服务不会得到后备实例。", MaxServices),
			Advice: problem.Textf("List fewer services in fallback-services.", "请缩小 fallback-services 的范围。"),
		})
	}
	return list
}

// isReachable reports whether any address of a site answers. The setting fallback may list several
// members of one site.
func isReachable(status []opsv1.FallbackSite, site string) bool {
	return slices.ContainsFunc(status, func(s opsv1.FallbackSite) bool { return s.Site == site && s.State == opsv1.LinkCurrent })
}

func setDetail(s *opsv1.FallbackSite, detail phrase.Phrase) {
	s.Detail = detail.Text
	s.DetailCode = phrase.Decode[opsv1.Phrase](detail.Code)
}
