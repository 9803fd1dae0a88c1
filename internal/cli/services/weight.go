package services

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/spf13/cobra"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

// WeightCommand returns `rollcall weight`.
func WeightCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "weight SERVICE IP:PORT WEIGHT",
		Short: "Set the weight of an instance",
		Long: `Set the weight of an instance, from 0 to 10000: its share of the requests relative to the
other instances. On Rollcall it overrides the weight that the client registers, until
"rollcall reset".`,
		Example: `  rollcall weight orders 10.0.0.7:8080 5`,
		Args:    program.Args(3, 3),
	}
	r := registration{}
	r.addTargetFlags(p, cmd)
	return remote.SDKCommand(p, cmd, "http", func(ctx context.Context, c *remote.Client, args []string) (err error) {
		if r.weight, err = strconv.ParseFloat(args[2], 64); err != nil {
			return program.Usagef("weight: %q is not a number; write 0 to %d", args[2], maxWeight)
		}
		if err := checkWeight(r.weight); err != nil {
			return err
		}
		if err := r.locate(ctx, c, args); err != nil {
			return err
		}
		in, err := findInstance(ctx, c, &r)
		if err != nil {
			return err
		}
		if err := setWeight(ctx, c, &r, in); err != nil {
			return err
		}
		return printDone(c, "reweighed", &r)
	})
}

// UndrainCommand returns `rollcall undrain`.
func UndrainCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "undrain SERVICE IP:PORT",
		Short: "Let a drained instance get requests again",
		Long: `Give an instance with weight 0 the weight that its client has registered. The weight is 1
if the server does not know that one, as Nacos does not. Other changes by operators stay.`,
		Example: `  rollcall undrain orders 10.0.0.7:8080`,
		Args:    program.Args(2, 2),
	}
	r := registration{}
	r.addTargetFlags(p, cmd)
	whole := addAddressForm(cmd)
	return remote.SDKCommand(p, cmd, "http", func(ctx context.Context, c *remote.Client, args []string) error {
		if isWhole, err := whole.applies(args); err != nil {
			return err
		} else if isWhole {
			return whole.run(ctx, c, args[0], 0)
		}
		if err := r.locate(ctx, c, args); err != nil {
			return err
		}
		if r.state != nil && r.state.Weight > 0 { // the member may not have the drain yet
			if err := catchUp(ctx, c, &r); err != nil {
				return err
			}
			if err := r.locate(ctx, c, args); err != nil {
				return err
			}
		}
		in, err := findInstance(ctx, c, &r)
		if err != nil {
			return err
		}
		if in.Weight > 0 {
			fmt.Fprintf(c.Notes, "it is not drained: its weight is %s\n", weight(in.Weight))
			noteNoTraffic(c, &r, in.Enabled, in.Weight)
			return printDone(c, "unchanged", &r)
		}
		r.weight = 1
		if s := r.state; s != nil && s.Override != nil && s.Override.RegisteredWeight != nil {
			r.weight = cmp.Or(*s.Override.RegisteredWeight, 1)
		}
		if err := setWeight(ctx, c, &r, in); err != nil {
			return err
		}
		fmt.Fprintf(c.Notes, "%s of %s now has weight %s\n", r.instance, r.service, weight(r.weight))
		return printDone(c, "undrained", &r)
	})
}

// catchUp makes a member of Rollcall apply all acknowledged changes, with a dry run. It fails if the member
// cannot do so. Other refusals are no error, because earlier releases lack the call.
func catchUp(ctx context.Context, c *remote.Client, r *registration) error {
	body, err := c.Do(ctx, http.MethodPost, remote.OperatorAPI+"/address/undrain",
		remote.Query("namespace", c.NamespaceID(), "address", r.instance.String(), "dryRun", "true"))
	if refused, ok := errors.AsType[*remote.StatusError](err); ok && refused.Status < http.StatusInternalServerError {
		return nil
	}
	if err != nil {
		return err
	}
	return body.Close()
}

// setWeight gives the instance in the weight of r, and waits until look-ups show it.
func setWeight(ctx context.Context, c *remote.Client, r *registration, in *rollcall.Instance) error {
	r.metadata = in.Metadata
	r.disabled = !in.Enabled
	r.persistent = !in.Ephemeral
	if err := c.Nacos().PutInstance(ctx, r.target(), r.values()); err != nil {
		return err
	}
	_, err := remote.Poll(ctx, func() (bool, error) {
		in, err := lookUpInstance(ctx, c, r)
		return in == nil || in.Weight == r.weight, err
	})
	if err == nil && r.weight > 0 {
		noteNoTraffic(c, r, in.Enabled, r.weight)
	}
	return err
}

// noteNoTraffic tells the user if an instance that should get requests again still gets none.
func noteNoTraffic(c *remote.Client, r *registration, enabled bool, weight float64) {
	switch {
	case !enabled:
		fmt.Fprintf(c.Notes, "it is disabled and gets no requests; to enable it: %s\n", r.hint(c, "enable"))
	case weight == 0:
		fmt.Fprintf(c.Notes, "it has weight 0 and gets no requests; to end the drain: %s\n", r.hint(c, "undrain"))
	}
}
