package configops

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// status answers GET /config/status. A key that does not exist can have listeners too.
func (a *API) status(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	q := configs.ListenQuery{Key: p.key(), Address: p.text("address"), Namesakes: p.boolean("namesakes"), Limit: p.limit()}
	q.After, q.ProbedWithin = p.text("after"), time.Duration(p.number("probedWithinMillis", 1<<40))*time.Millisecond
	withRollout, isWatcher, step := p.boolean("rollout"), p.text("watching") != "", p.version("watching")
	version, skip := p.version("version"), p.skip()
	if p.err != nil {
		return nil, p.err
	}
	if isWatcher && x.Caller().May(auth.Write, resource(q.Key)) { // a reader could not take the step back
		a.deps.Rollouts.NoteWatcher(q.Key, step)
	}
	if err := a.store.ReserveReport(x.Context(), q); err != nil {
		return nil, err
	}
	report := a.store.Report(x.Context(), q)
	answer := a.statusOf(x.Context(), q, report, x.Caller().Rights())
	if answer.Config != nil {
		answer.Arrival = a.arrivalOf(answer, q.Key, cmp.Or(version, answer.Config.Version), skip)
	}
	if isWatcher {
		answer.RollCall = a.rollCall()
	}
	for i := range report.Namesakes {
		if h := &report.Namesakes[i]; x.Caller().May(auth.Read, resource(h.Key)) {
			answer.Namesakes = append(answer.Namesakes, a.wireListener(h, x.Caller().Rights()))
		}
	}
	if withRollout {
		answer.Rollout, _ = a.deps.Rollouts.Describe(x.Context(), q.Key) // a member that is behind says so in Unanswered
	}
	return answer, nil
}

// statusOf adds the versions, sites and verdicts of a key to the report on its listeners.
func (a *API) statusOf(ctx context.Context, q configs.ListenQuery, report configs.Report, rights *auth.Rights) opsv1.ConfigStatus {
	key, status := q.Key, a.wireReport(report, rights)
	if q.After != "" {
		return status
	}
	if c := a.store.Peek(key); c != nil {
		status.Config = new(wireConfig(c, c.Latest(), rights, a.deps.Reach(), false))
		status.Sites = a.deps.Sites(ctx, c)
	}
	status.Verdicts = a.deps.Verdicts(ctx, key, readsApplication(rights))
	return status
}

func readsApplication(rights *auth.Rights) func(application.Key) bool {
	return func(k application.Key) bool {
		return rights.Allow(auth.Read, auth.Resource{Namespace: k.Namespace, Group: k.Group, Name: k.Name})
	}
}

// listeners answers GET /configs/listeners. Its counts cover a whole namespace, so the permission
// must too.
func (a *API) listeners(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	q := configs.ListenQuery{Key: catalog.Key{Namespace: p.scope()}, Address: p.text("address"), Looping: p.boolean("looping"), Limit: p.limit()}
	if p.err != nil || !x.Require(auth.Read, auth.Resource{Kind: auth.KindConfig, Namespace: p.scope()}) {
		return nil, p.err
	}
	if err := a.store.ReserveReport(x.Context(), q); err != nil {
		return nil, err
	}
	answer := a.wireReport(a.store.Report(x.Context(), q), x.Caller().Rights())
	answer.Verdicts = a.deps.Verdicts(x.Context(), q.Key, readsApplication(x.Caller().Rights()))
	return answer, nil
}

// health answers GET /configs/health.
func (a *API) health(x *httpd.Exchange) (any, error) {
	if !x.Require(auth.Read, auth.Resource{Kind: auth.KindConfig}) {
		return nil, nil
	}
	r := a.store.Report(x.Context(), configs.ListenQuery{Looping: true, Refusals: true, Limit: defaultPage})
	status := a.wireReport(r, x.Caller().Rights())
	stats := a.store.Stats()
	cfg := a.store.Config()
	answer := opsv1.ConfigHealth{
		Configs: stats.Configs, MaxConfigs: cfg.MaxCount, Bytes: stats.Total(), MaxBytes: cfg.MaxTotal, OldBytes: stats.OldBytes + stats.OldTextBytes, MaxOldBytes: cfg.HistorySize,
		Looping: status.Listeners, LoopingTotal: status.Total, Unanswered: status.Unanswered,
	}
	if lost := stats.LostRollbacks; lost.Count > 0 {
		answer.LostRollbacks = &opsv1.LostRollbacks{Count: lost.Count, Last: opsv1.ConfigKey(lost.Last), Time: lost.At}
	}
	answer.SealingKeys = len(a.store.Keyring().Keys())
	answer.UnencryptedTotal = stats.Unencrypted
	for _, key := range a.store.Unencrypted(defaultPage) {
		answer.Unencrypted = append(answer.Unencrypted, opsv1.ConfigKey(key))
	}
	slices.SortFunc(r.Refusals, func(a, b configs.RefusedRead) int { return cmp.Compare(b.At, a.At) })
	for _, refusal := range r.Refusals {
		answer.Refused = append(answer.Refused, opsv1.RefusedRead{
			ConfigKey: opsv1.ConfigKey(refusal.Key), User: refusal.User, Address: refusal.Address, Time: refusal.At, Count: refusal.Count,
			SealedFor: opsv1.ConfigKey(refusal.SealedFor),
		})
	}
	return answer, nil
}

func (a *API) wireReport(r configs.Report, rights *auth.Rights) opsv1.ConfigStatus {
	status := opsv1.ConfigStatus{ConfigCount: opsv1.ConfigCount(r.Count), Apps: wireCounts(r.Apps), Releases: wireCounts(r.Releases)}
	status.Listeners = make([]opsv1.ConfigListener, len(r.ListenStatuses))
	for i := range r.ListenStatuses {
		status.Listeners[i] = a.wireListener(&r.ListenStatuses[i], rights)
	}
	status.Unanswered = wireMembers(r.Missing)
	status.Stopped = wireMembers(r.Stopped)
	return status
}

func (a *API) wireListener(h *configs.ListenStatus, rights *auth.Rights) opsv1.ConfigListener {
	l := opsv1.ConfigListener{
		ConfigKey: opsv1.ConfigKey(h.Key), Address: h.Address, App: h.App, Agent: h.Program, Protocol: "http", Client: h.ClientID, Member: h.Member,
		MD5: h.MD5, Version: h.Version, Since: h.Since, Wanted: h.Wanted, Gray: h.Gray, Current: h.Current, Looping: h.Looping, Refused: h.Refused,
		Rejected: h.Rejected,
	}
	// Which clients can test a content must not depend on who asks.
	l.Application = a.deps.ApplicationOf(h.Address, h.App, h.Key, auth.Unrestricted("").Rights())
	l.OutOfTraffic, l.NetworkMaintenance, l.FromMaintenance = a.deps.TrafficOf(&l)
	if l.Application != "" && l.Application != h.App && a.deps.ApplicationOf(h.Address, h.App, h.Key, rights) == "" {
		l.Application, l.HiddenApplication = "", l.Application
	}
	if h.GRPC {
		l.Protocol = "grpc"
	}
	l.Started = h.Started
	if h.Answered != nil {
		l.Probe = opsv1.ProbePending
		if *h.Answered {
			l.Probe = opsv1.ProbeAnswered
		}
	}
	return l
}

func wireMembers(replies []members.Reply) (missing []opsv1.Unanswered) {
	for _, m := range replies {
		missing = append(missing, opsv1.Unanswered{ID: m.ID, Server: m.Server, Problem: m.Err.Error()})
	}
	return missing
}

func wireCounts(counts map[string]configs.Count) map[string]opsv1.ConfigCount {
	wire := make(map[string]opsv1.ConfigCount, len(counts))
	for name, n := range counts {
		wire[name] = opsv1.ConfigCount(n)
	}
	return wire
}
