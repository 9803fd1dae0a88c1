package udppush

import (
	"errors"
	"fmt"
	"net/netip"
)

// Config is the settings of a [Sender].
type Config struct {
	Port  int            `config:"udp-port" scope:"member" help:"UDP port for pushes to Nacos 0.9 and 1.x clients, and for their acknowledgements. 0 means any free port." value:"port"`
	Host  string         `config:"udp-host" scope:"member" help:"IP address of the UDP port. The server can send only to networks that this address can reach." value:"address" unset:"the host of --listen, or all interfaces if --listen has several non-loopback addresses"`
	Allow []netip.Prefix `config:"push.udp-allow" scope:"member" help:"Additional networks that may receive UDP pushes. By default, pushes go only to the client's source address. Set this for clients behind NAT or a load balancer." value:"CIDR" reload:"true"`
}

// DefaultConfig returns settings for any free port on the address where clients make
// their look-ups.
func DefaultConfig() Config { return Config{} }

// Validate reports all errors at once.
func (c Config) Validate() error {
	var faults []error
	if c.Port < 0 || c.Port > 65535 {
		faults = append(faults, fmt.Errorf("udp-port: %d is not a port; write 0 to 65535", c.Port))
	}
	if c.Host != "" {
		if _, err := netip.ParseAddr(c.Host); err != nil {
			faults = append(faults, fmt.Errorf("udp-host: %q is not an IP address", c.Host))
		}
	}
	return errors.Join(faults...)
}
