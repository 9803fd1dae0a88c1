package ops

import (
	"cmp"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/inspect"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// restart answers GET /rollcall/v1/restart. Parameters: address, namespace, restart, ended.
func (a *API) restart(x *httpd.Exchange) (any, error) {
	address, addressErr := readAddress(x.Params())
	mayChange, permitErr := permitOf(x.Caller().Rights(), traffic.Order{Action: traffic.Undrain})
	if err := cmp.Or(addressErr, permitErr); err != nil {
		return nil, err
	}
	text := x.Params().Optional("ended", "0s")
	sinceEnd, err := time.ParseDuration(text)
	if err != nil || sinceEnd < 0 {
		return nil, invalid("ended: %.64q is not a duration such as 3s", text)
	}
	state, err := a.cfg.Traffic.RestartState(x.Context(), restartID(x.Params()), address, mayChange, sinceEnd, a.cfg.Probe)
	if err != nil {
		return nil, err
	}
	answer := opsv1.Restart{Instances: []opsv1.RestartInstance{}, LastOf: []opsv1.Service{}}
	if !mayRestartAt(x, address) {
		return answer, nil
	}
	answer.Drained = state.Drained
	answer.OtherRestart = state.HasOtherRestart
	answer.Vacant = state.IsVacant
	answer.Objections = opswire.Objections(state.Objections)
	answer.Stopped = state.HasStopped
	answer.Interrupted = wireInterrupted(x.Caller().Rights(), state.Interrupted)
	for _, key := range state.LastOf {
		answer.LastOf = append(answer.LastOf, opsv1.Service{Namespace: key.Namespace, Group: key.Group, Service: key.Name})
	}
	for _, signs := range state.Instances {
		i := opsv1.RestartInstance{
			ClientInstance: inspect.WireAddress(signs.Service, signs.Instance.Key()),
			Responded:      signs.Responded, Unprobed: signs.Unprobed, Drained: signs.Instance.Drained, Available: signs.Instance.IsAvailable(),
		}
		for _, id := range signs.Connections {
			i.Connections = append(i.Connections, string(id))
		}
		answer.Instances = append(answer.Instances, i)
	}
	return answer, nil
}

// keepRestartAlive answers POST /rollcall/v1/restart/keep-alive. Parameters: restart, last, address, namespace. Only the address
// needs a permission, because only the program that runs a restart knows its ID.
func (a *API) keepRestartAlive(x *httpd.Exchange) (any, error) {
	isLast, err := opswire.Boolean(x.Params(), "last")
	if err != nil {
		return nil, err
	}
	id := restartID(x.Params())
	if id == "" {
		return nil, invalid("restart: this parameter is required; send the same restart ID as in the drain request")
	}
	keepAlive := traffic.KeepAlive{ID: id, IsLast: isLast}
	mayChange, permitErr := permitOf(x.Caller().Rights(), traffic.Order{Action: traffic.Undrain})
	if x.Params().Optional("address", "") != "" {
		address, addressErr := readAddress(x.Params())
		if err := cmp.Or(addressErr, permitErr); err != nil {
			return nil, err
		}
		if mayRestartAt(x, address) {
			keepAlive.Address = address
		}
	}
	a.cfg.Traffic.KeepRestartAlive(cause(x, "restart"), keepAlive, mayChange)
	return struct{}{}, nil
}

func restartID(p *httpd.Params) string { return p.Optional("restart", "") }

// mayRestartAt reports whether the caller may change a service that could register at an address.
func mayRestartAt(x *httpd.Exchange, address traffic.Address) bool {
	return x.Caller().Rights().AllowSome(auth.Write, auth.Resource{Namespace: address.Namespace})
}
