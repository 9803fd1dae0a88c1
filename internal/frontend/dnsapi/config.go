package dnsapi

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/miekg/dns"
)

// Config sets the address of the DNS server and the names that it answers.
type Config struct {
	Listen     string        `config:"dns.listen" scope:"member" value:"host:port" help:"Address for DNS queries over UDP and TCP, such as 127.0.0.1:8600." unset:"off"`
	Domain     string        `config:"dns.domain" scope:"member" help:"Domain suffix of all DNS names."`
	Namespaces []string      `config:"dns.namespaces" scope:"member" help:"Namespaces whose services can be looked up. DNS has no login, so anybody who can reach the port can query these namespaces."`
	TTL        time.Duration `config:"dns.ttl" scope:"member" help:"How long resolvers may keep an answer."`
}

// DefaultConfig returns settings with which no DNS queries are answered.
func DefaultConfig() Config {
	return Config{Domain: "rollcall", Namespaces: []string{"public"}, TTL: 2 * time.Second}
}

// Enabled reports whether DNS queries are answered.
func (c Config) Enabled() bool { return c.Listen != "" }

// Validate reports all faults at once.
func (c Config) Validate() error {
	var errs []error
	if _, _, err := net.SplitHostPort(c.Listen); c.Listen != "" && err != nil {
		errs = append(errs, fmt.Errorf("dns.listen: %q is not host:port", c.Listen))
	}
	if _, ok := dns.IsDomainName(c.Domain); !ok || c.Domain == "" || c.Domain == "." {
		errs = append(errs, fmt.Errorf("dns.domain: %q is not a domain name", c.Domain))
	}
	if c.TTL < 0 || c.TTL > 24*time.Hour {
		errs = append(errs, fmt.Errorf("dns.ttl: %s is not between 0s and 24h", c.TTL))
	}
	if c.Enabled() && len(c.Namespaces) == 0 {
		errs = append(errs, errors.New("dns.namespaces: no namespace is given"))
	}
	if slices.Contains(c.Namespaces, "") {
		errs = append(errs, errors.New("dns.namespaces: an entry is empty; write public for the default namespace"))
	}
	for _, namespace := range c.Namespaces {
		if strings.ContainsFunc(namespace, func(r rune) bool { return unicode.IsSpace(r) || r == ';' || r == '；' }) {
			errs = append(errs, fmt.Errorf("dns.namespaces: %q is not the ID of a namespace; separate several with commas", namespace))
		}
	}
	return errors.Join(errs...)
}
