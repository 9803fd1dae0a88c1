package services

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

func EnableCommand(p *program.Process) *cobra.Command {
	return changeCommand(p, &cobra.Command{
		Use:   "enable SERVICE IP:PORT",
		Short: "Have look-ups return an instance again",
		Long:  "Have look-ups return an instance again that `rollcall disable` or its client disabled.",
	}, "enabled", func([]string) (string, error) { return "true", nil })
}

func DisableCommand(p *program.Process) *cobra.Command {
	return changeCommand(p, &cobra.Command{
		Use:   "disable SERVICE IP:PORT",
		Short: "Have look-ups leave an instance out",
		Long: `Have look-ups leave an instance out, whatever its client registers. It stays
registered. ` + "`rollcall enable`" + ` or ` + "`rollcall reset`" + ` takes it back.`,
	}, "enabled", func([]string) (string, error) { return "false", nil })
}

func LabelCommand(p *program.Process) *cobra.Command {
	return changeCommand(p, &cobra.Command{
		Use:   "label SERVICE IP:PORT KEY=VALUE|KEY-...",
		Short: "Change the metadata of an instance",
		Long: `Set entries of the metadata of an instance, or remove them with a hyphen behind the
key. The other entries stay those of its client. ` + "`rollcall reset`" + ` takes it back.`,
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
				return "", fmt.Errorf("%q is neither KEY=VALUE nor KEY-", word)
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

// changeCommand completes a command that changes one field of an instance. value returns
// what to send for the words behind the instance.
func changeCommand(p *program.Process, cmd *cobra.Command, field string, value func(words []string) (string, error)) *cobra.Command {
	if cmd.Args == nil {
		cmd.Args = program.Args(2, 2)
	}
	cmd.ValidArgsFunction = program.Completer(p, completeInstance)
	r := registration{}
	cmd.Flags().StringVar(&r.cluster, "cluster", "DEFAULT", "The cluster of the service that it is in.")
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		text, err := value(args[2:])
		if err != nil {
			return &program.UsageError{Err: err}
		}
		if err := r.read(c, args, nil); err != nil {
			return err
		}
		return changeInstance(ctx, c, &r, field, text)
	})
}

// changeInstance changes one field of an instance.
func changeInstance(ctx context.Context, c *remote.Client, r *registration, field, value string) error {
	body, err := c.Do(ctx, http.MethodPatch, remote.OperatorAPI+"/instances", remote.Query(
		"namespace", c.Namespace, "group", r.service.group, "service", r.service.name,
		"instance", r.instance.String()+"/"+r.cluster, field, value))
	if err != nil {
		return err
	}
	defer body.Close()
	var changed opsv1.InstancesChanged
	if err := json.NewDecoder(body).Decode(&changed); err != nil {
		return c.ReadError(ctx, err)
	}
	if len(changed.Instances) == 0 {
		return errors.New("the instance was changed and is gone now")
	}
	return printDone(c, "changed", r)
}
