package services

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

func InstancesCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "instances SERVICE",
		Short: "List the instances of a service as clients see them; works with any server",
		Long: `List the instances of a service as clients see them. This works with Rollcall and Nacos.
` + "`rollcall list`" + ` also shows the owners of the instances and their last heartbeats.`,
		Args:              program.Args(1, 1),
		ValidArgsFunction: program.Completer(p, completeService),
	}
	shown := addInstanceFlags(cmd)
	return remote.SDKCommand(p, cmd, "http", func(ctx context.Context, c *remote.Client, args []string) error {
		s, err := parseService(args[0])
		if err != nil {
			return err
		}
		return c.WithSDK(ctx, func(sdk *rollcall.Client) error { return showInstances(ctx, c, sdk, s, shown()) })
	})
}

// addInstanceFlags adds the flags that filter instances, and returns a function that
// converts them to options.
func addInstanceFlags(cmd *cobra.Command) func() []rollcall.FilterOption {
	clusters := cmd.Flags().StringSlice("cluster", nil, "Only instances of these clusters.")
	healthy := cmd.Flags().Bool("healthy", false, "Only healthy instances.")
	return func() (filters []rollcall.FilterOption) {
		if len(*clusters) > 0 {
			filters = append(filters, rollcall.WithClusters(*clusters...))
		}
		if *healthy {
			filters = append(filters, rollcall.WithHealth(rollcall.OnlyHealthy))
		}
		return filters
	}
}

// instanceView is an instance as JSON.
type instanceView struct {
	IP        string            `json:"ip"`
	Port      uint16            `json:"port"`
	Cluster   string            `json:"cluster"`
	Weight    float64           `json:"weight"`
	Healthy   bool              `json:"healthy"`
	Enabled   bool              `json:"enabled"`
	Ephemeral bool              `json:"ephemeral"`
	Metadata  map[string]string `json:"metadata,omitempty"`
}

func viewOf(in *rollcall.Instance) instanceView {
	return instanceView{in.IP, in.Port, in.Cluster, in.Weight, in.Healthy, in.Enabled, in.Ephemeral, in.Metadata}
}

// instancesView is the JSON output of `rollcall instances`.
type instancesView struct {
	Namespace string         `json:"namespace"`
	Group     string         `json:"group"`
	Service   string         `json:"service"`
	Protected bool           `json:"protected"`
	Instances []instanceView `json:"instances"`
}

func showInstances(ctx context.Context, c *remote.Client, sdk *rollcall.Client, s serviceName, filters []rollcall.FilterOption) error {
	ctx, cancel := c.RequestContext(ctx)
	defer cancel()
	var options []rollcall.QueryOption
	for _, f := range filters {
		options = append(options, f)
	}
	found, err := sdk.Lookup(ctx, s.sdk(c.Namespace), options...)
	if err != nil {
		return err
	}
	hint := ""
	if found.Len() == 0 && !c.JSON {
		hint = namesakeHint(ctx, c, s)
	}
	view := instancesView{c.NamespaceID(), s.group, s.name, found.Protected(), viewsOf(slices.Collect(found.All()))}
	return c.Show(view, func(w io.Writer) {
		if found.Len() == 0 {
			fmt.Fprintf(w, "%s has no instances%s\n", s, hint)
			return
		}
		table.Row(w, "INSTANCE", "CLUSTER", "HEALTH", "WEIGHT", "KIND", "REMARKS", "METADATA")
		for in := range found.All() {
			table.Row(w, seenInstance(in, found.Protected())...)
		}
	})
}

// Indexes of the cells of [seenInstance]. Cell 0 is the address.
const (
	clusterCell = iota + 1
	healthCell
	weightCell
	kindCell
	remarkCell
	metadataCell
)

// seenInstance returns the cells of an instance as clients see it.
func seenInstance(in *rollcall.Instance, protected bool) []string {
	var remarks []string
	if !in.Enabled {
		remarks = append(remarks, "disabled")
	}
	if protected {
		remarks = append(remarks, "health unknown: the protect threshold is reached")
	}
	return []string{
		table.HostPort(in.IP, int32(in.Port)), in.Cluster, health(in.Healthy), weight(in.Weight), kind(in.Ephemeral),
		strings.Join(remarks, ", "), table.Pairs(in.Metadata),
	}
}
