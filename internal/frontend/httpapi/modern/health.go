package modern

import (
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// SetHealth sets the health of a persistent instance that is not probed.
func (a *API) SetHealth(x *httpd.Exchange) {
	f := NewForm(x)
	healthy := f.NeedBool("healthy")
	key := ParseService(f)
	instance := registry.InstanceKey{
		IP: f.Need("ip"), Port: int32(f.NeedInt("port")), Cluster: f.Text("clusterName", registry.DefaultCluster),
	}
	err := f.Err()
	if err == nil {
		err = a.Core.SetPersistentHealth(x.Context(), a.Cause(x, "set health"), key, instance, healthy)
	}
	a.Done(x, err)
}

// Live answers that the process is running.
func (a *API) Live(x *httpd.Exchange) { a.Done(x, nil) }

// ReadyWith returns a handler that says whether the server is ready for traffic. status
// is the HTTP status when it is not.
func (a *API) ReadyWith(status int) httpd.Handler {
	return func(x *httpd.Exchange) {
		if err := a.Ready(); err != nil {
			a.FailText(x, status, err.Error())
			return
		}
		a.Done(x, nil)
	}
}
