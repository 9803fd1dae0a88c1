package ops

import (
	"net"
	"strconv"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// endOverride answers DELETE /rollcall/v1/override. Parameters: service, group, namespace, ip,
// port and cluster. The instance has the values again that its client registered.
func (a *API) endOverride(x *httpd.Exchange) (any, error) {
	p := x.Params()
	key := service(p)
	target := registry.InstanceKey{IP: p.Optional("ip", ""), Cluster: p.Optional("cluster", registry.DefaultCluster)}
	if key.Name == "" || target.IP == "" {
		return nil, invalid("service, ip: the service or the address of the instance is missing")
	}
	var err error
	if target.Port, err = port(p); err != nil {
		return nil, err
	}
	cause := cause(x, "end override")
	ended, err := a.cfg.Naming.EndOverride(x.Context(), cause, key, target)
	switch {
	case err != nil:
		return nil, opswire.During("end the override", err)
	case !ended:
		address := net.JoinHostPort(target.IP, strconv.Itoa(int(target.Port)))
		return nil, opswire.Refusef(404, "there is no override for %s in cluster %s of %s, namespace %s", address, target.Cluster, key.Grouped(), key.Namespace)
	default:
		return opsv1.OverrideEnded{
			Service: opsv1.Service{Namespace: key.Namespace, Group: key.Group, Service: key.Name},
			IP:      target.IP, Port: target.Port, Cluster: target.Cluster,
		}, nil
	}
}
