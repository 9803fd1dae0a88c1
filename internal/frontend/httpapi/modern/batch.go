package modern

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// SetMetadata sets metadata entries of several instances. They override what the clients
// registered.
func (a *API) SetMetadata(x *httpd.Exchange) { a.batch(x, naming.MergeMetadata) }

// RemoveMetadata removes entries that [API.SetMetadata] set, whatever their values. Entries
// that the clients registered stay.
func (a *API) RemoveMetadata(x *httpd.Exchange) { a.batch(x, naming.RestoreMetadata) }

// batch changes the metadata of the instances in the parameter instances, or of all
// instances of the service, and answers with those that exist. The parameter
// consistencyType has no effect (live 2.5.1).
func (a *API) batch(x *httpd.Exchange, op naming.MetadataOp) {
	match, err := ListedInstances(x.Params())
	if err != nil {
		a.Fail(x, err)
		return
	}
	f := NewForm(x)
	key := ParseService(f)
	text := f.Need("metadata")
	if err := f.Err(); err != nil {
		a.Fail(x, err)
		return
	}
	metadata, err := registry.ParseMetadata(text)
	if err != nil {
		a.Fail(x, err)
		return
	}
	touched, err := a.Core.UpdateMetadata(x.Context(), a.Cause(x, "update metadata"), key, op, metadata, match)
	if err != nil && !command.HasCode(err, command.ServiceNotFound) {
		a.Fail(x, err)
		return
	}
	a.Value(x, map[string][]string{"updated": javajson.List(touched, updatedName)})
}

// updatedName returns an instance in the format that Nacos uses in this answer.
func updatedName(i *registry.Instance) string {
	kind := "persist"
	if i.Ephemeral {
		kind = "ephemeral"
	}
	return i.IP + ":" + strconv.Itoa(int(i.Port)) + ":unknown:" + i.Cluster + ":" + kind
}

// ListedInstances returns a function that selects the instances in the parameter
// instances, whatever their kind. Without the parameter, or with an empty list, it selects all.
func ListedInstances(p *httpd.Params) (func(*registry.Instance) bool, error) {
	text, _ := p.Get("instances")
	if text == "" {
		return everyInstance, nil
	}
	list, err := values.ParseInstances(text)
	if err != nil {
		return nil, &DecodeError{Cause: err}
	}
	if len(list) == 0 {
		return everyInstance, nil
	}
	wanted := make(map[registry.InstanceKey]bool, len(list))
	for _, one := range list {
		if err := checkListed(one.InstanceKey); err != nil {
			return nil, err
		}
		wanted[one.InstanceKey] = true
	}
	return func(i *registry.Instance) bool { return wanted[i.Key().Identity()] }, nil
}

func everyInstance(*registry.Instance) bool { return true }

func checkListed(key registry.InstanceKey) error {
	if err := registry.CheckClusterV2(key.Cluster); err != nil {
		return err
	}
	if err := registry.CheckIPV2(key.IP); err != nil {
		return err
	}
	return registry.CheckPortV2(strconv.Itoa(int(key.Port)))
}
