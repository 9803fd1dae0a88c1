package v1

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// The codes in the answer to a heartbeat. Source: Nacos NamingResponseCode.
const (
	beatTaken        = "10200"
	resourceNotFound = "20404"
)

// beat answers PUT /instance/beat. A full heartbeat carries the instance as JSON in the
// parameter beat, and registers it if it does not exist. The answer to a light
// heartbeat, which has no such body, says whether the instance exists.
func (a *API) beat(x *httpd.Exchange) {
	p := x.Params()
	var body values.Beat
	text := p.Optional("beat", "")
	light := text == "" || text == "null" // recorded for 1.4.8: JSON null is no body
	if !light {
		var err error
		if body, err = values.ParseBeat(text, values.Beat{Weight: 1, Ephemeral: true}); err != nil {
			a.failAs(x, 500, err, command.InvalidArgument) // recorded: beat-bad-types
			return
		}
	}
	key, instance, err := beatTarget(p, &body, light)
	if err != nil {
		a.failInstance(x, err)
		return
	}
	var full func() (naming.Registration, error)
	if !light {
		full = func() (naming.Registration, error) {
			r, err := body.Registration(key, instance)
			r.Agent = x.UserAgent()
			return a.withRules(r), err
		}
	}
	located := instance
	if a.isModern() {
		located = a.core.Locate(key, instance)
	}
	answer, err := a.core.Beat(x.Context(), cause(x, "beat"), key, located, full)
	if err != nil {
		a.failInstance(x, err)
		return
	}
	if answer.Unnamed {
		a.core.Introduce(key, located, x.UserAgent())
	}
	x.Scratch = appendBeatAnswer(x.Scratch[:0], answer)
	x.JSON(200, x.Scratch)
}

// beatTarget returns the service and the instance of a heartbeat. The service is always
// taken from the parameters, the address from the body if there is one.
func beatTarget(p *httpd.Params, body *values.Beat, light bool) (registry.ServiceKey, registry.InstanceKey, error) {
	port, err := p.Int("port", 0)
	if err != nil {
		return registry.ServiceKey{}, registry.InstanceKey{}, err
	}
	instance := registry.InstanceKey{
		IP: p.Optional("ip", ""), Port: int32(port),
		Cluster: p.Optional("clusterName", registry.DefaultCluster),
	}
	if !light {
		instance.IP = body.IP
		instance.Port = body.Port
		if body.Cluster != "" {
			instance.Cluster = body.Cluster
		}
	}
	key, err := serviceKey(p)
	return key, instance, err
}

func appendBeatAnswer(b []byte, answer naming.BeatAnswer) []byte {
	b = append(b, `{"clientBeatInterval":`...)
	b = strconv.AppendInt(b, answer.Interval.Milliseconds(), 10)
	b = append(b, `,"code":`...)
	if answer.Known {
		b = append(b, beatTaken...)
	} else {
		b = append(b, resourceNotFound...)
	}
	b = append(b, `,"lightBeatEnabled":`...)
	b = strconv.AppendBool(b, answer.Light)
	return append(b, '}')
}
