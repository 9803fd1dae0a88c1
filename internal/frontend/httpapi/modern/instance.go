package modern

import (
	"math"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// InstanceForm reads an instance from a request. Missing parameters get the defaults of
// 2.x; ephemeral is the default of the parameter of that name.
func InstanceForm(x *httpd.Exchange, ephemeral bool) (naming.Registration, error) {
	f := NewForm(x)
	i := registry.Instance{
		Cluster:   f.Text("clusterName", registry.DefaultCluster),
		Healthy:   f.Bool("healthy", true),
		Weight:    f.Float("weight", 1),
		Enabled:   f.Bool("enabled", true),
		Ephemeral: f.Bool("ephemeral", ephemeral),
		HideID:    true,
	}
	if math.IsNaN(i.Weight) { // recorded: v2-register-weight-nan; JSON cannot represent NaN
		i.Weight = 1
	}
	key := ParseService(f)
	i.IP = f.Need("ip")
	i.Port = int32(f.NeedInt("port"))
	if err := f.Err(); err != nil {
		return naming.Registration{}, err
	}
	var err error
	i.Metadata, err = registry.ParseMetadata(f.Text("metadata", ""))
	return naming.Registration{Service: key, Instance: i, Agent: x.UserAgent()}.Modern(), err
}

// instanceForm is [InstanceForm] with the server's default kind of instance.
func (a *API) instanceForm(x *httpd.Exchange) (naming.Registration, error) {
	return InstanceForm(x, a.Core.Switches().DefaultInstanceEphemeral)
}

// Register registers an instance, or replaces its earlier registration.
func (a *API) Register(x *httpd.Exchange) {
	r, err := a.instanceForm(x)
	if err == nil {
		err = a.Core.Register(x.Context(), a.Cause(x, "register"), r)
	}
	a.Done(x, err)
}

// Deregister removes an instance from whatever cluster it is in. It succeeds if there is
// no such instance.
func (a *API) Deregister(x *httpd.Exchange) { a.deregister(x, func(float64) error { return nil }) }

// DeregisterStrict is [API.Deregister] for 2.x, which also refuses an invalid weight.
func (a *API) DeregisterStrict(x *httpd.Exchange) { a.deregister(x, registry.CheckWeight) }

func (a *API) deregister(x *httpd.Exchange, check func(weight float64) error) {
	r, err := a.instanceForm(x)
	if err == nil {
		err = check(r.Instance.Weight)
	}
	if err == nil {
		i := &r.Instance
		err = a.Core.DeregisterAddress(x.Context(), a.Cause(x, "deregister"), r.Service, i.Key(), i.Ephemeral)
	}
	a.Done(x, err)
}

// SentFields returns the fields of i that a request sent. A blank one counts as not
// sent.
func SentFields(x *httpd.Exchange, i *registry.Instance) naming.Change {
	sent := func(name string) bool { return x.Params().Optional(name, "") != "" }
	var c naming.Change
	if sent("weight") {
		c.Weight = &i.Weight
	}
	if sent("enabled") {
		c.Enabled = &i.Enabled
	}
	if sent("metadata") {
		c.Metadata = i.Metadata
		c.MetadataOp = naming.OverlayMetadata
	}
	return c
}

// Update changes an instance. The change overrides what its client registers.
func (a *API) Update(x *httpd.Exchange) {
	r, err := a.instanceForm(x)
	a.update(x, r, err)
}

// UpdatePersistent is [API.Update] for the console, where instances are persistent by
// default.
func (a *API) UpdatePersistent(x *httpd.Exchange) {
	r, err := InstanceForm(x, false)
	a.update(x, r, err)
}

func (a *API) update(x *httpd.Exchange, r naming.Registration, err error) {
	if err == nil {
		err = a.Core.Overlay(x.Context(), a.Cause(x, "update"), r, SentFields(x, &r.Instance))
	}
	if command.HasCode(err, command.ServiceNotFound) {
		err = NoServiceForUpdate(&r)
	}
	a.Done(x, err)
}

// NoServiceForUpdate returns the refusal of an update whose service does not exist.
func NoServiceForUpdate(r *naming.Registration) error {
	text := "service not found, namespace: " + r.Service.Namespace + ", service: " + JavaService(r.Service, r.Instance.Ephemeral)
	return &Fault{Status: 400, Code: InstanceError, Data: text}
}

// FindInstance returns an instance and its service, or the error with which 2.x and later say
// that it does not exist.
func FindInstance(core *naming.Core, key registry.ServiceKey, instance registry.InstanceKey) (*registry.View, *registry.Instance, error) {
	view := core.Service(key)
	if view == nil || len(view.Instances) == 0 {
		return nil, nil, &Fault{
			Status: 404, Code: ResourceNotFound,
			Data: "no ips found for cluster " + instance.Cluster + " in service " + key.Grouped(),
		}
	}
	if i := view.Find(instance); i != nil {
		return view, i, nil
	}
	return nil, nil, &Fault{Status: 404, Code: ResourceNotFound, Data: "no matched ip found!"}
}

// Patch changes single fields of an existing instance.
func (a *API) Patch(x *httpd.Exchange, key registry.ServiceKey, instance registry.InstanceKey, change naming.Change) error {
	if _, _, err := FindInstance(a.Core, key, instance); err != nil {
		return err
	}
	return a.Core.Patch(x.Context(), a.Cause(x, "patch"), naming.Patch{Service: key, Instance: instance, Change: change})
}
