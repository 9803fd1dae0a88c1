package services

import (
	"cmp"
	"net"
	"strconv"
	"strings"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

const groupSeparator = "@@"

// serviceName is a service within a namespace. Both parts are set.
type serviceName struct{ group, name string }

// parseService reads service or group@@service.
func parseService(text string) (serviceName, error) {
	s := serviceName{group: remote.DefaultGroup, name: text}
	if group, name, found := strings.Cut(text, groupSeparator); found {
		s = serviceName{group, name}
	}
	if s.group == "" || s.name == "" {
		return s, program.Usagef("service: %q is not a service name; write orders or group@@orders", text)
	}
	return s, nil
}

// optionalService reads the service in the first argument. It returns an empty name if there is
// no argument.
func optionalService(args []string) (s serviceName, err error) {
	if len(args) == 0 {
		return s, nil
	}
	return parseService(args[0])
}

// grouped returns group@@service.
func (s serviceName) grouped() string { return s.group + groupSeparator + s.name }

// String returns the shortest name that the commands accept for the service.
func (s serviceName) String() string {
	if s.group == remote.DefaultGroup && !strings.Contains(s.name, groupSeparator) {
		return s.name
	}
	return s.grouped()
}

// endpoint is the address of an instance.
type endpoint struct {
	host   string // without brackets
	port   string // "" if none was given
	number uint16 // the port as a number, 0 if none was given
}

// parseEndpoint parses host:port. An IPv6 address needs brackets.
func parseEndpoint(text string) (endpoint, error) {
	host, port, err := net.SplitHostPort(text)
	if err != nil || host == "" {
		return endpoint{}, program.Usagef("instance: %q is not an address with a port; write 10.0.0.7:8080 or [::1]:8080", text)
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return endpoint{}, program.Usagef("instance: %q is not a port; write a number from 0 to 65535", port)
	}
	return endpoint{host, port, uint16(number)}, nil
}

// parseAddress parses host:port, or an address without a port.
func parseAddress(text string) (endpoint, error) {
	host := strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")
	if host != "" && (net.ParseIP(host) != nil || !strings.Contains(text, ":")) {
		return endpoint{host: host}, nil
	}
	return parseEndpoint(text)
}

func (e endpoint) String() string {
	if e.port == "" {
		return e.host
	}
	return net.JoinHostPort(e.host, e.port)
}

// sdk returns the service in the type of the SDK.
func (s serviceName) sdk(namespace string) rollcall.Service {
	return rollcall.Service{Namespace: namespace, Group: s.group, Name: s.name}
}

// fullName returns the name that the commands accept for a service of the SDK.
func fullName(s rollcall.Service) string {
	return serviceName{cmp.Or(s.Group, remote.DefaultGroup), s.Name}.String()
}
