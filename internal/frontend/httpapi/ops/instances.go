package ops

import (
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// addresses answers GET /rollcall/v1/addresses. Parameters: search, namespace (* for all), offset,
// limit.
func (a *API) addresses(x *httpd.Exchange) (any, error) {
	p := x.Params()
	offset, limit, err := window(p)
	if err != nil {
		return nil, err
	}
	return a.cfg.Inspector.For(x.Caller().Rights).Addresses(listedNamespace(p), p.Optional("search", ""), offset, limit), nil
}

// instanceCounts answers GET /rollcall/v1/instances/counts. Parameters: service, group, namespace,
// key.
func (a *API) instanceCounts(x *httpd.Exchange) (any, error) {
	key, err := requiredService(x.Params())
	if err != nil {
		return nil, err
	}
	out, ok := a.cfg.Inspector.CountInstances(key, x.Params().Optional("key", ""))
	if !ok {
		return nil, a.noService(x, key)
	}
	return out, nil
}
