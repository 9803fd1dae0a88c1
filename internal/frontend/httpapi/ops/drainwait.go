package ops

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/inspect"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// maxWait limits a fixed wait, because the server does not notice when a waiting client leaves.
const maxWait = 10 * time.Minute

// wait says how long the answer to a drain is delayed. The zero value is no delay.
type wait struct {
	forPush, forCaches bool
	fixed              time.Duration
	// accepted has the objections that the request accepts.
	accepted confirm.Accepted
}

// readWait reads the parameter wait: auto, push, or a duration.
func readWait(p *httpd.Params, action traffic.Action) (wait, error) {
	text := p.Optional("wait", "")
	switch {
	case text == "":
		return wait{}, nil
	case action != traffic.Drain && action != traffic.Maintain:
		return wait{}, invalid("wait: this parameter applies only to drains and maintenance")
	case text == "auto" || text == "push":
		return wait{forPush: true, forCaches: text == "auto"}, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 || d > maxWait {
		return wait{}, invalid("wait: %.64q is not auto, push, or a duration from 0s to %v", text, maxWait)
	}
	return wait{fixed: d}, nil
}

// awaitCallers delays the answer to a plan that was carried out. The result is nil unless it has waited for
// acknowledgements. If the server stops meanwhile, the error makes the client repeat its call at another member.
func (a *API) awaitCallers(x *httpd.Exchange, plan *traffic.Plan, w wait) (*opsv1.Callers, error) {
	ctx, cancel := context.WithCancel(x.Context())
	defer cancel()
	stopping := x.Draining()
	go func() {
		select {
		case <-stopping:
			cancel()
		case <-ctx.Done():
		}
	}()
	interrupted := opswire.NewRefusal(503,
		phrase.New("wait-interrupted", "this server is shutting down and cannot finish the wait. The drain stays active; repeat the call",
			"此服务器正在停止，无法完成等待。摘流仍然有效，请重试。"))
	if err := plan.CheckWait(w.fixed); err != nil {
		return nil, err
	}
	if w.fixed > 0 && !sleep.For(ctx, w.fixed) {
		return nil, interrupted
	}
	if w.fixed > 0 {
		return nil, a.checkHeld(x, plan, w)
	}
	if !w.forPush {
		return nil, nil
	}
	began := time.Now()
	callers, err := a.cfg.Traffic.AwaitCallers(ctx, plan)
	if err != nil {
		return nil, interrupted
	}
	if w.forCaches {
		if err := plan.CheckWait(time.Since(began) + callers.Remaining); err != nil {
			return nil, err
		}
		if !sleep.For(ctx, callers.Remaining) {
			return nil, interrupted
		}
		if err := a.checkHeld(x, plan, w); err != nil {
			return nil, err
		}
	} else if err := w.checkRefusals(callers.Refusals); err != nil {
		return nil, err
	}
	out := &opsv1.Callers{
		Subscribers: callers.Subscribers, Pending: callers.Pending, Unanswered: callers.Unanswered,
		Cache: opsv1.CacheDefault, CacheMillis: callers.CacheTime.Milliseconds(), Shortened: callers.IsShortened,
	}
	if callers.MayBeSpring {
		out.Cache = opsv1.CacheSpringCloud
	}
	if !w.forCaches {
		out.RemainingMillis = callers.Remaining.Milliseconds()
	}
	return out, nil
}

// checkRefusals returns an error if a proxy still calls a drained instance, unless the request accepts that.
func (w wait) checkRefusals(refusals []traffic.ProxyRefusal) error {
	open := w.accepted.Open(traffic.ProxyObjections(refusals))
	if len(open) == 0 {
		return nil
	}
	refusal := opswire.NewRefusal(409, phrase.Phrase{Text: open[0].Why.Text + ". The drain stays active", Code: open[0].Why.Code})
	refusal.Body.Objections = opswire.Objections(open)
	return refusal
}

// findUnwatched returns the files that may keep the instances of a drain, because their `rollcall render` has gone.
func (a *API) findUnwatched(x *httpd.Exchange, plan *traffic.Plan) []opsv1.ProxyRefusal {
	if a.cfg.Renders == nil {
		return nil
	}
	return wireRefusals(a.cfg.Traffic.FindUnwatched(x.Context(), plan.Targets(), a.cfg.Renders.FilesOf))
}

func wireRefusals(refusals []traffic.ProxyRefusal) (out []opsv1.ProxyRefusal) {
	for _, r := range refusals {
		out = append(out, opsv1.ProxyRefusal{Address: r.Address, File: r.File, Instance: inspect.WireAddress(r.Service, r.Instance)})
	}
	return out
}

// checkHeld refuses to report a drain that has ended during its wait, or that a proxy does not follow.
func (a *API) checkHeld(x *httpd.Exchange, plan *traffic.Plan, w wait) error {
	count, err := a.cfg.Traffic.CountUndrained(x.Context(), plan)
	if err != nil {
		return err
	}
	if count == 0 {
		return w.checkRefusals(a.cfg.Traffic.FindRefusals(x.Context(), plan.Targets()))
	}
	return opswire.NewRefusal(409, phrase.New("drain-ended", "the drain was ended during the wait, so instances (%{count}d) may get calls again",
		"摘流在等待期间已被结束，{count} 个实例可能再次收到调用。", count))
}
