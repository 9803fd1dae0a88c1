package legacy

import (
	"context"
	"math"
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// regService registers an instance. If the service does not exist, it is created with
// the settings in the request.
func (a *API) regService(x *httpd.Exchange) {
	p := x.Params()
	key, i, err := registration(p)
	if err != nil {
		a.fail(x, err)
		return
	}
	by := cause(x, "regService")
	if a.core.ServiceToRegisterIn(x.Context(), key) == nil && declaresDom(p) {
		err = a.createDom(x.Context(), by, key, p)
	}
	if err == nil {
		err = a.registerAt(x.Context(), by, key, i)
	}
	switch {
	case command.HasCode(err, command.InvalidServiceName): // 0.9 reports that the service does not exist
		a.fail(x, illegal("dom not found: %s", shown(key)))
	case command.HasCode(err, command.InvalidWeight):
		a.fail(x, illegal("malfomed ip config: %s", describe(&i)))
	case err != nil:
		a.fail(x, err)
	default:
		x.OK()
	}
}

// registration reads the instance of regService.
func registration(p *httpd.Params) (key registry.ServiceKey, i registry.Instance, err error) {
	if key, err = domOf(p, "serviceName"); err != nil {
		return key, i, err
	}
	if i.IP, i.Port, err = addressOf(p); err != nil {
		return key, i, err
	}
	i.Cluster = clusterOf(p)
	i.Enabled = p.BoolLenient("enable", true)
	i.Healthy = p.BoolLenient("healthy", true)
	if i.Weight, err = p.Float("weight", 1); err != nil {
		return key, i, err
	}
	if i.App, err = appOf(p, "DEFAULT"); err != nil {
		return key, i, err
	}
	i.Metadata, err = registry.ParseMetadata(p.Optional("metadata", ""))
	return key, i, err
}

// addressOf reads the address of an instance, which is required.
func addressOf(p *httpd.Params) (ip string, port int32, err error) {
	if ip, err = p.Required("ip"); err != nil {
		return "", 0, err
	}
	n, err := p.RequiredInt("port")
	return ip, int32(n), err
}

// clusterOf returns the parameter cluster, or clusterName if it is blank, or the
// default cluster.
func clusterOf(p *httpd.Params) string {
	return p.Optional("cluster", p.Optional("clusterName", registry.DefaultCluster))
}

func appOf(p *httpd.Params, def string) (string, error) {
	name := p.Optional("app", def)
	return name, values.CheckApp(name)
}

// registerAt registers an instance as the mode of its service requires. Because 0.9
// identifies an instance by address and port, a registration of the same address in
// another cluster is removed.
func (a *API) registerAt(ctx context.Context, by command.Cause, key registry.ServiceKey, i registry.Instance) error {
	view := a.core.Service(key)
	mode := modeOf(view)
	i.Ephemeral = mode.beats
	if mode == unchecked && view.Cluster(i.Cluster) == nil {
		if err := a.changeCheck(ctx, by, key, *registry.NewCluster(i.Cluster), disableCheck); err != nil {
			return err
		}
	}
	if err := a.core.Register(ctx, by, naming.Registration{Service: key, Instance: i, CheckService: checkName}); err != nil {
		return err
	}
	for _, other := range instancesAt(a.core.Service(key), i.IP, i.Port) {
		if other.Cluster == i.Cluster {
			continue
		}
		if err := a.core.DeregisterAnyKind(ctx, by, key, other.Key()); err != nil {
			return err
		}
	}
	return nil
}

// deRegService deregisters an instance, whatever its cluster. It succeeds if the
// instance does not exist.
func (a *API) deRegService(x *httpd.Exchange) {
	p := x.Params()
	ip, port, err := addressOf(p)
	if err != nil {
		a.fail(x, err)
		return
	}
	key, err := domOf(p, "serviceName")
	if err != nil {
		a.fail(x, err)
		return
	}
	address := registry.InstanceKey{IP: ip, Port: max(port, 0), Cluster: clusterOf(p)}
	if err := a.core.DeregisterAddressesOfAnyKind(x.Context(), cause(x, "deRegService"), key, address); err != nil {
		a.fail(x, err)
		return
	}
	x.OK()
}

// describe formats an instance as 0.9 does in its errors:
// ip:port:unknown_weight_healthy_marked_cluster. The port is omitted if it is 0.
func describe(i *registry.Instance) string {
	address := i.IP
	if i.Port > 0 {
		address += ":" + portText(i.Port)
	}
	weight := "NaN"
	if !math.IsNaN(i.Weight) {
		weight = string(javajson.AppendDouble(nil, i.Weight))
	}
	return address + ":unknown_" + weight + "_" + strconv.FormatBool(i.Healthy) + "_" +
		strconv.FormatBool(i.Marked) + "_" + i.Cluster
}
