package rollcall

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Instance is one address at which a service is available. Use [NewInstance] to create one: the
// zero value is disabled, unhealthy and has no weight.
//
// Instances in a [Snapshot] are shared, and so is their Metadata. Do not change them.
type Instance struct {
	// ID is assigned by the server. It is usually empty when registering.
	ID string
	// IP is an IPv4 or IPv6 address or a host name.
	IP   string
	Port uint16 // 1 to 65535
	// Weight is the relative share of requests, 0 to 10000. 0 means no requests. Values between
	// 0 and 0.01 become 0.01, as on servers.
	Weight float64
	// Healthy is the result of heartbeats, of the connection or of probes by the server.
	Healthy bool
	// Enabled is false if an operator or the program has taken the instance out of service.
	Enabled bool
	// Ephemeral instances are removed when their client is gone. Persistent ones stay until
	// they are deregistered.
	Ephemeral bool
	// Cluster is the cluster within the service, by default DEFAULT: up to 64 letters, digits
	// and dashes.
	Cluster string
	// Metadata describes the instance, for example by version or zone. Rollcall allows 64 KiB
	// by default, Nacos less.
	Metadata map[string]string
}

// InstanceOption changes an instance created by [NewInstance].
type InstanceOption func(*Instance)

// NewInstance returns an instance with the usual settings: weight 1, healthy, enabled,
// ephemeral, in cluster DEFAULT.
func NewInstance(ip string, port uint16, options ...InstanceOption) Instance {
	i := Instance{IP: ip, Port: port, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true, Cluster: DefaultCluster}
	for _, option := range options {
		option(&i)
	}
	return i
}

// Weighted sets the weight, 0 to 10000, by default 1.
func Weighted(weight float64) InstanceOption { return func(i *Instance) { i.Weight = weight } }

// InCluster sets the cluster, by default DEFAULT.
func InCluster(name string) InstanceOption { return func(i *Instance) { i.Cluster = name } }

// Tagged adds an entry to the metadata.
func Tagged(key, value string) InstanceOption {
	return func(i *Instance) {
		if i.Metadata == nil {
			i.Metadata = make(map[string]string)
		}
		i.Metadata[key] = value
	}
}

// Persistent makes the instance persistent: it stays registered when the client is gone, until
// it is deregistered. The server probes its health.
func Persistent() InstanceOption { return func(i *Instance) { i.Ephemeral = false } }

// Addr returns host:port.
func (i *Instance) Addr() string { return net.JoinHostPort(i.IP, strconv.Itoa(int(i.Port))) }

// Available reports whether the instance may get requests: it is healthy, enabled and has a
// weight above 0.
func (i *Instance) Available() bool { return i.Healthy && i.Enabled && i.Weight > 0 }

// Equal reports whether all fields are equal.
func (i *Instance) Equal(o *Instance) bool {
	return i.IP == o.IP && i.Port == o.Port && i.Cluster == o.Cluster && i.ID == o.ID &&
		i.Weight == o.Weight && i.Healthy == o.Healthy && i.Enabled == o.Enabled && i.Ephemeral == o.Ephemeral &&
		maps.Equal(i.Metadata, o.Metadata)
}

// MirroredFrom is the metadata entry of instances that `rollcall mirror` has copied from another
// registry. Its value is the address of that registry.
const MirroredFrom = "rollcall.mirrored-from"

// Limits of an instance.
const (
	maxWeight = 10000
	minWeight = 0.01 // the smallest weight above 0; smaller ones are raised to it, as servers do
	maxHost   = 253  // bytes of a host name, see RFC 1035
	// maxMetadata limits the total size of keys and values, in bytes. It only keeps back
	// requests that no server would accept; servers have lower limits, Rollcall 64 KiB by
	// default.
	maxMetadata = 1 << 20
)

var clusterName = regexp.MustCompile(`^[0-9a-zA-Z-]{1,64}$`)

// normal returns the instance in the form in which it is registered, or everything that is
// wrong with it.
func (i Instance) normal() (wire.Instance, error) {
	i.IP = strings.TrimSpace(i.IP)
	if i.Cluster == "" {
		i.Cluster = DefaultCluster
	}
	var faults []error
	fault := func(format string, args ...any) { faults = append(faults, invalid(format, args...)) }
	if why := hostFault(i.IP); why != "" {
		fault("Instance.IP %s: %s", shortened(i.IP), why)
	}
	if i.Port == 0 {
		fault("Instance.Port is 0: give 1 to 65535")
	}
	if !(i.Weight >= 0 && i.Weight <= maxWeight) { // written this way to reject NaN, too
		fault("Instance.Weight %v: give 0 to %d", i.Weight, maxWeight)
	}
	if !clusterName.MatchString(i.Cluster) {
		fault("Instance.Cluster %s: give up to 64 letters, digits and dashes", shortened(i.Cluster))
	}
	size := 0
	for key, value := range i.Metadata {
		size += len(key) + len(value)
	}
	if size > maxMetadata {
		fault("Instance.Metadata has %d bytes: give at most %d", size, maxMetadata)
	}
	if faults != nil {
		return wire.Instance{}, errors.Join(faults...)
	}
	if i.Weight > 0 && i.Weight < minWeight {
		i.Weight = minWeight
	}
	i.Metadata = maps.Clone(i.Metadata)
	return wire.Instance(i), nil
}

// hostFault returns what is wrong with the host of an instance, or an empty text.
func hostFault(host string) string {
	address, err := netip.ParseAddr(host)
	switch {
	case err == nil && (address.IsUnspecified() || address.IsMulticast()):
		return "clients cannot connect to this address; use the address of a single host"
	case err == nil:
		return ""
	case host == "":
		return "the value is empty; use an IP address or a host name"
	case len(host) > maxHost:
		return fmt.Sprintf("a host name must not exceed %d bytes", maxHost)
	case strings.ContainsAny(host, " ,;/:[]") || hasControl(host):
		return "not an IP address or a host name; set the port separately"
	}
	return ""
}
