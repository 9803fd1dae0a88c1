package ops

import (
	"cmp"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/deleted"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// deletedTarget returns the configuration, service or namespace about which GET /deleted asks.
func deletedTarget(x *httpd.Exchange) auth.Resource {
	p := x.Params()
	if dataID := p.Optional("dataId", ""); dataID != "" {
		key := catalog.Key{Namespace: p.Optional("namespace", ""), Group: p.Optional("group", registry.DefaultGroup), DataID: dataID}.Canonical()
		return auth.Resource{Kind: auth.KindConfig, Namespace: key.Namespace, Group: key.Group, Name: key.DataID}
	}
	target := serviceTarget(x)
	if target.Name == "" {
		target.Group = ""
	}
	return target
}

// deleted answers GET /deleted. An import acts on the answer, so the member must be current.
func (a *API) deleted(x *httpd.Exchange) (any, error) {
	if err := a.cfg.Configs.CheckCurrent(x.Context()); err != nil {
		return nil, err
	}
	var answer opsv1.Deleted
	target := deletedTarget(x)
	if target.Kind == auth.KindConfig {
		answer.Deleted, answer.Others = a.cfg.Configs.WasDeleted(catalog.Key{Namespace: target.Namespace, Group: target.Group, DataID: target.Name})
		return answer, nil
	}
	p := x.Params()
	fingerprint := deleted.Namespace(target.Namespace)
	switch {
	case p.Optional("instance", "") != "":
		key, instances, err := readTargets(p)
		if err != nil {
			return nil, err
		}
		if len(instances) > 1 {
			return nil, command.Refuse(command.InvalidArgument, "instance", "", "instance: name one instance in each request")
		}
		instances[0].Cluster = cmp.Or(instances[0].Cluster, registry.DefaultCluster)
		fingerprint = deleted.Instance(key, instances[0])
	case target.Name != "":
		fingerprint = deleted.Service(service(p))
	}
	list := a.cfg.Deleted.List()
	return opsv1.Deleted{Deleted: list.Has(fingerprint), Others: len(list) > 0}, nil
}
