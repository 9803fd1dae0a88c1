package opswire

import (
	"cmp"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// WithObjections adds the objections of a forecast to the answer of a route below /consequences.
func WithObjections(answer opsv1.Consequences, f auth.Forecast) opsv1.Consequences {
	answer.Objections = Objections(slices.Concat(f.Objections, f.Cautions))
	answer.Notices = append(Warnings(answer.Objections), answer.Notices...)
	for _, o := range f.Objections {
		answer.Needs = cmp.Or(answer.Needs, map[confirm.Kind]string{
			confirm.CreatedCredential: opsv1.NeedsCredentials, confirm.LeftOverPermission: opsv1.NeedsKeepPermissions,
			confirm.AnonymousClients: opsv1.NeedsForce, confirm.UnknownClients: opsv1.NeedsForce,
		}[o.Kind])
	}
	return answer
}

// Warnings returns the texts of objections as notices. It never returns nil.
func Warnings(list []opsv1.Objection) []opsv1.Notice {
	notices := make([]opsv1.Notice, len(list))
	for i, o := range list {
		notices[i] = opsv1.Notice{Text: o.Text, Code: o.Code, Warning: true}
	}
	return notices
}

// Terms are the parameters of a change that may meet objections.
type Terms struct {
	Accepted confirm.Accepted
	IfPlan   string
	IsDryRun bool
}

// ReadTerms reads the parameters accept, ifPlan and dryRun, and the shorthands of a route.
func ReadTerms(p *httpd.Params, shorthands ...Shorthand) (t Terms, err error) {
	if t.Accepted, err = Accept(p, shorthands...); err != nil {
		return t, err
	}
	if t.IfPlan, err = IfPlan(p); err != nil {
		return t, err
	}
	t.IsDryRun, err = Boolean(p, "dryRun")
	return t, err
}
