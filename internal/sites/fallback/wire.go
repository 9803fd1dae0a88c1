package fallback

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// Path is the route that answers a [Request].
	Path = "/rollcall/v1/sites/instances"
	// MaxServices limits the services that one server watches at other sites.
	MaxServices = 10_000
	// MaxRequestSize limits an encoded [Request], in bytes. It is enough for the longest names.
	MaxRequestSize = 16 << 20
	// heartbeatInterval is the longest time between two batches of a stream.
	heartbeatInterval = 5 * time.Second
)

// Request asks another site for a stream of the instances of some services.
type Request struct {
	Site     string    `json:"site"`
	Services []service `json:"services"`
}

// service is the state of a service at another site.
type service struct {
	Key registry.ServiceKey `json:"key"`
	// Digest identifies Instances. It is empty if there are none.
	Digest string `json:"digest,omitempty"`
	// Instances are the available entries, so an address may occur several times. A request leaves them out.
	Instances []registry.Instance `json:"instances,omitempty"`
}

// line is one line of a stream. A batch is any number of lines with a changed service, and then one
// with the name of the site. That line renews the lease of all copies from the site.
type line struct {
	Service *service `json:"service,omitempty"`
	Site    string   `json:"site,omitempty"`
}

func digestOf(instances []registry.Instance) string {
	if len(instances) == 0 {
		return ""
	}
	h := sha256.New()
	_ = json.NewEncoder(h).Encode(instances) // instances always encode
	return hex.EncodeToString(h.Sum(nil)[:8])
}

// localState reports whether an instance has a local owner, and whether that makes it available.
func localState(s *registry.InstanceStatus) (local, available bool) {
	for _, owner := range s.Owners {
		if !naming.IsCopier(owner.Owner) {
			local = true
			available = available || owner.Healthy && s.Instance.IsAvailable()
		}
	}
	return local, available
}

// signal wakes the receiver of a channel with room for one value.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
