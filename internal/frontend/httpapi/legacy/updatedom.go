package legacy

import (
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// domUpdate is a decoded updateDom.
type domUpdate struct {
	service registry.ServiceChange
	mode    mode
	// cluster is the cluster to change. change is nil if its settings stay.
	cluster string
	change  *registry.ClusterChange
}

// updateDom changes the settings in the request; others stay. As in 0.9 it enables the
// service unless the request says otherwise.
func (a *API) updateDom(x *httpd.Exchange) {
	p := x.Params()
	key, err := domOf(p, "dom")
	if err != nil {
		a.fail(x, err)
		return
	}
	view, err := a.existing(key, func(string) error { return impossible("dom not found") })
	if err != nil {
		a.fail(x, err)
		return
	}
	u, err := domUpdateOf(p, view)
	if err == nil {
		err = a.apply(x.Context(), cause(x, "updateDom"), view, &u)
	}
	if err != nil {
		a.fail(x, err)
		return
	}
	x.OK()
}

// apply executes an update. The settings of the service come first, so that new
// registrations already follow the new mode.
func (a *API) apply(ctx context.Context, by command.Cause, view *registry.View, u *domUpdate) error {
	if err := a.core.UpdateService(ctx, by, view.Key, u.service); err != nil {
		return err
	}
	if u.change != nil {
		if err := a.core.SetCluster(ctx, by, view.Key, u.cluster, *u.change); err != nil {
			return err
		}
	}
	return a.changeMode(ctx, by, view, u.mode)
}

// domUpdateOf reads an update of the service in view.
func domUpdateOf(p *httpd.Params, view *registry.View) (u domUpdate, err error) {
	info := *view.Info
	if p.Optional("protectThreshold", "") != "" {
		threshold, err := p.Float("protectThreshold", 0)
		if err != nil {
			return u, err
		}
		if info.ProtectThreshold, err = values.ProtectThreshold(threshold); err != nil {
			return u, err
		}
	}
	info.Disabled = !p.BoolStrict("serviceEnabled", true)
	legacy := legacyOf(view.Info)
	if owners := ownersOf(p); owners != nil {
		legacy.Owners = owners
	}
	legacy.Token = p.Optional("newToken", legacy.Token)
	legacy.DisableClientBeat = !p.BoolStrict("enableClientBeat", !legacy.DisableClientBeat)
	legacy.EnableHealthCheck = p.BoolStrict("enableHealthCheck", legacy.EnableHealthCheck)
	legacy.ResetWeight = p.BoolStrict("resetWeight", legacy.ResetWeight)
	legacy.UseSpecifiedURL = p.BoolStrict("useSpecifiedURL", legacy.UseSpecifiedURL)
	if err := setLegacy(&info, legacy); err != nil {
		return u, err
	}
	u.service = registry.ServiceChange{
		ProtectThreshold: ifSent(p, "protectThreshold", &info.ProtectThreshold), Disabled: &info.Disabled,
	}
	if view.Info.Legacy == nil || sentAny(p, "owners", "newToken", "enableClientBeat", "enableHealthCheck", "resetWeight", "useSpecifiedURL") {
		u.service.Legacy = info.Legacy // these are stored as one setting
	}
	u.mode = mode{beats: !legacy.DisableClientBeat, probes: legacy.EnableHealthCheck}
	return u, u.readCluster(p, view)
}

// readCluster reads the changes of one cluster.
func (u *domUpdate) readCluster(p *httpd.Params, view *registry.View) error {
	u.cluster = p.Optional("cluster", registry.DefaultCluster)
	if !sentAny(p, "sitegroup", "cktype", "defIPPort", "ipPort4Check", "defCkPort") {
		return nil
	}
	have := view.Cluster(u.cluster)
	if have == nil {
		return impossible("cluster not found")
	}
	next := *have
	next.SiteGroup = p.Optional("sitegroup", next.SiteGroup)
	next.UseInstancePort = p.BoolStrict("ipPort4Check", next.UseInstancePort)
	ports := []struct {
		param string
		port  *int32
	}{{"defIPPort", &next.DefaultPort}, {"defCkPort", &next.CheckPort}}
	for _, f := range ports {
		n, err := p.Int(f.param, int(*f.port))
		if err != nil {
			return err
		}
		*f.port = int32(n)
	}
	if err := readChecker(p, &next); err != nil {
		return err
	}
	u.change = &registry.ClusterChange{
		Checker:         ifSent(p, "cktype", &next.Checker),
		CheckPort:       ifSent(p, "defCkPort", &next.CheckPort),
		UseInstancePort: ifSent(p, "ipPort4Check", &next.UseInstancePort),
		DefaultPort:     ifSent(p, "defIPPort", &next.DefaultPort),
		SiteGroup:       ifSent(p, "sitegroup", &next.SiteGroup),
	}
	if u.mode == unchecked {
		disableCheck(&next)
		u.change.Checker = &next.Checker
	}
	return checkCluster(&next)
}

// sentAny reports whether the request has one of the parameters.
func sentAny(p *httpd.Params, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return p.Optional(name, "") != "" })
}

// ifSent returns value if the request has a parameter, and otherwise nil.
func ifSent[T any](p *httpd.Params, name string, value *T) *T {
	if !sentAny(p, name) {
		return nil
	}
	return value
}

// readChecker reads the health check of an update, if it has one.
func readChecker(p *httpd.Params, c *registry.Cluster) error {
	kind := registry.CheckType(p.Optional("cktype", ""))
	switch kind {
	case "":
		return nil
	case registry.CheckHTTP, registry.CheckTCP, registry.CheckMySQL, registry.CheckNone:
	default:
		return unsupportedCheck(string(kind))
	}
	var err error
	c.Checker, err = checkerOf(p, kind, []string{"path", "cmd", "pwd", "user"})
	return err
}
