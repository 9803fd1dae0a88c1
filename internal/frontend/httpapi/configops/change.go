package configops

import (
	"cmp"
	"errors"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/audited"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// options reads the parameters that all changes have.
func (p *params) options() *opsv1.ConfigApply {
	p.checkSafeguards("dryRun", "ifVersion", "ifPlan")
	accepted, err := opswire.Accept(p.Params)
	p.err = cmp.Or(p.err, err)
	return &opsv1.ConfigApply{
		Namespace: keyOf(p.Params).Namespace, Message: p.text("message"), Source: p.text("source"), Accept: accepted, Force: p.boolean("force"),
		DryRun: p.boolean("dryRun"), Diff: p.boolean("diff"), IfPlan: p.text("ifPlan"),
	}
}

// acceptedBy returns the objections that a request accepts.
func acceptedBy(o *opsv1.ConfigApply) confirm.Accepted {
	accepted := confirm.Accepted(o.Accept)
	if o.Force {
		accepted = accepted.With(confirm.Syntax, confirm.BelowList)
	}
	if o.Overwrite {
		accepted = accepted.With(confirm.Hotfix)
	}
	return accepted
}

// permissions implements [configs.Permissions].
type permissions struct{ rights *auth.Rights }

func (p permissions) MayRead(key catalog.Key) bool { return p.rights.Allow(auth.Read, resource(key)) }

func (p permissions) MayWrite(key catalog.Key) bool { return p.rights.Allow(auth.Write, resource(key)) }

func authorOf(x *httpd.Exchange, o *opsv1.ConfigApply) catalog.Author {
	return catalog.Author{User: x.User(), From: x.Client(), API: "operator", Source: o.Source}
}

// submission returns the submission of changes with the options in o.
func submission(x *httpd.Exchange, o *opsv1.ConfigApply, changes []catalog.Change) configs.Submission {
	sub := configs.Submission{Permissions: permissions{x.Caller().Rights()}, IfPlan: o.IfPlan, Request: configs.Request{
		Changes: changes, Message: o.Message, MessageCode: phrase.CodeOf(o.MessageCode), Syntax: configs.SyntaxRefuse, DryRun: o.DryRun, Adopt: o.Adopt,
		Author: authorOf(x, o), Accepted: acceptedBy(o),
	}}
	if o.Prune {
		sub.Prune = &configs.Scope{Namespace: o.Namespace, Group: o.PruneGroup}
	}
	return sub
}

// write submits changes with the options in o.
func (a *API) write(x *httpd.Exchange, o *opsv1.ConfigApply, changes []catalog.Change) (opsv1.ConfigOutcomes, error) {
	return a.submit(x, o, submission(x, o, changes))
}

// submit returns the answer to a submission.
func (a *API) submit(x *httpd.Exchange, o *opsv1.ConfigApply, sub configs.Submission) (opsv1.ConfigOutcomes, error) {
	caller, changes := sub.Permissions, sub.Changes
	answer := opsv1.ConfigOutcomes{Outcomes: []opsv1.ConfigOutcome{}, Counts: map[string]int{}, DryRun: o.DryRun}
	sub.UnknownReaders = map[catalog.Key]bool{}
	var result configs.Preview
	var err error
	if o.DryRun {
		result, err = a.store.Preview(x.Context(), sub)
	} else {
		result.Outcomes, err = a.store.Submit(x.Context(), sub)
	}
	if err != nil {
		return answer, a.explain(x, err)
	}
	outcomes := result.Outcomes
	answer.Plan, answer.Objections = result.Plan, opswire.Objections(result.Objections)
	reach := a.deps.Reach()
	withReleases := map[catalog.Key]bool{} // their author knows of the releases, and may be ending them
	for i := range changes {
		if c := &changes[i]; c.Gray != nil || c.GrayName != "" || c.Action == catalog.Promote {
			withReleases[c.Key.Canonical()] = true
		}
	}
	var diffs int64 // their length in the answer
	err = budget.Steps(x.Context(), len(outcomes), func(i int) error {
		done := &outcomes[i]
		outcome := wireOutcome(done, reach)
		if sub.UnknownReaders[done.Key] {
			warn(&outcome, configs.UnknownReadersNotice())
		}
		if o.Diff && done.Before.Sum() != done.Version.Sum() && caller.MayRead(done.Key) {
			a.addDiff(x, &outcome, done, diffs)
			diffs += int64(len(outcome.Diff))
			outcome.Diff = x.LongText(outcome.Diff)
		}
		if o.Diff && len(outcome.Attributes) > 0 && i < maxDetailed && caller.MayRead(done.Key) {
			outcome.AttributesBefore, outcome.AttributesAfter = shortAttributes(done.Before), shortAttributes(done.Version)
		}
		if caller.MayRead(done.Key) && !withReleases[done.Key] {
			a.warnOfReleases(&outcome, done)
		}
		if caller.MayRead(done.Key) && o.Source == "" {
			a.noteFolder(&outcome, done)
		}
		answer.Outcomes = append(answer.Outcomes, outcome)
		answer.Counts[outcome.Change]++
		return nil
	})
	return answer, err
}

// addDiff gives an outcome the difference that it made, if the answer has room beside the used bytes of
// other differences.
func (a *API) addDiff(x *httpd.Exchange, outcome *opsv1.ConfigOutcome, done *catalog.Outcome, used int64) {
	if used >= maxContents {
		outcome.DiffOmitted = true
		return
	}
	before := done.Before
	if before == nil && outcome.Gray != "" {
		before = a.store.Peek(done.Key).Live("")
	}
	diff, err := unified(x, done.Key, before, done.Version, used)
	outcome.Diff = diff
	outcome.DiffOmitted = err != nil
	if diff == "" {
		return
	}
	audited.Disclose(x, done.Key, before)
	if c := a.store.Peek(done.Key); c != nil && done.Version != nil {
		audited.Disclose(x, done.Key, c.Version(done.Version.CopyOf)) // the preview of a rollback shows an old content
	}
}

// position is implemented by the errors of the syntax check.
type position interface {
	error
	Position() (line, column int)
}

// explain adds the details of an [opsv1.ConfigProblem] to the error of a write.
func (a *API) explain(x *httpd.Exchange, err error) error {
	key, ok := configs.RefusedKey(err)
	if !ok {
		return err
	}
	r := opswire.RefusalOf(err)
	r.Body.Config = &opsv1.ConfigProblem{Key: new(opsv1.ConfigKey(key))}
	var mistake error
	if invalid, ok := errors.AsType[*configs.InvalidChange](err); ok {
		mistake = invalid.Syntax
		if mistake == nil {
			return r
		}
	} else if objected, ok := errors.AsType[*configs.ObjectedError](err); ok && objected.Syntax != nil {
		mistake = objected.Syntax
		r.Status = 422
		if len(objected.List) == 1 { // editors show it beside the line
			r.Body.Error = objected.List[0].Why.Text
		}
	}
	if mistake != nil {
		r.Body.Config.Syntax = true
		if at, ok := errors.AsType[position](mistake); ok {
			r.Body.Config.Line, r.Body.Config.Column = at.Position()
		}
		return r
	}
	var release string
	if conflict, ok := errors.AsType[*command.Error](err); ok {
		release = conflict.Param
	}
	if c := a.store.Peek(key); c != nil && x.Caller().May(auth.Read, resource(key)) {
		r.Body.Config.Current = new(wireVersion(c, cmp.Or(c.Live(release), c.Newest()), false))
	}
	return r
}

// writeOne completes a change with the key and the condition in the parameters, and stores it.
func (a *API) writeOne(x *httpd.Exchange, p *params, change catalog.Change) (opsv1.ConfigOutcome, error) {
	options := p.options()
	options.MessageCode = p.code("messageCode")
	change.Key = p.key()
	change.IfVersion = cmp.Or(p.ifVersion(), change.IfVersion)
	if p.err != nil {
		return opsv1.ConfigOutcome{}, p.err
	}
	answer, err := a.write(x, options, []catalog.Change{change})
	if err != nil {
		return opsv1.ConfigOutcome{}, err
	}
	return onlyOutcome(&answer), nil
}

// onlyOutcome returns the answer to a change of one key.
func onlyOutcome(answer *opsv1.ConfigOutcomes) opsv1.ConfigOutcome {
	outcome := answer.Outcomes[0]
	outcome.Plan, outcome.Objections = answer.Plan, answer.Objections
	return outcome
}

// unlessConfirmed returns the error for something that was not found. If a preview has shown it, that preview is outdated.
func (p *params) unlessConfirmed(err error) error {
	if r := opswire.RefusalOf(err); r != nil && r.Status == 404 && p.text("ifPlan") != "" {
		return confirm.ErrChanged
	}
	return err
}

// withContent calls use with a publish of the body and the attributes in the parameters.
func (a *API) withContent(x *httpd.Exchange, use func(*params, catalog.Change) (any, error)) (any, error) {
	return withBody(x, "the content", a.store.Config().MaxContent, func(content string) (any, error) {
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
			p.fail("PUT /config publishes for all clients and accepts no gray rule; for a gray release, use /config/gray")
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
				return nil, p.unlessConfirmed(err)
			}
			v := c.Live(change.Gray.Name())
			if v == nil {
				return nil, p.unlessConfirmed(opswire.NewRefusal(404, phrase.New("gray-not-found",
					"%s has no gray release %.64q; include the content to start a gray release", "该灰度发布已经结束。", c.Key, change.Gray.Name())))
			}
			change.Content = v.Content
			change.DataKey = v.DataKey
			change.IfVersion = &v.Number
		}
		return a.writeOne(x, p, change)
	})
}

// delete answers DELETE /config.
func (a *API) delete(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	if p.text("gray") != "" {
		p.fail("DELETE /config deletes the whole configuration and accepts no gray parameter; end a gray release with DELETE /config/gray")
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
	return a.writeOne(x, p, catalog.Change{Action: catalog.Promote, GrayName: p.text("gray"), Overwrite: p.version("overwrite")})
}

// abort answers DELETE /config/gray.
func (a *API) abort(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	c, err := a.find(x, p)
	if err != nil {
		return nil, p.unlessConfirmed(err)
	}
	v, err := c.Release(p.text("gray"))
	if err != nil {
		return nil, p.unlessConfirmed(err)
	}
	return a.writeOne(x, p, catalog.Change{Action: catalog.Delete, GrayName: v.GrayName()})
}
