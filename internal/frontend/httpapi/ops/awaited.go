package ops

import (
	"cmp"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/inspect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

const (
	// requestPatience is how long a request waits for awaited instances before it is refused. It outlasts the default of
	// recovery.reconnect-time, but not the 60 s after which proxies give up.
	requestPatience = 50 * time.Second
	// returnWatch is how long an instance that has returned must stay, because a restart after a crash looks the same.
	returnWatch = 10 * time.Second
	awaitedPoll = 500 * time.Millisecond
)

// planAfterWaits returns the result of newPlan. With mayWait, it plans again while only awaited instances cause a refusal,
// and for returnWatch afterwards. It does not wait a second time. If the caller disconnects meanwhile, it returns an error,
// because nobody would learn of the change, or undo it.
func planAfterWaits(x *httpd.Exchange, mayWait bool, accepted confirm.Accepted, newPlan func() (*traffic.Plan, error)) (*traffic.Plan, error) {
	began := time.Now()
	var clearSince time.Time
	for isFirst := true; ; isFirst = false {
		plan, err := newPlan()
		err = cmp.Or(err, x.Context().Err())
		if err != nil || !mayWait || time.Since(began) >= requestPatience {
			return plan, err
		}
		switch isRefused := len(accepted.Open(plan.Objections())) > 0; {
		case len(plan.Awaited(accepted)) > 0 && clearSince.IsZero():
		case isFirst, isRefused:
			return plan, nil
		case clearSince.IsZero():
			clearSince = time.Now()
		case time.Since(clearSince) >= returnWatch:
			return plan, nil
		}
		x.WatchClient()
		select {
		case <-time.After(awaitedPoll):
		case <-x.Context().Done():
			return nil, x.Context().Err()
		case <-x.Draining():
			return nil, opswire.NewRefusal(503,
				phrase.New("guard-interrupted", "nothing was changed, because this server is shutting down; repeat the call", "未做任何修改：此服务器正在停止，请重试。"))
		}
	}
}

// wireInterrupted leaves out the addresses in the services that the user may not read.
func wireInterrupted(rights *auth.Rights, list []traffic.Interrupted) (out []opsv1.InterruptedInstance) {
	for _, i := range list {
		if !rights.Allow(auth.Read, auth.Resource{Namespace: i.Service.Namespace, Group: i.Service.Group, Name: i.Service.Name}) {
			i.Instance = registry.InstanceKey{}
		}
		out = append(out, opsv1.InterruptedInstance{
			ClientInstance: inspect.WireAddress(i.Service, i.Instance), Awaited: i.IsAwaited, BackMillis: i.Back.Milliseconds(),
		})
	}
	return out
}
