package services

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// serviceVerb is a subcommand of `rollcall service`: the call of the operator API, the flags
// that it takes, and the verb for the message when it is done.
type serviceVerb struct {
	method, path string
	flags        []string
	done         string
}

func serviceVerbs() map[string]serviceVerb {
	settings := []string{"protect-threshold", "selector", "disabled", "metadata"}
	return map[string]serviceVerb{
		"create": {http.MethodPost, "/service", settings, "created"},
		"set":    {http.MethodPatch, "/service", settings, "changed"},
		"delete": {http.MethodDelete, "/service", nil, "deleted"},
		"probe":  {http.MethodPatch, "/cluster", []string{"cluster", "kind", "port", "path", "headers", "status"}, "changed"},
	}
}

// serviceParameters are the parameters of the operator API whose name is not that of the flag.
var serviceParameters = map[string]string{"protect-threshold": "protectThreshold", "kind": "probe"}

func ServiceCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "service [create|set|delete|probe] SERVICE",
		Short: "Show the settings of a service, create, change or delete it",
		Long: `Show the settings of a service, create it, change its settings, or delete it. Settings
without a flag stay as they are. A service that was created stays when it has no instances.

probe sets how the server checks the persistent instances of a cluster.`,
		Example: `  rollcall service orders
  rollcall service set orders --protect-threshold 0.5 --metadata team=a
  rollcall service probe orders --kind http --path /healthz`,
		Args:              serviceArguments,
		ValidArgsFunction: program.Completer(p, completeServiceVerb),
	}
	flags := cmd.Flags()
	flags.Float64("protect-threshold", 0, "If the share of healthy instances falls to this, look-ups return all; 0 to 1.")
	flags.String("selector", "", "Expression by which look-ups choose instances; empty for none.")
	flags.Bool("disabled", false, "Refuse look-ups by clients of 0.9 and 1.x.")
	flags.StringArray("metadata", nil, "Entry `KEY=VALUE` to set, or KEY- to remove; can be given several times.")
	flags.String("cluster", "DEFAULT", "The cluster of the service whose probe to set.")
	flags.String("kind", "", "Probe with tcp, http or none.")
	flags.Int("port", 0, "Port to probe; 0 for that of each instance.")
	flags.String("path", "", "Path to request with http.")
	flags.String("headers", "", "Headers to send with http, as `name:value|name:value`.")
	flags.Int("status", 0, "Status that http expects.")
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		s, err := parseService(args[len(args)-1])
		if err != nil {
			return err
		}
		q := remote.Query("namespace", c.Namespace, "group", s.group, "service", s.name)
		verb := ""
		if len(args) == 2 {
			verb = args[0]
		}
		change := serviceVerbs()[verb]
		if err := addSettings(q, flags, verb, &change); err != nil {
			return &program.UsageError{Err: err}
		}
		return callService(ctx, c, s, &change, q)
	})
}

func serviceArguments(cmd *cobra.Command, args []string) error {
	if len(args) == 2 && serviceVerbs()[args[0]].method != "" || len(args) == 1 {
		return nil
	}
	return fmt.Errorf("service: invalid arguments; write `rollcall %s`", cmd.Use)
}

// addSettings adds the flags that were given to the parameters of a change.
func addSettings(q url.Values, flags *pflag.FlagSet, verb string, change *serviceVerb) (err error) {
	settings := append(serviceVerbs()["set"].flags, serviceVerbs()["probe"].flags...)
	given := 0
	for _, name := range settings {
		f := flags.Lookup(name)
		if !f.Changed {
			continue
		}
		if !slices.Contains(change.flags, name) {
			if verb == "" {
				changes := "set"
				if slices.Contains(serviceVerbs()["probe"].flags, name) {
					changes = "probe"
				}
				return fmt.Errorf("%s: write `rollcall service %s SERVICE` to change it", name, changes)
			}
			return fmt.Errorf("%s: `rollcall service %s` does not take it", name, verb)
		}
		if name != "cluster" {
			given++
		}
		value := f.Value.String()
		if name == "metadata" {
			words, _ := flags.GetStringArray(name) // the flag is there
			if value, err = readLabels(words); err != nil {
				return fmt.Errorf("metadata: %w", err)
			}
		}
		parameter, other := serviceParameters[name]
		if !other {
			parameter = name
		}
		q.Set(parameter, value)
	}
	if change.method == http.MethodPatch && given == 0 {
		return errors.New("service: no setting is given; see `rollcall service --help`")
	}
	if verb == "probe" && !q.Has("cluster") {
		q.Set("cluster", flags.Lookup("cluster").DefValue)
	}
	return nil
}

// callService makes a change, or none, and shows the settings after it.
func callService(ctx context.Context, c *remote.Client, s serviceName, change *serviceVerb, q url.Values) error {
	if change.method == "" {
		var settings opsv1.ServiceSettings
		if err := c.Get(ctx, "/service", q, &settings); err != nil {
			return err
		}
		return c.Show(settings, func(w io.Writer) { settingRows(w, &settings) })
	}
	answer, err := c.Read(ctx, change.method, remote.OperatorAPI+change.path, q)
	if err != nil {
		return err
	}
	return c.Show(json.RawMessage(answer), func(w io.Writer) { fmt.Fprintf(w, "%s %s\n", change.done, s) })
}

func settingRows(w io.Writer, s *opsv1.ServiceSettings) {
	table.Row(w, "protect threshold", strconv.FormatFloat(float64(s.ProtectThreshold), 'g', -1, 32))
	table.Row(w, "selector", s.Selector)
	table.Row(w, "disabled", strconv.FormatBool(s.Disabled))
	table.Row(w, "metadata", table.Pairs(s.Metadata))
	if len(s.Clusters) == 0 {
		return
	}
	fmt.Fprintln(w)
	table.Row(w, "CLUSTER", "PROBE", "PORT", "PATH", "STATUS")
	for i := range s.Clusters {
		c := &s.Clusters[i]
		port, status := "of the instance", ""
		if c.Port != 0 {
			port = strconv.Itoa(int(c.Port))
		}
		if c.Status != 0 {
			status = strconv.Itoa(c.Status)
		}
		table.Row(w, c.Name, c.Probe, port, c.Path, status)
	}
}
