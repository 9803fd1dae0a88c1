package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// mustRunFlags are the flags of `rollcall must-run`.
type mustRunFlags struct {
	group string
	off   bool
}

// MustRunCommand returns `rollcall must-run`.
func MustRunCommand(p *program.Process) *cobra.Command {
	var f mustRunFlags
	cmd := remote.Command(p, &cobra.Command{
		Use:   "must-run [APPLICATION]",
		Short: "Turn on outage alerts for an application without callers, such as a gateway",
		Long: `Mark an application as must-run. Rollcall then reports a problem whenever the application has no
available process, even if nothing calls it. If the last process crashed or became unreachable, the
problem is critical after 10 s. After a graceful shutdown, the problem is a warning after 1 minute
and critical after 5 minutes.

You need write permission for the application's services. Without APPLICATION, the command lists the
must-run applications.`,
		Example: `  rollcall must-run --namespace prod gateway
  rollcall must-run --off gateway
  rollcall must-run`,
		Args: program.NonEmptyArgs(0, 1),
	}, f.run)
	cmd.Flags().StringVarP(&f.group, "group", "g", remote.DefaultGroup, "The `group` of the application.")
	cmd.Flags().BoolVar(&f.off, "off", false, "Turn must-run off for the application.")
	return cmd
}

func (f *mustRunFlags) run(ctx context.Context, c *remote.Client, args []string) error {
	switch {
	case len(args) == 0 && f.off:
		return program.Usagef("--off requires an application name")
	case len(args) == 0:
		return listMustRun(ctx, c)
	}
	app := opsv1.ApplicationName{Namespace: c.NamespaceID(), Group: f.group, Application: args[0]}
	scope := opsv1.SilenceScope{Namespace: app.Namespace, Group: app.Group, Application: app.Application}
	var list opsv1.MustRunList
	if err := c.Get(ctx, "/must-run", nil, &list); err != nil {
		return err
	}
	isMarked := slices.ContainsFunc(list.Marks, func(mark opsv1.MustRun) bool { return mark.ApplicationName == app })
	method, result := http.MethodPut, "must run"
	switch {
	case f.off && isMarked:
		method, result = http.MethodDelete, "need not run"
	case f.off:
		method, result = http.MethodDelete, "was not marked as must-run; `rollcall must-run` lists the marked applications"
	default:
		warnOfUnknownScope(ctx, c, scope) // it is marked anyway, because it may start later
	}
	if err := c.Submit(ctx, method, "/must-run", remote.Query("namespace", app.Namespace, "group", app.Group, "application", app.Application), &list); err != nil {
		return err
	}
	return c.Show(list, func(w io.Writer) { fmt.Fprintf(w, "%s %s\n", table.Printable(app.Application), result) })
}

func listMustRun(ctx context.Context, c *remote.Client) error {
	var list opsv1.MustRunList
	if err := c.Get(ctx, "/must-run", nil, &list); err != nil {
		return err
	}
	if namespace := givenNamespace(c); namespace != "" && namespace != "*" {
		list.Marks = slices.DeleteFunc(list.Marks, func(mark opsv1.MustRun) bool { return mark.Namespace != namespace })
	}
	return c.Show(list, func(w io.Writer) {
		if len(list.Marks) == 0 {
			fmt.Fprintln(w, "no application is marked as must-run")
			return
		}
		table.Row(w, "APPLICATION", "NAMESPACE", "GROUP", "SINCE", "BY")
		for _, mark := range list.Marks {
			table.Row(w, mark.Application, mark.Namespace, mark.Group, table.Stamp(mark.Since), mark.By)
		}
	})
}
