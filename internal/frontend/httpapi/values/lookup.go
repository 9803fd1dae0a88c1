package values

import (
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Lookup is a decoded look-up.
type Lookup struct {
	Key         registry.ServiceKey
	Clusters    string // as in the request: clients use it as a cache key
	HealthyOnly bool
	IsCheck     bool
	Env, App    string
	UDPPort     int    // 0: the client wants no pushes
	ClientIP    string // where the client receives packets; "" for the address of the request
}

// ParseLookup reads the parameters of a look-up in 0.9 and 1.x, except for the service, whose
// parameters differ.
func ParseLookup(p *httpd.Params, key registry.ServiceKey) (Lookup, error) {
	udpPort, err := p.Int("udpPort", 0)
	if err != nil {
		return Lookup{}, err
	}
	return Lookup{
		Key:         key,
		Clusters:    p.Optional("clusters", ""),
		HealthyOnly: p.BoolStrict("healthyOnly", false),
		IsCheck:     p.BoolStrict("isCheck", false),
		Env:         p.Optional("env", ""),
		App:         p.Optional("app", ""),
		UDPPort:     udpPort,
		ClientIP:    p.Optional("clientIP", ""),
	}, nil
}
