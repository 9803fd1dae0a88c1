package admin

import (
	"context"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	sdk "github.com/rollcall-registry/rollcall/client"
)

// Override has values of an instance that take precedence over those of its client.
type Override struct {
	Disabled bool              `json:"disabled,omitempty"`
	Weight   *float64          `json:"weight,omitempty"`
	Metadata map[string]string `json:"metadata,omitempty"`
}

// IsZero reports whether o overrides nothing.
func (o Override) IsZero() bool { return !o.Disabled && o.Weight == nil && len(o.Metadata) == 0 }

func (o Override) String() string { return asJSON(o) }

// OutOfService returns the override that keeps an instance out of service as i is: disabled, with
// weight 0, or both.
func OutOfService(i *sdk.Instance) Override {
	o := Override{Disabled: !i.Enabled}
	if i.Weight <= 0 {
		o.Weight = new(0.0)
	}
	return o
}

// OverrideOf returns the override that explains why a registered instance is listed as it is. It
// never enables an instance or removes metadata.
func OverrideOf(registered, listed *sdk.Instance) Override {
	o := Override{Disabled: registered.Enabled && !listed.Enabled}
	if float32(registered.Weight) != float32(listed.Weight) { // r-nacos stores 32 bits
		o.Weight = new(listed.Weight)
	}
	o.Metadata = maps.Clone(listed.Metadata)
	maps.DeleteFunc(o.Metadata, func(key, value string) bool {
		own, has := registered.Metadata[key]
		return has && own == value || key == sdk.MirroredFrom
	})
	return o
}

// Intersect returns the part of o that overrides the same fields and keys as other.
func (o Override) Intersect(other Override) Override {
	o.Disabled = o.Disabled && other.Disabled
	if other.Weight == nil {
		o.Weight = nil
	}
	o.Metadata = maps.Clone(o.Metadata)
	maps.DeleteFunc(o.Metadata, func(key, _ string) bool {
		_, has := other.Metadata[key]
		return !has
	})
	return o
}

// operatorName returns the parameters that name a service in the operator API.
func operatorName(name sdk.Service) url.Values {
	return values("namespace", nameOf(name).Get("namespaceId"), "group", name.Group, "service", name.Name)
}

// Override adds to the override of an instance in Rollcall.
func (s *Server) Override(ctx context.Context, name sdk.Service, i sdk.Instance, o Override) error {
	form := with(operatorName(name), "instance", net.JoinHostPort(strings.Trim(i.IP, "[]"), strconv.Itoa(int(i.Port)))+"/"+i.Cluster)
	if o.Disabled {
		form.Set("enabled", "false")
	}
	if o.Weight != nil {
		form.Set("weight", strconv.FormatFloat(*o.Weight, 'f', -1, 64))
	}
	if len(o.Metadata) > 0 {
		form.Set("metadata", asJSON(o.Metadata))
	}
	return s.submit(ctx, http.MethodPatch, operatorAPI+"/instances", form)
}

// EndOverride returns an instance in Rollcall to the values of its client.
func (s *Server) EndOverride(ctx context.Context, name sdk.Service, i sdk.Instance) error {
	return s.submit(ctx, http.MethodDelete, operatorAPI+"/override", with(operatorName(name), "ip", i.IP, "port", strconv.Itoa(int(i.Port)), "cluster", i.Cluster))
}

// HasOverride reports whether an instance has an override in Rollcall, and whether that disables it.
func (s *Server) HasOverride(ctx context.Context, name sdk.Service, i sdk.Instance) (has, disables bool, err error) {
	var answer opsv1.Instances
	err = s.get(ctx, operatorAPI+"/instances", with(operatorName(name), "cluster", i.Cluster, "search", i.IP), &answer)
	for _, o := range answer.Instances {
		if o.Override != nil && o.IP == i.IP && int(o.Port) == int(i.Port) {
			return true, o.Override.Enabled != nil && !*o.Override.Enabled, err
		}
	}
	return false, false, err
}
