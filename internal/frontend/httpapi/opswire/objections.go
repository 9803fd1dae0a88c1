package opswire

import (
	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// maxAccepted limits the patterns of a request. An import has at most a few objections for each of its configurations.
const maxAccepted = 50_000

// Shorthand is a boolean parameter of a route, such as force, that accepts all objections of some kinds.
type Shorthand struct {
	Name  string
	Kinds []confirm.Kind
}

// Accepts returns the [Shorthand] with a name.
func Accepts(name string, kinds ...confirm.Kind) Shorthand { return Shorthand{name, kinds} }

// Accept reads the parameter accept, which may be repeated, and the shorthands of a route.
func Accept(p *httpd.Params, shorthands ...Shorthand) (confirm.Accepted, error) {
	var accepted confirm.Accepted
	for name, value := range p.All() {
		if name == "accept" {
			accepted = append(accepted, value)
		}
	}
	if len(accepted) > maxAccepted {
		return nil, Refusef(400, "accept: a request may have %d values, not %d; use a wildcard", maxAccepted, len(accepted))
	}
	if err := accepted.Validate(); err != nil {
		return nil, NewRefusal(400, err)
	}
	for _, s := range shorthands {
		isSet, err := Boolean(p, s.Name)
		if err != nil {
			return nil, err
		}
		if isSet {
			accepted = accepted.With(s.Kinds...)
		}
	}
	return accepted, nil
}

// Objections returns objections as an answer lists them.
func Objections(found []confirm.Objection) (list []opsv1.Objection) {
	for _, o := range found {
		list = append(list, opsv1.Objection{
			Kind: string(o.Kind), Subject: o.Subject, Accept: o.Acceptance(), Text: o.Why.Text, Code: phrase.Decode[opsv1.Phrase](o.Why.Code),
		})
	}
	return list
}
