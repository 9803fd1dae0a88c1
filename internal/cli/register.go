package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// registration describes the instance that a command works on.
type registration struct {
	service    serviceName
	instance   endpoint
	namespace  string
	cluster    string
	weight     float64
	metadata   map[string]string
	persistent bool
	disabled   bool
}

func (a *app) registerCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "register SERVICE IP:PORT",
		Short: "Register an instance",
		Long: `Register an instance.

By default the instance is ephemeral: it needs heartbeats or a gRPC connection. With
--beat this command keeps the instance alive until it is interrupted, and then
deregisters it. It uses gRPC if the server supports it, and HTTP heartbeats otherwise. If
the server fails, it registers the instance at the next one of --server.

Without --beat the command registers the instance once, over HTTP, and ends. Without
heartbeats from another program the instance is unhealthy after 15 s and removed after
30 s by default. A persistent instance stays until it is deregistered.`,
		Example: `  rollcall register orders 10.0.0.7:8080 --metadata zone=a --beat
  rollcall register billing@@orders '[2001:db8::7]:8080' --persistent`,
		Args:              arguments(2, 2),
		ValidArgsFunction: a.completeService,
	}
	r := registration{}
	flags := cmd.Flags()
	flags.StringVar(&r.cluster, "cluster", "DEFAULT", "The cluster of the instance.")
	flags.Float64Var(&r.weight, "weight", 1, "The relative share of requests, from 0 to 10000.")
	pairs := flags.StringArray("metadata", nil, "Metadata as `key=value`. May be given more than once.")
	flags.BoolVar(&r.persistent, "persistent", false, "Register a persistent instance: it needs no heartbeats, and the server probes its health.")
	flags.BoolVar(&r.disabled, "disabled", false, "Register the instance disabled: callers do not receive it.")
	beat := flags.Bool("beat", false, "Keep the instance alive until interrupted, then deregister it.")
	a.sdkCommand(cmd, "", func(ctx context.Context, c *client, args []string) error {
		if err := r.read(c, args, *pairs); err != nil {
			return err
		}
		if err := r.check(); err != nil {
			return err
		}
		if !*beat && !cmd.Flags().Changed(flagVia) {
			c.via = rollcall.HTTP // a --via from the environment or the settings file does not apply here
		}
		return c.register(ctx, &r, *beat)
	})
	cmd.Flags().Lookup(flagVia).Usage += ", default auto with --beat and http without"
	return cmd
}

// read sets r from the arguments and the key=value pairs of the metadata.
func (r *registration) read(c *client, args, pairs []string) (err error) {
	if r.service, err = parseService(args[0]); err != nil {
		return err
	}
	if r.instance, err = parseEndpoint(args[1]); err != nil {
		return err
	}
	r.namespace = c.namespace
	r.metadata = map[string]string{}
	for _, pair := range pairs {
		key, value, found := strings.Cut(pair, "=")
		if !found || key == "" {
			return &usageError{fmt.Errorf("metadata: %q is not of the form key=value", pair)}
		}
		r.metadata[key] = value
	}
	return nil
}

// sdk returns the instance in the type of the SDK.
func (r *registration) sdk() rollcall.Instance {
	return rollcall.Instance{
		IP: r.instance.host, Port: r.instance.number, Cluster: r.cluster, Weight: r.weight, Metadata: r.metadata,
		Healthy: true, Enabled: !r.disabled, Ephemeral: !r.persistent,
	}
}

// maxWeight is the maximum weight, as in the SDK.
const maxWeight = 10_000

func checkWeight(w float64) error {
	if !(w >= 0 && w <= maxWeight) { // also true for NaN
		return &usageError{fmt.Errorf("weight: %v is not valid; write 0 to %d", w, maxWeight)}
	}
	return nil
}

// check returns an error for values that the SDK would not accept.
func (r *registration) check() error {
	switch {
	case strings.Contains(r.service.name, groupSeparator):
		return &usageError{fmt.Errorf("service: %s parts group and name, and can be in neither; leave it out of %q", groupSeparator, r.service.name)}
	case r.instance.number == 0:
		return &usageError{errors.New("instance: port 0 is not valid; write 1 to 65535")}
	}
	return checkWeight(r.weight)
}

// register registers an instance, once or while the command runs.
func (c *client) register(ctx context.Context, r *registration, keep bool) error {
	switch {
	case keep && r.persistent:
		return &usageError{errors.New("beat: a persistent instance needs no heartbeats; leave out --beat or --persistent")}
	case keep:
		return c.withLastingSDK(ctx, func(sdk *rollcall.Client) error { return c.keep(ctx, sdk, r) })
	case c.via == rollcall.GRPC && !r.persistent:
		return &usageError{fmt.Errorf("%s: over gRPC the instance would go with this command; use http, or --beat to stay", flagVia)}
	}
	if err := c.registerOnce(ctx, r); err != nil {
		return err
	}
	if err := c.say("registered", r); err != nil || c.json {
		return err
	}
	if r.persistent {
		if c.isUnhealthy(ctx, r) {
			fmt.Fprintln(c.notes, "it was registered before and stays unhealthy until a probe of the server succeeds")
		}
		return nil
	}
	fmt.Fprintln(c.notes, "without heartbeats it expires (by default it is unhealthy after 15 s and removed after 30 s); --beat keeps it alive")
	return nil
}

// isUnhealthy reports whether the server says that an instance is unhealthy. Look-ups do
// not tell: they show unhealthy instances as healthy when the protect threshold of the
// service is reached.
func (c *client) isUnhealthy(ctx context.Context, r *registration) bool {
	answer, err := c.either(ctx, "instances",
		call{http.MethodGet, instanceV1, r.target()},
		call{http.MethodGet, instanceAdminV3, r.plainTarget()})
	var in struct {
		Healthy *bool `json:"healthy"`
	}
	if err == nil && json.Unmarshal(answer, &in) == nil && in.Healthy != nil {
		return !*in.Healthy
	}
	found, err := c.seen(ctx, r)
	return err == nil && found != nil && !found.Healthy
}

// registerOnce registers an instance without keeping it alive. Over HTTP it does not use
// the SDK, which would send heartbeats and appear as the client library.
func (c *client) registerOnce(ctx context.Context, r *registration) error {
	if c.via == rollcall.GRPC {
		return c.withSDK(ctx, func(sdk *rollcall.Client) error {
			_, err := c.registerBy(ctx, sdk, r)
			return err
		})
	}
	metadata, err := json.Marshal(r.metadata)
	if err != nil {
		return err
	}
	with := func(q url.Values) url.Values {
		q.Set("weight", weight(r.weight))
		q.Set("enabled", strconv.FormatBool(!r.disabled))
		q.Set("healthy", "true")
		q.Set("metadata", string(metadata))
		return q
	}
	_, err = c.either(ctx, "registration",
		call{http.MethodPost, instanceV1, with(r.target())},
		call{http.MethodPost, instanceV3, with(r.plainTarget())})
	return err
}

// registerBy registers an instance through the SDK.
func (c *client) registerBy(ctx context.Context, sdk *rollcall.Client, r *registration) (*rollcall.Registration, error) {
	ctx, cancel := c.requestContext(ctx)
	defer cancel()
	return sdk.Register(ctx, r.service.sdk(r.namespace), r.sdk())
}

// target returns the parameters that identify the instance in HTTP requests.
func (r *registration) target() url.Values {
	q := parameters("namespaceId", r.namespace)
	q.Set("serviceName", r.service.grouped())
	q.Set("groupName", r.service.group)
	q.Set("ip", r.instance.host)
	q.Set("port", r.instance.port)
	q.Set("clusterName", r.cluster)
	q.Set("ephemeral", strconv.FormatBool(!r.persistent))
	return q
}

// plainTarget is target for 3.x, where service names do not include the group.
func (r *registration) plainTarget() url.Values {
	q := r.target()
	q.Set("serviceName", r.service.name)
	return q
}

// say prints what was done with an instance.
func (c *client) say(done string, r *registration) error {
	answer := struct {
		Done      string `json:"done"`
		Namespace string `json:"namespace"`
		Group     string `json:"group"`
		Service   string `json:"service"`
		Instance  string `json:"instance"`
		Cluster   string `json:"cluster"`
		Ephemeral bool   `json:"ephemeral"`
	}{done, c.space(), r.service.group, r.service.name, r.instance.String(), r.cluster, !r.persistent}
	return c.show(answer, func(w io.Writer) {
		fmt.Fprintf(w, "%s %s in %s\n", done, r.instance, r.service)
	})
}
