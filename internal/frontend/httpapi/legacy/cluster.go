package legacy

import (
	"cmp"
	"math"
	"slices"

	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// newCluster reads the cluster that the parameters of regDom or addCluster4Dom
// describe. required lists the parameters that are mandatory for the chosen type of
// health check.
func newCluster(p *httpd.Params, required ...string) (registry.Cluster, error) {
	c := *registry.NewCluster(p.Optional("clusterName", registry.DefaultCluster))
	c.UseInstancePort = p.BoolStrict("ipPort4Check", true)
	c.SiteGroup = p.Optional("siteGroup", "")
	c.CheckPort = int32(intOf(p, "defCkport", defaultIPPort))
	c.DefaultPort = int32(intOf(p, "defIPPort", samePort))
	var err error
	if c.Metadata, err = metadataOf(p, "clusterMetadata"); err != nil {
		return c, err
	}
	kind := registry.CheckType(p.Optional("cktype", string(registry.CheckTCP)))
	if c.Checker, err = checkerOf(p, kind, required); err != nil {
		return c, err
	}
	return c, checkCluster(&c)
}

// intOf reads a number. As in 0.9, a value that is not a number counts as 0.
func intOf(p *httpd.Params, name string, def int) int {
	if p.Optional(name, "") == "" {
		return def
	}
	return p.IntOrZero(name)
}

// samePort as the default port of instances means the port for health checks.
const samePort = -1

// checkCluster refuses invalid settings before the core does, and resolves samePort.
func checkCluster(c *registry.Cluster) error {
	if err := registry.CheckCluster(c.Name); err != nil {
		return err
	}
	if c.CheckPort < 1 || c.CheckPort > math.MaxUint16 {
		return illegal("Param 'defCkport' is illegal, it must be within 1 and 65535.")
	}
	if c.DefaultPort == samePort {
		c.DefaultPort = c.CheckPort
	}
	if c.DefaultPort < 0 || c.DefaultPort > math.MaxUint16 {
		return illegal("Param 'defIPPort' is illegal, it must be within 0 and 65535.")
	}
	if len(c.SiteGroup) > maxSiteGroup {
		return illegal("Param 'siteGroup' is illegal, it has %d bytes and may have %d.", len(c.SiteGroup), maxSiteGroup)
	}
	return registry.CheckProbe(c)
}

// maxSiteGroup limits the name of a group of sites, in bytes.
const maxSiteGroup = 256

// defaultCode is the status that an HTTP health check expects by default.
const defaultCode = 200

// checkerOf reads a health check. As in 0.9, an unknown type means TCP.
func checkerOf(p *httpd.Params, kind registry.CheckType, required []string) (registry.HealthCheck, error) {
	c := registry.HealthCheck{Type: kind}
	var err error
	text := func(name string) string {
		if !slices.Contains(required, name) {
			return p.Optional(name, "")
		}
		value, fault := p.Required(name)
		if err == nil {
			err = fault
		}
		return value
	}
	switch kind {
	case registry.CheckHTTP:
		c.Path, c.Headers = text("path"), text("headers")
		if err == nil {
			c.ExpectedCode, err = p.Int("expectedResponseCode", defaultCode)
		}
	case registry.CheckMySQL:
		c.Command, c.Password, c.User = text("cmd"), text("pwd"), text("user")
	case registry.CheckTCP, registry.CheckNone:
	default:
		c.Type = registry.CheckTCP
	}
	return c, err
}

// clusterJSON decodes a cluster from JSON.
type clusterJSON registry.Cluster

// readCluster decodes the cluster v. param is the name of the parameter that contains
// it, for errors.
func readCluster(param string, v gjson.Result) (registry.Cluster, error) {
	c := clusterJSON{
		Checker:     registry.HealthCheck{Type: registry.CheckTCP},
		DefaultPort: samePort, CheckPort: defaultIPPort, UseInstancePort: true,
	}
	if !v.IsObject() || !javajson.ReadFields(v, c.set) {
		return registry.Cluster{}, malformed(param, "it does not describe clusters in JSON")
	}
	out := registry.Cluster(c)
	h := out.Checker
	switch h.Type { // ignore the fields of other types
	case registry.CheckHTTP:
		out.Checker = registry.HealthCheck{Type: h.Type, Path: h.Path, Headers: h.Headers, ExpectedCode: cmp.Or(h.ExpectedCode, defaultCode)}
	case registry.CheckMySQL:
		out.Checker = registry.HealthCheck{Type: h.Type, User: h.User, Password: h.Password, Command: h.Command}
	case registry.CheckTCP, registry.CheckNone:
		out.Checker = registry.HealthCheck{Type: h.Type}
	default:
		return out, unsupportedCheck(string(h.Type))
	}
	return out, checkCluster(&out)
}

func (c *clusterJSON) set(name string, v gjson.Result) bool {
	switch name {
	case "name":
		return javajson.ReadText(v, &c.Name)
	case "healthChecker":
		return javajson.IsBlank(v) || v.IsObject() && javajson.ReadFields(v, c.setChecker)
	case "defIPPort":
		return javajson.ReadInt(v, &c.DefaultPort)
	case "defCkport":
		return javajson.ReadInt(v, &c.CheckPort)
	case "useIPPort4Check":
		return javajson.ReadFlag(v, &c.UseInstancePort)
	case "sitegroup":
		return javajson.ReadText(v, &c.SiteGroup)
	case "metadata":
		return readMetadata(v, &c.Metadata)
	default:
		return true
	}
}

func (c *clusterJSON) setChecker(name string, v gjson.Result) bool {
	h := &c.Checker
	switch name {
	case "type":
		return javajson.ReadText(v, (*string)(&h.Type))
	case "path":
		return javajson.ReadText(v, &h.Path)
	case "headers":
		return javajson.ReadText(v, &h.Headers)
	case "user":
		return javajson.ReadText(v, &h.User)
	case "pwd":
		return javajson.ReadText(v, &h.Password)
	case "cmd":
		return javajson.ReadText(v, &h.Command)
	case "expectedResponseCode":
		code := int32(h.ExpectedCode)
		ok := javajson.ReadInt(v, &code)
		h.ExpectedCode = int(code)
		return ok
	default:
		return true
	}
}

func unsupportedCheck(kind string) error { return illegal("unsupported health check type: %s", kind) }

// maxClusters limits the clusters in one request.
const maxClusters = 100

// parseClusters decodes the clusters of a new service. If a name is repeated, the last
// one counts.
func parseClusters(text string) (list []registry.Cluster, err error) {
	array := javajson.Parse(text)
	if !array.IsArray() {
		return nil, malformed("clusters", "it does not describe clusters in JSON")
	}
	array.ForEach(func(_, item gjson.Result) bool {
		var c registry.Cluster
		if len(list) == maxClusters {
			err = illegal("Param 'clusters' is illegal, it has more than %d clusters.", maxClusters)
		} else if c, err = readCluster("clusters", item); err == nil {
			list = append(list, c)
		}
		return err == nil
	})
	return list, err
}

// addCluster4Dom sets the settings of a cluster, and creates the cluster if necessary.
func (a *API) addCluster4Dom(x *httpd.Exchange) {
	p := x.Params()
	key, err := domOf(p, "serviceName")
	if err != nil {
		a.fail(x, err)
		return
	}
	view, err := a.existing(key, func(name string) error { return illegal("dom not found: %s", name) })
	if err != nil {
		a.fail(x, err)
		return
	}
	cluster, err := addedCluster(p)
	if err != nil {
		a.fail(x, err)
		return
	}
	if modeOf(view) == unchecked {
		disableCheck(&cluster)
	}
	if err := a.core.SetCluster(x.Context(), cause(x, "addCluster4Dom"), key, cluster.Name, cluster.AsChange()); err != nil {
		a.fail(x, err)
		return
	}
	x.OK()
}

// addedCluster reads a cluster from JSON or from parameters. It refuses invalid JSON,
// for which 0.9 would reset the default cluster.
func addedCluster(p *httpd.Params) (registry.Cluster, error) {
	text := p.Optional("clusterJson", "")
	if text == "" {
		return newCluster(p, "cmd", "pwd", "user")
	}
	v := javajson.Parse(text)
	if !v.IsObject() {
		return registry.Cluster{}, illegal("Param 'clusterJson' is illegal, it is not a JSON object.")
	}
	return readCluster("clusterJson", v)
}
