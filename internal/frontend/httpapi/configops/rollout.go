package configops

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/rollouts"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// StatusForRollouts returns [rollouts.Deps.StatusOf], by which the rollouts of a server see what those of commands see.
// They may read no service, because every reader of the configuration gets their texts.
func StatusForRollouts(deps Deps) func(context.Context, configs.ListenQuery, configs.Report) opsv1.ConfigStatus {
	a := New(deps)
	rights, _ := auth.NewRights([]auth.Grant{{Resource: "*:*:config/*", Action: "rw"}}) // it is valid
	return func(ctx context.Context, q configs.ListenQuery, report configs.Report) opsv1.ConfigStatus {
		status := a.statusOf(ctx, q, report, rights)
		status.RollCall = a.rollCall()
		return status
	}
}

func (a *API) rollCall() *opsv1.RollCall {
	return &opsv1.RollCall{Unjudged: a.deps.Unjudged(), CountsEnds: true}
}

// rollout answers GET /config/rollout.
func (a *API) rollout(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	key := p.key()
	if p.err != nil {
		return nil, p.err
	}
	found, err := a.deps.Rollouts.Describe(x.Context(), key)
	if err == nil && found == nil {
		return nil, refuse(404, "the history of %s has no rollout", key)
	}
	return found, err
}

// startRollout answers POST /config/rollout. Without a body it continues a gray release for a percentage.
func (a *API) startRollout(x *httpd.Exchange) (any, error) {
	return a.withContent(x, func(p *params, change catalog.Change) (any, error) {
		options := p.options()
		p.checkSafeguards("ifRelease")
		if p.rule() != (catalog.Rule{}) {
			p.fail("a rollout selects its clients itself and accepts no gray rule; write percentages as steps=10,50")
		}
		change.Key = p.key()
		req := newRolloutRequest(x, options, change)
		req.Steps, req.Hold, req.MinListeners, req.SkipSites = p.steps(), p.hold(), int(p.number("minListeners", 1<<30)), p.boolean("skipSites")
		req.IfVersion, req.IfRelease = p.ifVersion(), p.version("ifRelease")
		if p.err != nil {
			return nil, p.err
		}
		started, err := a.deps.Rollouts.Start(x.Context(), req)
		switch {
		case err == nil:
			return started, nil
		case errors.Is(err, rollouts.ErrBusy):
			return nil, opswire.NewRefusal(429, err)
		case phrase.Of(err).Code.Name() == "gray-not-found":
			return nil, p.unlessConfirmed(err)
		case opswire.RefusalOf(err) == nil && phrase.Of(err).Code != "":
			return nil, opswire.NewRefusal(409, err)
		}
		return nil, a.explain(x, err)
	})
}

// newRolloutRequest returns a request that acts as the caller. It copies all that it keeps out of the memory of x.
func newRolloutRequest(x *httpd.Exchange, o *opsv1.ConfigApply, change catalog.Change) *rollouts.Request {
	caller := x.Caller().Lasting()
	req := &rollouts.Request{
		Change: change, Plan: rollouts.Plan{Message: o.Message}, Author: authorOf(x, o), Syntax: configs.SyntaxRefuse, DryRun: o.DryRun,
		IfPlan: o.IfPlan, Permissions: func() configs.Permissions { return permissions{caller.Rights()} },
	}
	if acceptedBy(o).Covers(confirm.Objection{Kind: confirm.Syntax, Subject: change.Key.String()}) {
		req.Syntax = configs.SyntaxAccept
	}
	for _, pattern := range acceptedBy(o) {
		req.Accepted = append(req.Accepted, strings.Clone(pattern))
	}
	c := &req.Change
	for _, text := range []*string{
		&c.Key.Namespace, &c.Key.Group, &c.Key.DataID, &c.Content, &c.DataKey, c.Patch.Type, c.Patch.App, c.Patch.Description, c.Patch.Tags,
		&req.Message, &req.IfPlan, &req.Author.Source,
	} {
		if text != nil {
			*text = strings.Clone(*text)
		}
	}
	return req
}

// steps returns nil if the parameter is missing.
func (p *params) steps() (steps []int) {
	text := p.text("steps")
	if text == "" {
		return nil
	}
	for word := range strings.SplitSeq(text, ",") {
		n, err := strconv.Atoi(strings.TrimSuffix(strings.TrimSpace(word), "%"))
		if err != nil || n < 1 || n > 100 || len(steps) == rollouts.MaxSteps || len(steps) > 0 && n <= steps[len(steps)-1] {
			p.check(phrase.Errorf("steps-invalid", "steps: %{steps}.64q is not valid; write up to %{most}d ascending percentages from 1 to 100, such as 10,50",
				"“{steps}”不是有效的步骤。请填写最多 {most} 个从 1 到 100 递增的百分比，例如 10,50。", text, rollouts.MaxSteps))
			return nil
		}
		steps = append(steps, n)
	}
	return steps
}

// hold returns 0 if the parameter is missing.
func (p *params) hold() time.Duration {
	text := p.text("hold")
	if text == "" {
		return 0
	}
	hold, err := textvalue.ParseDuration(text)
	if err != nil || hold < rollouts.MinHold || hold > rollouts.MaxHold {
		p.fail("hold: %.64q is not a duration from 1s to 1h, such as 2m", text)
	}
	return hold
}
