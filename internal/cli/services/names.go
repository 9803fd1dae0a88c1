package services

import (
	"cmp"
	"net"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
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
		return s, program.Usagef("service: %q is not a valid service name; use orders or group@@orders", text)
	}
	return s, nil
}

// groupFlag is the value of --group, the group of a service that is named without one.
type groupFlag struct{ group string }

// addGroupFlag adds --group to a command whose first argument is a service.
func addGroupFlag(cmd *cobra.Command) *groupFlag {
	g := &groupFlag{}
	cmd.Flags().StringVarP(&g.group, "group", "g", "", "The group of the service (default DEFAULT_GROUP). You can also use group@@service.")
	argcheck.Target(cmd.Flags(), "group")
	return g
}

// service parses the service in the first argument. It returns an empty name if there is no
// argument.
func (g *groupFlag) service(args []string) (s serviceName, err error) {
	if len(args) == 0 {
		return s, nil
	}
	if s, err = parseService(args[0]); err != nil || g.group == "" {
		return s, err
	}
	if strings.Contains(args[0], groupSeparator) && s.group != g.group {
		return s, program.Usagef("--group %q conflicts with the group in %q; omit --group", g.group, args[0])
	}
	s.group = g.group
	return s, nil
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
		return endpoint{}, program.Usagef("instance: %q is not an address with a port; use 10.0.0.7:8080 or [::1]:8080", text)
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return endpoint{}, program.Usagef("instance: %q is not a valid port; use a number from 0 to 65535", port)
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
	if name, err := parseService(s.Name); err == nil && strings.Contains(s.Group, "*") {
		return name.String() // lists of several groups have the group in each name
	}
	return serviceName{cmp.Or(s.Group, remote.DefaultGroup), s.Name}.String()
}
