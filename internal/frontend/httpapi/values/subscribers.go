package values

import (
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// SubscriberAddress returns the address of a subscriber as lists of subscribers show
// it: ip:port of a UDP client, and the IP alone of a gRPC client, which has no port
// that packets could be sent to.
func SubscriberAddress(s *registry.Subscriber) string {
	if s.Protocol == registry.ProtocolGRPC {
		return s.Addr.Addr().String()
	}
	return s.Addr.String()
}
