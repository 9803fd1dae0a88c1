package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// defaultDrain is long enough for clients that poll every 10 s.
const defaultDrain = 10 * time.Second

// drain holds the arguments of `rollcall drain`.
type drain struct {
	registration
	wait       time.Duration
	deregister bool
}

func (a *app) drainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "drain SERVICE IP:PORT",
		Short: "Set the weight of an instance to 0, so that it gets no new requests",
		Long: `Set the weight of an instance to 0, so that clients send it no new requests, and wait
until clients have received the change. The instance stays registered; --weight 1
restores it. With --deregister it is deregistered after the wait.

On Rollcall, the weight is an operator's override: it stays in force if the client
registers the instance again, until the instance is deregistered. On Nacos, the instance
itself is changed. An instance of a connected gRPC client cannot be deregistered: it stays
drained, and the exit code is 1. If an HTTP client still sends heartbeats, the next one
registers the instance again, with the weight that the client sets.`,
		Example: `  rollcall drain orders 10.0.0.7:8080 --wait 30s --deregister
  rollcall drain orders 10.0.0.7:8080 --weight 1`,
		Args:              arguments(2, 2),
		ValidArgsFunction: a.completeInstance,
	}
	d := drain{}
	flags := cmd.Flags()
	flags.StringVar(&d.cluster, "cluster", "DEFAULT", "The cluster of the instance.")
	flags.Float64Var(&d.weight, "weight", 0, "The weight to set.")
	flags.DurationVar(&d.wait, "wait", defaultDrain, "How long to wait after the weight has changed.")
	flags.BoolVar(&d.deregister, "deregister", false, "Deregister the instance after the wait.")
	return a.sdkCommand(cmd, "http", func(ctx context.Context, c *client, args []string) error {
		if d.deregister && d.weight != 0 {
			return &usageError{errors.New("deregister: it requires weight 0")}
		}
		if d.wait < 0 {
			return &usageError{fmt.Errorf("wait: %v is negative; write 0s or more", d.wait)}
		}
		if err := checkWeight(d.weight); err != nil {
			return err
		}
		if err := d.read(c, args, nil); err != nil {
			return err
		}
		return c.drain(ctx, &d)
	})
}

func (c *client) drain(ctx context.Context, d *drain) error {
	in, err := c.find(ctx, &d.registration)
	if err != nil {
		return err
	}
	d.metadata, d.disabled, d.persistent = in.Metadata, !in.Enabled, !in.Ephemeral
	if err := c.reweigh(ctx, &d.registration); err != nil {
		return err
	}
	_, err = until(ctx, func() (bool, error) { // the next look-up then shows the change
		in, err := c.seen(ctx, &d.registration)
		return in == nil || in.Weight == d.weight, err
	})
	if err != nil {
		return err
	}
	if d.weight > 0 {
		return c.say("reweighed", &d.registration)
	}
	if !d.deregister {
		c.warnOfLastingWeight(ctx, d)
	}
	if !c.json {
		fmt.Fprintf(c.notes, "%s of %s now has weight 0; waiting %v\n", d.instance, d.service, d.wait)
	}
	timer := time.NewTimer(d.wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
		return fmt.Errorf("%w; it stays drained", context.Cause(ctx))
	}
	if d.deregister {
		return c.deregisterDrained(ctx, &d.registration)
	}
	return c.say("drained", &d.registration)
}

// warnOfLastingWeight warns that the server may keep weight 0 for the address, so that a
// restarted program would get no requests. Rollcall keeps it for a while, Nacos without end.
func (c *client) warnOfLastingWeight(ctx context.Context, d *drain) {
	if c.json {
		return
	}
	product := "Rollcall"
	if !c.isRollcall(ctx) {
		product = c.product(ctx)
	}
	back := fmt.Sprintf("rollcall drain %s %s --weight 1", d.service, d.instance)
	if c.space() != publicNamespace {
		back += " --namespace " + c.space()
	}
	fmt.Fprintf(c.notes, "%s may keep the weight 0 when the program is started again; then give it back: %s\n", product, back)
}

// deregisterDrained deregisters an instance with weight 0. If a client keeps the instance
// registered, the deregistration has removed the override, so the weight is set to 0 again.
func (c *client) deregisterDrained(ctx context.Context, r *registration) error {
	err := c.deregister(ctx, r)
	if _, kept := errors.AsType[*keptError](err); !kept {
		return err
	}
	if again := c.reweigh(ctx, r); again != nil {
		return fmt.Errorf("%w; it has its own weight again (%w)", err, again)
	}
	return fmt.Errorf("%w; it stays drained", err)
}

// find returns a registered instance, or an error. Nacos lists new instances with a delay,
// so find retries.
func (c *client) find(ctx context.Context, r *registration) (*rollcall.Instance, error) {
	in, err := c.seen(ctx, r)
	if err == nil && in == nil && !c.isRollcall(ctx) {
		_, err = until(ctx, func() (bool, error) {
			in, err = c.seen(ctx, r)
			return in != nil, err
		})
	}
	if err == nil && in == nil {
		err = c.notThere(ctx, r)
	}
	return in, err
}

// seen returns an instance as clients see it; nil if it is not listed.
func (c *client) seen(ctx context.Context, r *registration) (in *rollcall.Instance, err error) {
	err = c.withSDK(ctx, func(sdk *rollcall.Client) error {
		ctx, cancel := c.requestContext(ctx)
		defer cancel()
		found, err := sdk.Lookup(ctx, r.service.sdk(c.namespace), rollcall.WithClusters(r.cluster))
		if err != nil {
			return err
		}
		in = r.in(found)
		return nil
	})
	return in, err
}

// in returns the instance from a snapshot of its cluster; nil if it is not there.
func (r *registration) in(s *rollcall.Snapshot) *rollcall.Instance {
	for in := range s.All() {
		if sameHost(in.IP, r.instance.host) && in.Port == r.instance.number {
			return in
		}
	}
	return nil
}

// notThere returns the error for an instance that is not registered.
func (c *client) notThere(ctx context.Context, r *registration) error {
	hint := fmt.Sprintf("see `rollcall instances %s`", r.service)
	if c.isRollcall(ctx) {
		hint = fmt.Sprintf("see `rollcall why %s %s`", r.service, r.instance)
	}
	return fmt.Errorf("%s is not in cluster %s of %s, namespace %s%s; %s",
		r.instance, r.cluster, r.service, c.space(), c.orNamesakes(ctx, r.service), hint)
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

// reweigh changes the weight of an instance. The API replaces all changeable fields, so it
// sends them all.
func (c *client) reweigh(ctx context.Context, r *registration) error {
	metadata, err := json.Marshal(r.metadata)
	if err != nil {
		return err
	}
	if r.metadata == nil {
		metadata = []byte("{}")
	}
	with := func(q url.Values) url.Values {
		q.Set("weight", weight(r.weight))
		q.Set("enabled", strconv.FormatBool(!r.disabled))
		q.Set("metadata", string(metadata))
		return q
	}
	_, err = c.either(ctx, "changes of instances",
		call{http.MethodPut, instanceV1, with(r.target())},
		call{http.MethodPut, instanceAdminV3, with(r.plainTarget())})
	return err
}
