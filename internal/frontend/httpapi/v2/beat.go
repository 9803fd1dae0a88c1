package v2

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// beat is a decoded PUT /instance/beat.
type beat struct {
	service  registry.ServiceKey
	instance registry.InstanceKey
	// full returns the instance to register if it does not exist. It is nil for a light
	// heartbeat, which has no body.
	full func() (naming.Registration, error)
}

func (a *API) readBeat(x *httpd.Exchange) (beat, error) {
	f := modern.NewParams(x)
	text := f.Text("beat", "")
	var body values.Beat
	if text != "" {
		var err error
		if body, err = values.ParseBeat(text, values.Beat{Weight: 1, Ephemeral: true}); err != nil {
			return beat{}, &modern.DecodeError{Cause: err}
		}
		if err := checkBody(&body); err != nil {
			return beat{}, err
		}
	}
	key := modern.ParseGroupedService(f)
	id := registry.InstanceKey{
		IP: f.Text("ip", ""), Cluster: f.Text("clusterName", registry.DefaultCluster),
		Port: int32(f.Int("port", 0)),
	}
	if err := f.Err(); err != nil {
		return beat{}, err
	}
	if text == "" {
		return beat{service: key, instance: a.Core.Locate(key, id)}, nil
	}
	id.IP = body.IP
	id.Port = body.Port
	if body.Cluster != "" {
		id.Cluster = body.Cluster
	}
	full := func() (naming.Registration, error) {
		r, err := body.Registration(key, id)
		r.Agent = x.UserAgent()
		return r.Modern(), err
	}
	return beat{key, a.Core.Locate(key, id), full}, nil
}

// checkBody checks the names in the body of a heartbeat.
func checkBody(b *values.Beat) error {
	if err := registry.CheckClusterV2(b.Cluster); err != nil {
		return err
	}
	if err := registry.CheckIPV2(b.IP); err != nil {
		return err
	}
	return registry.CheckPortV2(strconv.Itoa(int(b.Port)))
}
