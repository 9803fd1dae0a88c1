package services

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// addTargetFlags adds the flags that select a registered instance, with the arguments
// SERVICE IP:PORT.
func (r *registration) addTargetFlags(p *program.Process, cmd *cobra.Command) {
	cmd.ValidArgsFunction = program.Completer(p, completeInstance)
	cmd.Flags().StringVar(&r.cluster, "cluster", "", "The cluster of the instance. Needed only if its address is in several clusters.")
	argcheck.Target(cmd.Flags(), "cluster")
	r.group = addGroupFlag(cmd)
}

// locate reads the arguments of a command for a registered instance. Without --cluster it
// chooses the only cluster that has the address, or else the default cluster. It sets r.state
// if the server is Rollcall and has the instance.
func (r *registration) locate(ctx context.Context, c *remote.Client, args []string) error {
	if err := cmp.Or(r.read(c, args, nil), c.RefuseAllNamespaces()); err != nil {
		return err
	}
	if err := c.Authenticate(ctx); err != nil {
		return err
	}
	states, clusters, err := r.atAddress(ctx, c)
	if err != nil {
		return err
	}
	r.isClusterOpen = r.cluster == "" && len(clusters) == 0
	switch {
	case r.cluster != "":
	case len(clusters) == 0 || slices.Contains(clusters, rollcall.DefaultCluster):
		r.cluster = rollcall.DefaultCluster
	case len(clusters) == 1:
		r.cluster = clusters[0]
	default:
		return program.Usagef("%s is in the clusters %s of %s; choose one with --cluster", r.instance, table.Printable(strings.Join(clusters, ", ")), r.service)
	}
	if n := slices.IndexFunc(states, func(s opsv1.InstanceState) bool { return s.Cluster == r.cluster }); n >= 0 {
		r.state = &states[n]
	}
	return nil
}

// atAddress returns the clusters of the service that have the address, and from Rollcall also
// the instances. It returns none if the server refuses: the user may only have the permission
// to write.
func (r *registration) atAddress(ctx context.Context, c *remote.Client) (states []opsv1.InstanceState, clusters []string, err error) {
	search := r.instance.String()
	if strings.Contains(r.instance.host, ":") {
		search = ":" + r.instance.port // an IPv6 address has many spellings
	}
	all, err := fetchInstances(ctx, c, r.service, search)
	if _, answered := errors.AsType[*remote.StatusError](err); err != nil && !answered {
		return nil, nil, err
	}
	if remote.NotRollcall(err) && r.cluster == "" {
		listed, _ := r.lookUpAddress(ctx, c) // the request that follows reports errors
		for _, in := range listed {
			clusters = append(clusters, in.Cluster)
		}
	}
	for _, in := range all.Instances {
		if sameHost(strings.Trim(in.IP, "[]"), r.instance.host) && in.Port == int32(r.instance.number) {
			states = append(states, in)
			clusters = append(clusters, in.Cluster)
		}
	}
	return states, clusters, nil
}

// lookUpAddress returns the instances of all clusters that clients see at the address.
func (r *registration) lookUpAddress(ctx context.Context, c *remote.Client) (list []*rollcall.Instance, err error) {
	overHTTP := *c
	overHTTP.Via = rollcall.HTTP
	err = overHTTP.WithSDK(ctx, func(sdk *rollcall.Client) error {
		ctx, cancel := c.RequestContext(ctx)
		defer cancel()
		found, err := sdk.Lookup(ctx, r.service.sdk(c.Namespace))
		if err != nil {
			return err
		}
		for in := range found.All() {
			if sameHost(in.IP, r.instance.host) && in.Port == r.instance.number {
				list = append(list, in)
			}
		}
		return nil
	})
	return list, err
}

// parameters returns the parameters that name the instance in the operator API, and more.
func (r *registration) parameters(more url.Values) url.Values {
	instance := r.instance.String()
	if !r.isClusterOpen {
		instance += "/" + r.cluster
	}
	all := remote.Query("namespace", r.namespace, "group", r.service.group, "service", r.service.name, "instance", instance)
	maps.Copy(all, more)
	return all
}

// adopt sets r to the state of the instance that a server has reported, except for the weight.
func (r *registration) adopt(state *opsv1.InstanceState) {
	r.state = state
	r.cluster = state.Cluster
	r.isClusterOpen = false
	r.disabled = !state.Enabled
	r.persistent = !state.Ephemeral
	r.metadata = map[string]string{}
	maps.Copy(r.metadata, state.Metadata)
}

// explainMissing replaces the refusal of the operator API for an instance that is not registered by [notRegistered].
func (r *registration) explainMissing(ctx context.Context, c *remote.Client, err error) error {
	if refused, ok := errors.AsType[*remote.StatusError](err); ok && refused.Status == http.StatusNotFound && !refused.UnknownPath() {
		return notRegistered(ctx, c, r)
	}
	return err
}

// hint returns the command line of another command for the instance.
func (r *registration) hint(c *remote.Client, command string) string {
	var flags []string
	if r.cluster != rollcall.DefaultCluster {
		flags = []string{"--cluster", r.cluster}
	}
	return c.Hint(command, flags, r.service.String(), r.instance.String())
}

// listHint returns the command line that lists the instances of the service with their owners.
func (r *registration) listHint(c *remote.Client) string {
	return c.Hint("instances list", nil, r.service.String())
}

// notRegistered returns the error for an instance that is not registered.
func notRegistered(ctx context.Context, c *remote.Client, r *registration) error {
	hint := c.Hint("instances", nil, r.service.String())
	if c.IsRollcall(ctx) {
		hint = c.Hint("why", nil, r.service.String(), r.instance.String())
	}
	return fmt.Errorf("%s is not in cluster %s of %s, namespace %s%s; see `%s`",
		r.instance, r.cluster, r.service, c.NamespaceID(), namesakeHint(ctx, c, r.service), hint)
}

// sameHost reports whether two texts are the same IP address or the same name.
func sameHost(a, b string) bool {
	x, errX := netip.ParseAddr(a)
	y, errY := netip.ParseAddr(b)
	if errX != nil || errY != nil {
		return a == b
	}
	return x.Unmap() == y.Unmap()
}
