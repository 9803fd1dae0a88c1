package legacy

import (
	"errors"
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// parseBeat reads the body of a heartbeat. Without a weight the instance gets weight 0
// (recorded: api-beat-no-weight).
func parseBeat(text string) (values.Beat, error) {
	body, err := values.ParseBeat(text, values.Beat{Cluster: registry.DefaultCluster})
	if refusal, ok := errors.AsType[*command.Error](err); ok {
		err = impossible("%s", refusal.Msg)
	}
	return body, err
}

// clientBeat renews the lease of an instance, or registers the instance if it does not
// exist. Instances are found by address and port; the cluster does not matter.
func (a *API) clientBeat(x *httpd.Exchange) {
	p := x.Params()
	key, body, err := beatOf(p)
	if err != nil {
		a.fail(x, err)
		return
	}
	app, err := appOf(p, "")
	if err != nil {
		a.fail(x, err)
		return
	}
	answer, err := a.renew(x, key, &body, app)
	if err != nil {
		a.fail(x, err)
		return
	}
	b := append(x.Scratch[:0], `{"clientBeatInterval":`...)
	b = strconv.AppendInt(b, answer.Interval.Milliseconds(), 10)
	x.Scratch = append(b, '}')
	x.JSON(200, x.Scratch)
}

// beatOf decodes the parameters of a clientBeat.
func beatOf(p *httpd.Params) (key registry.ServiceKey, body values.Beat, err error) {
	text, err := p.Required("beat")
	if err != nil {
		return key, body, err
	}
	if body, err = parseBeat(text); err != nil {
		return key, body, err
	}
	key, err = domOf(p, beatParam(p))
	return key, body, err
}

// beatParam returns the parameter that names the service of a beat: serviceName, or
// dom if that is blank.
func beatParam(p *httpd.Params) string {
	if p.Optional("serviceName", "") == "" {
		return "dom"
	}
	return "serviceName"
}

// renew renews the lease of the instance in body or registers it. Nearly every
// heartbeat needs only the first call to the core.
func (a *API) renew(x *httpd.Exchange, key registry.ServiceKey, body *values.Beat, app string) (naming.BeatAnswer, error) {
	by := cause(x, "clientBeat")
	instance := registry.InstanceKey{IP: body.IP, Port: body.Port, Cluster: body.Cluster}
	answer, err := a.core.Beat(x.Context(), by, key, instance, nil)
	if answer.Known || err != nil {
		if answer.Unnamed {
			a.core.Introduce(key, instance, x.UserAgent())
		}
		return answer, err
	}
	view := a.core.Service(key)
	if !modeOf(view).beats {
		return answer, nil
	}
	if twins := instancesAt(view, instance.IP, instance.Port); len(twins) > 0 {
		return a.core.Beat(x.Context(), by, key, twins[0].Key(), nil)
	}
	return a.core.Beat(x.Context(), by, key, instance, func() (naming.Registration, error) {
		r, err := body.Registration(key, instance)
		if err != nil {
			return r, malformed("beat", "its metadata is not a JSON object of strings")
		}
		r.Instance.App = app
		r.Instance.Ephemeral = true
		r.CheckService = checkName
		r.Agent = x.UserAgent()
		return r, nil
	})
}
