package traffic

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// A silent subscriber may have the new list anyway, so it only causes a warning. A `rollcall render` that refuses a list
// says which instances its program still calls. If one of them is drained, the drain has certainly not worked.

// maxRefusals limits the refusals that one member reports.
const maxRefusals = 100

// ProxyRefusal is a `rollcall render` whose program still calls a drained instance.
type ProxyRefusal struct {
	Address  string               `json:"address"`
	File     string               `json:"file"`
	Service  registry.ServiceKey  `json:"service"`
	Instance registry.InstanceKey `json:"instance"`
}

// addRefusal adds the refusal of a proxy for each drained instance that it keeps in use.
func (c *Callers) addRefusal(service *drainedService, file string, r *registry.Refusal) {
	for _, key := range service.Instances {
		isKey := func(addr string) bool {
			host, hasPort := strings.CutSuffix(addr, ":"+strconv.Itoa(int(key.Port)))
			return hasPort && registry.CanonicalIP(host) == registry.CanonicalIP(key.IP)
		}
		if len(c.Refusals) < maxRefusals && (r.StaleAddrs == nil || slices.ContainsFunc(r.StaleAddrs, isKey)) {
			c.Refusals = append(c.Refusals, ProxyRefusal{Address: r.Address, File: file, Service: service.Key, Instance: key})
		}
	}
}

// FindRefusals asks all members for the proxies that still call drained instances.
func (c *Controller) FindRefusals(ctx context.Context, drained []Target) []ProxyRefusal {
	var services []drainedService
	index := map[registry.ServiceKey]int{}
	for _, t := range drained {
		if _, known := index[t.Service]; !known {
			index[t.Service] = len(services)
			services = append(services, drainedService{Key: t.Service})
		}
		service := &services[index[t.Service]]
		service.Instances = append(service.Instances, t.Instance.Key())
	}
	if len(services) == 0 {
		return nil
	}
	return c.countCallers(ctx, services).Refusals
}

// ProxyObjections returns the objections to taking a drain for complete.
func ProxyObjections(refusals []ProxyRefusal) (found []confirm.Objection) {
	for i := range refusals {
		r := &refusals[i]
		found = append(found, confirm.Objection{Kind: confirm.StaleProxy, Subject: r.Address + ":" + r.File, Why: phrase.New("proxy-refused",
			"`rollcall render` has refused the new list for %{file}.100q at %{address}.100s, so that proxy still calls port %{port}d of %{ip}.100s. Its log says why",
			"{address} 上的 rollcall render 拒绝了 {file} 的新列表，该代理仍会调用 {ip} 的 {port} 端口，原因见其日志。",
			r.File, r.Address, r.Instance.Port, r.Instance.IP)})
	}
	return found
}
