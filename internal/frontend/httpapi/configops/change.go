package configops

import (
	"cmp"
	"errors"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// options reads the parameters that all changes have.
func (p *params) options() *opsv1.ConfigApply {
	p.checkSafeguards()
	return &opsv1.ConfigApply{Message: p.text("message"), Source: p.text("source"), Force: p.boolean("force"), DryRun: p.boolean("dryRun"), Diff: p.boolean("diff")}
}

// write stores changes whose permissions were checked, with the options in o.
func (a *API) write(x *httpd.Exchange, o *opsv1.ConfigApply, changes []catalog.Change) (opsv1.ConfigOutcomes, error) {
	r := configs.Request{
		Changes: changes, Message: o.Message, Syntax: configs.SyntaxRefuse, DryRun: o.DryRun,
		Author: catalog.Author{User: x.User(), From: x.Client(), API: "operator", Source: o.Source},
	}
	if o.Force {
		r.Syntax = configs.SyntaxAccept
	}
	answer := opsv1.ConfigOutcomes{Outcomes: []opsv1.ConfigOutcome{}, Counts: map[string]int{}, DryRun: o.DryRun}
	if err := checkAddresses(changes); err != nil {
		return answer, err
	}
	if err := a.chooseTypes(x, changes); err != nil {
		return answer, err
	}
	outcomes, err := a.store.Write(x.Context(), r)
	if err != nil {
		return answer, a.explain(x, changes, err)
	}
	rights, room := x.Caller().Rights(), maxContents
	for i := range outcomes {
		done := &outcomes[i]
		outcome := wireOutcome(done)
		if o.Diff && done.Before.Sum() != done.Version.Sum() && rights.Allow(auth.Read, resource(done.Key)) {
			before := done.Before
			if before == nil && outcome.Gray != "" {
				before = a.store.Peek(done.Key).Live("")
			}
			if outcome.DiffOmitted = room <= 0; !outcome.DiffOmitted {
				outcome.Diff, err = a.unified(x, done.Key, before, done.Version)
				outcome.DiffOmitted, room = err != nil, room-len(outcome.Diff)
			}
		}
		answer.Outcomes = append(answer.Outcomes, outcome)
		answer.Counts[outcome.Change]++
	}
	return answer, nil
}

// chooseTypes refuses unknown types, which Nacos clients may send but people should not, and gives
// new configurations without a type the one of their ending.
func (a *API) chooseTypes(x *httpd.Exchange, changes []catalog.Change) error {
	synced := false
	for i := range changes {
		c := &changes[i]
		isNew := func() bool { return c.Action == catalog.Publish && !a.store.Peek(c.Key).Exists() }
		switch typ := c.Patch.Type; {
		case typ != nil && *typ == "yml":
			c.Patch.Type = new("yaml")
		case typ != nil && !configs.IsType(*typ):
			return refuse(400, "%.600s: %.64q is not a type; write text, json, xml, yaml, html, properties or toml", c.Key, *typ)
		case typ == nil && isNew():
			if synced = synced || a.store.Sync(x.Context()); !synced {
				return errNoLeader()
			}
			if isNew() {
				c.Patch.Type = new(configs.TypeByEnding(c.Key.DataID))
			}
		}
	}
	return nil
}

// position is implemented by the errors of the syntax check.
type position interface {
	error
	Position() (line, column int)
}

// explain adds the details of an [opsv1.ConfigProblem] to the error of a write.
func (a *API) explain(x *httpd.Exchange, changes []catalog.Change, err error) error {
	r := refusalOf(err)
	if invalid, ok := errors.AsType[*configs.InvalidChange](err); ok {
		r.details = &opsv1.ConfigProblem{Key: new(opsv1.ConfigKey(changes[invalid.Index].Key.Canonical())), Syntax: invalid.Syntax != nil}
		if at, ok := errors.AsType[position](invalid.Syntax); ok {
			r.details.Line, r.details.Column = at.Position()
		}
		return r
	}
	refused, ok := errors.AsType[*command.Error](err)
	if !ok || refused.Code != command.ConfigConflict {
		return err
	}
	i := slices.IndexFunc(changes, func(c catalog.Change) bool { return c.Key.String() == refused.Value })
	key := changes[i].Key.Canonical()
	r.details = &opsv1.ConfigProblem{Key: new(opsv1.ConfigKey(key))}
	if c := a.store.Peek(key); c != nil && x.Caller().May(auth.Read, resource(key)) {
		r.details.Current = new(wireVersion(c, cmp.Or(c.Live(refused.Param), c.Versions[len(c.Versions)-1]), false))
	}
	return r
}

// writeOne completes a change with the key and the condition in the parameters, and stores it.
func (a *API) writeOne(x *httpd.Exchange, p *params, change catalog.Change) (opsv1.ConfigOutcome, error) {
	options := p.options()
	if change.Key, change.IfVersion = p.key(), cmp.Or(p.ifVersion(), change.IfVersion); p.err != nil {
		return opsv1.ConfigOutcome{}, p.err
	}
	answer, err := a.write(x, options, []catalog.Change{change})
	if err != nil {
		return opsv1.ConfigOutcome{}, err
	}
	return answer.Outcomes[0], nil
}

// withContent calls use with a publish of the body and the attributes in the parameters.
func (a *API) withContent(x *httpd.Exchange, use func(*params, catalog.Change) (any, error)) (any, error) {
	return a.withBody(x, "the content", a.store.Config().MaxContent, func(content string) (any, error) {
		p := paramsOf(x)
		return use(p, catalog.Change{Content: content, DataKey: p.text("dataKey"), Patch: catalog.Patch{
			Type: p.sent("type"), App: p.sent("app"), Description: p.sent("description"), Tags: p.sent("tags"),
		}})
	})
}

// publish answers PUT /config.
func (a *API) publish(x *httpd.Exchange) (any, error) {
	return a.withContent(x, func(p *params, change catalog.Change) (any, error) {
		if p.rule() != (catalog.Rule{}) {
			p.fail("this call publishes for all clients; send a gray rule to /config/gray")
		}
		return a.writeOne(x, p, change)
	})
}

func (p *params) rule() catalog.Rule {
	return catalog.Rule{Addresses: p.text("addresses"), Tag: p.text("tag"), Label: p.text("label"), Percent: int(p.number("percent", 100))}
}

// publishGray answers PUT /config/gray. Without a body it changes the rule of a release.
func (a *API) publishGray(x *httpd.Exchange) (any, error) {
	return a.withContent(x, func(p *params, change catalog.Change) (any, error) {
		change.Gray = new(p.rule())
		if change.Content == "" && *change.Gray != (catalog.Rule{}) {
			c, err := a.find(x, p)
			if err != nil {
				return nil, err
			}
			v := c.Live(change.Gray.Name())
			if v == nil {
				return nil, refuse(404, "%s has no gray release %.64q; send a content to start it", c.Key, change.Gray.Name())
			}
			change.Content, change.DataKey, change.IfVersion = v.Content, v.DataKey, &v.Number
		}
		return a.writeOne(x, p, change)
	})
}

// delete answers DELETE /config.
func (a *API) delete(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	if p.text("gray") != "" {
		p.fail("this call deletes the configuration; end a gray release with DELETE /config/gray")
	}
	outcome, err := a.writeOne(x, p, catalog.Change{Action: catalog.Delete})
	if err == nil && outcome.Change == opsv1.ConfigUnchanged {
		return nil, a.notFound(x, p.key())
	}
	return outcome, err
}

// rollback answers POST /config/rollback.
func (a *API) rollback(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	return a.writeOne(x, p, catalog.Change{Action: catalog.Rollback, ToVersion: p.version("version")})
}

// promote answers POST /config/promote.
func (a *API) promote(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	return a.writeOne(x, p, catalog.Change{Action: catalog.Promote, GrayName: p.text("gray")})
}

// abort answers DELETE /config/gray.
func (a *API) abort(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	c, err := a.find(x, p)
	if err != nil {
		return nil, err
	}
	v, err := c.Release(p.text("gray"))
	if err != nil {
		return nil, err
	}
	return a.writeOne(x, p, catalog.Change{Action: catalog.Delete, GrayName: v.GrayName()})
}
