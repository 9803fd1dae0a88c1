package sites

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// missingChanges returns the objection to a promotion. reason is one word for the cause.
func missingChanges(plan *opsv1.SitePlan, reason, why string) []confirm.Objection {
	plan.Refusal = why
	return []confirm.Objection{{Kind: confirm.MissingChanges, Subject: cmp.Or(plan.Primary, "primary") + "/" + reason, Why: phrase.Plain(why)}}
}

// isLoss reports whether a copy would take something from this site. A configuration whose content the primary has in
// its history only gets the primary's news, which never end.
func isLoss(d opsv1.SiteDifference) bool {
	return d.OnlyHere || d.Kind != "configuration" && d.Change != opsv1.SiteAdd
}

// losses returns the objections to following the primary of a plan.
func losses(plan *opsv1.SitePlan) (found []confirm.Objection) {
	object := func(what, name string, why phrase.Phrase) {
		found = append(found, confirm.Objection{Kind: confirm.SiteData, Subject: strings.ReplaceAll(what, " ", "-") + "/" + name, Why: why})
	}
	listed := 0
	for _, d := range plan.Differences {
		if d.Change != opsv1.SiteAdd {
			listed++
		}
		if isLoss(d) {
			object(d.Kind, d.Name, phrase.Plain("site "+plan.Primary+" would "+d.Change+" this site's "+d.Kind+" "+d.Name))
		}
	}
	for _, r := range plan.Revoked {
		if !r.Lasts {
			name := strings.Join(r.Names, " ")
			object("revoked "+r.Kind, name, phrase.Plain("the "+r.Kind+" "+name+" was revoked at this site, and would apply again"))
		}
	}
	if listed < plan.Replaced+plan.Removed || len(plan.Revoked) < plan.TotalRevoked {
		object("unlisted", strconv.Itoa(plan.OnlyHere+plan.TotalRevoked), phrase.Plain("this site may lose more than can be listed"))
	}
	return found
}
