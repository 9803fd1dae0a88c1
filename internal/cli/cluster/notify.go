package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// NotifyCommand returns `rollcall notify`.
func NotifyCommand(p *program.Process) *cobra.Command {
	test := remote.Command(p, &cobra.Command{
		Use:   "test [TARGET]",
		Short: "Send a test notification and show the response",
		Long: `Send a test message to each target in the server setting notify.targets, and show the responses.
Give a target's name to test only that target. The leader sends the message, as it does for real
notifications. Only administrators may run this command. The exit code is 1 if any message was not
delivered.`,
		Example: `  rollcall notify test
  rollcall notify test dingtalk`,
		Args: program.Args(0, 1),
	}, testTargets)
	return program.Subcommands(&cobra.Command{
		Use:   "notify",
		Short: "Test the notifications to chats and webhooks",
		Long: `Test the chats and webhooks that receive notifications of problems and changes. They are configured
in the server setting notify.targets.`,
		Example: `  rollcall notify test`,
	}, test)
}

func testTargets(ctx context.Context, c *remote.Client, args []string) error {
	target := ""
	if len(args) > 0 {
		target = args[0]
	}
	var answer opsv1.NotifyTest
	err := c.Submit(ctx, http.MethodPost, "/notify/test", remote.Query("target", target), &answer)
	if err != nil {
		return err
	}
	if len(answer.Results) == 0 {
		return errors.New("the server has no notification targets; add notify.targets to its settings file, and restart it with --config FILE")
	}
	err = c.Show(answer, func(w io.Writer) {
		table.Row(w, "TARGET", "FORMAT", "STATUS", "RESULT", "ANSWER")
		for _, r := range answer.Results {
			status := ""
			if r.Status != 0 {
				status = strconv.Itoa(r.Status)
			}
			table.Row(w, r.Target, r.Format, status, cmp.Or(r.Error, "delivered"), r.Answer)
		}
	})
	for _, r := range answer.Results {
		if r.Warning != "" {
			fmt.Fprintf(c.Notes, "warning: target %s: %s\n", table.Printable(r.Target), table.Printable(r.Warning))
		}
	}
	if err == nil && slices.ContainsFunc(answer.Results, func(r opsv1.NotifyResult) bool { return r.Error != "" }) {
		return program.ErrReported
	}
	return err
}
