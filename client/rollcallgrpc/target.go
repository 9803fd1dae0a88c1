package rollcallgrpc

import (
	"fmt"
	"net/url"
	"strings"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// Scheme is the URL scheme of the targets.
const Scheme = "rollcall"

// Target returns the target of a service.
//
// The namespace is the host of the URL. If it is not a valid host, such as "a b" or "@",
// the target has the form rollcall:///namespace/group/service.
func Target(s rollcall.Service) string {
	name := url.PathEscape(s.Name)
	group := url.PathEscape(s.Group)
	path := name
	if s.Group != "" {
		path = group + "/" + name
	}
	target := Scheme + "://" + s.Namespace + "/" + path
	if u, err := url.Parse(target); err == nil && u.User == nil && u.Host == s.Namespace {
		return target
	}
	return Scheme + ":///" + url.PathEscape(s.Namespace) + "/" + group + "/" + name
}

// parse returns the service of a target, and filters for its clusters.
func parse(u *url.URL) (s rollcall.Service, filters []rollcall.FilterOption, err error) {
	parts := strings.Split(strings.TrimPrefix(u.EscapedPath(), "/"), "/")
	if u.Opaque != "" || u.User != nil || len(parts) > 3 || len(parts) == 3 && u.Host != "" || parts[len(parts)-1] == "" {
		return s, nil, fmt.Errorf("invalid target %q: write %s://namespace/group/service or %s:///service", u, Scheme, Scheme)
	}
	for i, part := range parts {
		if parts[i], err = url.PathUnescape(part); err != nil {
			return s, nil, fmt.Errorf("target %q: %w", u, err)
		}
	}
	s.Namespace = u.Host
	s.Name = parts[len(parts)-1]
	if len(parts) > 1 {
		s.Group = parts[len(parts)-2]
	}
	if len(parts) == 3 {
		s.Namespace = parts[0]
	}
	for key, values := range u.Query() {
		if key != "cluster" {
			return s, nil, fmt.Errorf("target %q: unknown parameter %q; only cluster is supported", u, key)
		}
		for _, value := range values {
			filters = append(filters, rollcall.WithClusters(strings.Split(value, ",")...))
		}
	}
	return s, filters, nil
}
