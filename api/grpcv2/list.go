package grpcv2

import (
	"math"
	"strconv"
	"unsafe"
)

// ServiceInfo is the list of a service without its hosts. All generations of the
// protocol use it: in gRPC answers and pushes, HTTP lists, UDP packets, and the cache
// files of clients.
type ServiceInfo struct {
	// Name is the plain name, or group@@service over HTTP. Servers of 0.9 call the
	// member dom.
	Name, Group, Clusters string
	CacheMillis           int64
	LastRefTime           int64
	Protected             bool
	// HasHosts is false if the member hosts was absent or null.
	HasHosts bool
}

// ReadServiceInfo decodes the JSON object of a list. It calls host for each instance
// that has an address and a port; host may be nil. The Host is reused for the next
// instance. Its strings and those of info share the memory of data.
//
// Missing members have the values that servers without them mean: weight 1, healthy,
// enabled, ephemeral.
func ReadServiceInfo(data []byte, info *ServiceInfo, host func(*Host)) error {
	*info = ServiceInfo{}
	r := &reader{data: data}
	read := func(name string) bool { return info.member(r, name, host) }
	if !r.members(read) && r.err == nil {
		r.fail(errShape)
	}
	r.peek()
	if r.err == nil && r.at < len(r.data) {
		r.fail(errSyntax)
	}
	return r.err
}

func (s *ServiceInfo) member(r *reader, name string, host func(*Host)) bool {
	switch name {
	case "name":
		s.Name, _ = r.text()
	case "dom":
		if dom, _ := r.text(); s.Name == "" {
			s.Name = dom
		}
	case "groupName":
		s.Group, _ = r.text()
	case "clusters":
		s.Clusters, _ = r.text()
	case "cacheMillis":
		s.CacheMillis = r.long()
	case "lastRefTime":
		s.LastRefTime = r.long()
	case "reachProtectionThreshold":
		r.boolean(&s.Protected)
	case "hosts":
		s.HasHosts = r.hosts(host)
	default:
		return false
	}
	return true
}

// hosts reads the instances of a list.
func (r *reader) hosts(f func(*Host)) bool {
	if !r.array() {
		return false
	}
	var h Host
	read := func(name string) bool { return h.member(r, name) }
	for r.element() {
		h = Host{Weight: 1, Healthy: true, Enabled: true, Ephemeral: true}
		if r.members(read) && r.err == nil && h.IP != "" && h.Port > 0 && h.Port <= math.MaxUint16 && f != nil {
			f(&h)
		}
	}
	return true
}

func (h *Host) member(r *reader, name string) bool {
	switch name {
	case "instanceId":
		if id, given := r.text(); given {
			h.ID = bytesOf(id)
		}
	case "ip":
		h.IP, _ = r.text()
	case "port":
		r.integer(&h.Port)
	case "weight":
		h.Weight = r.weight()
	case "healthy", "valid": // 0.9 has only valid; 1.x writes both with the same value
		r.boolean(&h.Healthy)
	case "enabled":
		r.boolean(&h.Enabled)
	case "ephemeral":
		r.boolean(&h.Ephemeral)
	case "clusterName":
		h.Cluster, _ = r.text()
	case "serviceName":
		h.Service, _ = r.text()
	case "metadata":
		h.Metadata = alias(r.stringMap())
	default:
		return false
	}
	return true
}

// weight reads a weight, 1 for null. Java servers write NaN and infinite numbers as text; they
// are ignored, so that one such instance does not make the whole list unreadable.
func (r *reader) weight() float64 {
	s, given := r.text()
	if !given {
		return 1
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
		return 0
	}
	return f
}

// long reads a 64-bit integer, 0 for null. It drops a fraction.
func (r *reader) long() int64 {
	s, given := r.text()
	if !given {
		return 0
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		return n
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || math.IsNaN(f) || f < math.MinInt64 || f >= math.MaxInt64 {
		r.fail(errShape)
		return 0
	}
	return int64(f)
}

// EachMetadata calls f with the entries of [Host.Metadata] until it returns false. It
// skips null values. Strings without escapes share the memory of metadata.
func EachMetadata(metadata string, f func(key, value string) bool) {
	r := &reader{data: bytesOf(metadata)}
	if metadata == "" || !r.object() {
		return
	}
	for {
		key, ok := r.member()
		if !ok {
			return
		}
		if value, given := r.text(); given && !f(key, value) {
			return
		}
	}
}

// bytesOf returns the bytes of a string without copying them; they must not be
// written to.
func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }
