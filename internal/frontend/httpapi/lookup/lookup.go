// Package lookup reads the look-ups that clients make over HTTP, and subscribes those
// that want UDP pushes, by the same rules for all API generations. Package udppush
// decides where packets may go, and each API writes its own answer. Functions are safe
// for concurrent use.
package lookup

import (
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Query is a decoded look-up. Its strings are valid only while the request is handled.
type Query struct {
	Key         registry.ServiceKey
	Clusters    string // as in the request: clients use it as a cache key
	HealthyOnly bool
	IsCheck     bool
	Env, App    string
	UDPPort     int    // 0: the client wants no pushes
	ClientIP    string // where the client receives packets; "" for the address of the request
}

// Parse reads the parameters of a look-up in 0.9 and 1.x, except for the service, whose
// parameters differ.
func Parse(p *httpd.Params, key registry.ServiceKey) (Query, error) {
	udpPort, err := p.Int("udpPort", 0)
	if err != nil {
		return Query{}, err
	}
	return Query{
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
