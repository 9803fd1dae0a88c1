package services

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

// overrideLifetime ends the help of the commands that set an override.
const overrideLifetime = `

The change survives a restart of the instance. It is discarded once the instance has been absent for
60 s (setting expiry.override-memory). With nacos-generation 1, the change is also discarded when
the instance deregisters. "rollcall status" shows the generation.`

// EnableCommand returns `rollcall enable`.
func EnableCommand(p *program.Process) *cobra.Command {
	return changeCommand(p, &cobra.Command{
		Use:   "enable SERVICE IP:PORT",
		Short: "Enable a disabled instance, so that look-ups return it",
		Long: `Enable an instance that was disabled by "rollcall disable" or by its client. To end a drain, use
"rollcall undrain" instead.

If the client registers the instance as disabled, this change lasts only until the instance
deregisters.`,
		Example: `  rollcall enable orders 10.0.0.7:8080`,
		Args:    program.Args(2, 2),
	}, "enabled", func([]string) (string, error) { return "true", nil })
}

// DisableCommand returns `rollcall disable`.
func DisableCommand(p *program.Process) *cobra.Command {
	return changeCommand(p, &cobra.Command{
		Use:   "disable SERVICE IP:PORT",
		Short: "Hide an instance from look-ups",
		Long: `Hide an instance from look-ups, even if its client registers it as enabled. The instance stays
registered. To undo this, run "rollcall enable" or "rollcall reset". For longer maintenance, use
"rollcall drain --keep".` + overrideLifetime,
		Example: `  rollcall disable orders 10.0.0.7:8080`,
		Args:    program.Args(2, 2),
	}, "enabled", func([]string) (string, error) { return "false", nil })
}

// LabelCommand returns `rollcall label`.
func LabelCommand(p *program.Process) *cobra.Command {
	return changeCommand(p, &cobra.Command{
		Use:   "label SERVICE IP:PORT KEY=VALUE|KEY-...",
		Short: "Change the metadata of an instance",
		Long: `Set a metadata entry of an instance with KEY=VALUE, or remove an entry with KEY-. Other entries keep
the values that the client registered. To undo the changes, run "rollcall reset".` + overrideLifetime,
		Example: `  rollcall label orders 10.0.0.7:8080 zone=a canary-`,
		Args:    program.Args(3, 1000),
	}, "metadata", readLabels)
}

// readLabels returns the metadata that words such as zone=a and canary- ask for, as the
// operator API takes it: null removes a key.
func readLabels(words []string) (string, error) {
	entries := map[string]*string{}
	for _, word := range words {
		key, value, set := strings.Cut(word, "=")
		if !set {
			key, set = strings.CutSuffix(word, "-")
			if !set {
				return "", fmt.Errorf("%q is invalid; use KEY=VALUE to set an entry, or KEY- to remove it", word)
			}
			entries[key] = nil
		} else {
			entries[key] = &value
		}
		if key == "" {
			return "", fmt.Errorf("%q has no key", word)
		}
	}
	text, err := json.Marshal(entries)
	return string(text), err
}

// warnOfCommas warns of a KEY=VALUE that looks like several entries. It is not split, because
// values such as those of Dubbo contain commas.
func warnOfCommas(c *remote.Client, pairs []string) {
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		if _, rest, _ := strings.Cut(value, ","); strings.Contains(rest, "=") && !strings.ContainsAny(value, "{[?\"") {
			fmt.Fprintf(c.Notes, "warning: %q gets the value %q; commas do not separate entries, so pass each entry separately\n", key, value)
		}
	}
}

// changeCommand completes a command that changes one field of an instance. value returns
// what to send for the words after the instance.
func changeCommand(p *program.Process, cmd *cobra.Command, field string, value func(words []string) (string, error)) *cobra.Command {
	r := registration{}
	r.addTargetFlags(p, cmd)
	whole := &addressAction{cmd: cmd}
	if field == "enabled" {
		whole = addAddressForm(p, cmd)
	}
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		isWhole, err := whole.applies(args)
		if err != nil {
			return err
		}
		if isWhole {
			_, err := whole.run(ctx, c, cmd.Name(), args[0], nil)
			return err
		}
		text, err := value(args[2:])
		if err != nil {
			return &program.UsageError{Err: err}
		}
		warnOfCommas(c, args[2:])
		if err := r.locate(ctx, c, args); err != nil {
			return err
		}
		return changeInstance(ctx, c, &r, field, text)
	})
}

// changeInstance changes one field of an instance, and prints the result.
func changeInstance(ctx context.Context, c *remote.Client, r *registration, field, value string) error {
	before := r.state
	err := patchInstance(ctx, c, r, field, value)
	if errors.Is(err, errGone) {
		return printAbsent(c, "changed", r)
	}
	if err != nil {
		return withNamesakes(ctx, c, r.service, err)
	}
	after := r.state
	if field == "enabled" && after.Enabled {
		noteNoTraffic(c, r)
	}
	if before != nil && reflect.DeepEqual(before.Instance, after.Instance) && reflect.DeepEqual(before.Override, after.Override) {
		fmt.Fprintln(c.Notes, "the instance already had this state")
		// Scripts repeat a change and expect "changed". Only an enable that was meant to end
		// a drain must not look like a success.
		if field == "enabled" && after.Enabled && after.Weight == 0 {
			return printDone(c, "unchanged", r)
		}
	}
	return printDone(c, "changed", r)
}

// patchInstance changes one field of an instance on Rollcall, and updates r.state.
func patchInstance(ctx context.Context, c *remote.Client, r *registration, field, value string) error {
	body, err := c.Do(ctx, http.MethodPatch, remote.OperatorAPI+"/instances", r.parameters(remote.Query(field, value)))
	if err != nil {
		return err
	}
	defer body.Close()
	var changed opsv1.InstancesChanged
	if err := json.NewDecoder(body).Decode(&changed); err != nil {
		return c.ReadError(ctx, err)
	}
	if len(changed.Instances) == 0 {
		return errGone
	}
	r.adopt(&changed.Instances[0])
	return nil
}

var errGone = errors.New("the instance was changed, but is no longer registered")

// printAbsent prints the result of a change whose instance is not registered now.
func printAbsent(c *remote.Client, action string, r *registration) error {
	fmt.Fprintln(c.Notes, "the instance is not registered now; the change applies if it registers again within expiry.override-memory (default 60 s)")
	return printDone(c, action, r)
}
