package legacy

import (
	"context"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// domSettings are the settings of a new service.
type domSettings struct {
	info     registry.ServiceInfo
	clusters []registry.Cluster
}

// declaresDom reports whether a registration also contains settings for its service.
func declaresDom(p *httpd.Params) bool {
	for _, name := range []string{
		"owners", "token", "protectThreshold", "serviceMetadata", "enableHealthCheck", "enableClientBeat",
		"serviceEnabled", "resetWeight", "isUseSpecifiedURL", "clusters", "cktype", "ipPort4Check",
		"defIPPort", "defCkport", "clusterMetadata",
	} {
		if p.Optional(name, "") != "" {
			return true
		}
	}
	return false
}

// regDom creates a service. It stays when it has no instances.
func (a *API) regDom(x *httpd.Exchange) {
	p := x.Params()
	key, err := domOf(p, "serviceName")
	if err == nil && a.core.Service(key) != nil {
		err = alreadyThere(key)
	}
	if err == nil {
		err = a.createDom(x.Context(), cause(x, "regDom"), key, p)
	}
	if err != nil {
		a.fail(x, err)
		return
	}
	x.OK()
}

func alreadyThere(key registry.ServiceKey) error {
	return illegal("specified dom already exists, dom : %s", shown(key))
}

// createDom creates a service with the settings in the parameters. An invalid parameter
// refuses the whole call.
func (a *API) createDom(ctx context.Context, by command.Cause, key registry.ServiceKey, p *httpd.Params) error {
	if err := checkName(key); err != nil {
		return err
	}
	s, err := domSettingsOf(p)
	if err != nil {
		return err
	}
	err = a.core.CreateService(ctx, by, key, s.info, checkName)
	if command.HasCode(err, command.ServiceExists) {
		return alreadyThere(key)
	}
	if err != nil {
		return err
	}
	for _, cluster := range s.clusters {
		if err := a.core.SetCluster(ctx, by, key, cluster.Name, cluster.AsChange()); err != nil {
			return err
		}
	}
	return nil
}

// domSettingsOf reads the settings of a new service.
func domSettingsOf(p *httpd.Params) (s domSettings, err error) {
	threshold, _ := httpd.ParseJavaDouble(p.Optional("protectThreshold", "")) // a value that is not a number counts as 0
	if s.info.ProtectThreshold, err = values.ProtectThreshold(threshold); err != nil {
		return s, err
	}
	s.info.Disabled = !p.BoolStrict("serviceEnabled", true)
	legacy := registry.LegacyInfo{
		Owners: ownersOf(p), Token: p.Optional("token", ""),
		EnableHealthCheck: p.BoolStrict("enableHealthCheck", false),
		DisableClientBeat: !p.BoolStrict("enableClientBeat", true),
		ResetWeight:       p.BoolStrict("resetWeight", false),
		UseSpecifiedURL:   p.BoolStrict("isUseSpecifiedURL", false),
	}
	if err := setLegacy(&s.info, legacy); err != nil {
		return s, err
	}
	if s.info.Metadata, err = metadataOf(p, "serviceMetadata"); err != nil {
		return s, err
	}
	if p.Optional("envAndSites", "") != "" && p.Optional("disabledSites", "") != "" {
		return s, illegal("envAndSite and disabledSites are not allowed both not empty.")
	}
	if s.clusters, err = newClusters(p); err != nil {
		return s, err
	}
	if legacy.DisableClientBeat && !legacy.EnableHealthCheck {
		for n := range s.clusters {
			disableCheck(&s.clusters[n])
		}
	}
	return s, nil
}

// newClusters reads the clusters of a new service: a JSON array, or one cluster
// described by parameters.
func newClusters(p *httpd.Params) ([]registry.Cluster, error) {
	if text := p.Optional("clusters", ""); text != "" {
		return parseClusters(text)
	}
	c, err := newCluster(p)
	return []registry.Cluster{c}, err
}

// ownersOf returns the owners of a service, nil if the request has none.
func ownersOf(p *httpd.Params) []string {
	text := strings.TrimRight(p.Optional("owners", ""), ",")
	if text == "" {
		return nil
	}
	return strings.Split(text, ",")
}

// Limits of the texts that this API stores with a service, in bytes.
const (
	maxOwners = 4096
	maxToken  = 512
)

// setLegacy stores the settings that only this API has.
func setLegacy(info *registry.ServiceInfo, legacy registry.LegacyInfo) error {
	if n := len(strings.Join(legacy.Owners, ",")); n > maxOwners {
		return illegal("Param 'owners' is illegal, it has %d bytes and may have %d.", n, maxOwners)
	}
	if n := len(legacy.Token); n > maxToken {
		return illegal("Param 'token' is illegal, it has %d bytes and may have %d.", n, maxToken)
	}
	info.Legacy = &legacy
	return nil
}

// remvDom removes a service that has no instances.
func (a *API) remvDom(x *httpd.Exchange) {
	key, err := domOf(x.Params(), "dom")
	if err != nil {
		a.fail(x, err)
		return
	}
	err = a.core.DeleteService(x.Context(), cause(x, "remvDom"), key)
	if command.HasCode(err, command.ServiceNotFound) {
		err = impossible("specified domain doesn't exists.")
	}
	if err != nil {
		a.fail(x, err)
		return
	}
	x.OK()
}
