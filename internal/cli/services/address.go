package services

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// addressAction is the form of drain, undrain, disable and enable that has only an address.
type addressAction struct {
	cmd     *cobra.Command
	dryRun  bool
	consent *remote.Consent // nil if the action takes nothing out of traffic
	at      endpoint        // set by run
	network netip.Prefix    // set by applies; valid if the address is a network
	command []string        // of `drain ADDRESS -- COMMAND`
}

// addAddressForm lets a command take an address without a service.
func addAddressForm(p *program.Process, cmd *cobra.Command) *addressAction {
	a := &addressAction{cmd: cmd}
	name := cmd.Name()
	cmd.Use = name + " [SERVICE] IP[:PORT]"
	cmd.Args = program.Args(1, 2)
	cmd.Long += `

If you omit SERVICE, the command applies to a whole machine (IP), or to a process with all its
ports (IP:PORT). It covers all namespaces unless you specify one. The history records a single entry.`
	cmd.Example += "\n  rollcall " + name + " --dry-run 10.0.0.7\n  rollcall " + name + " 10.0.0.7:20880"
	cmd.Flags().BoolVar(&a.dryRun, "dry-run", false, "List the affected instances, but change nothing. Cannot be used with SERVICE.")
	if name == "drain" || name == "disable" {
		a.consent = remote.NewConsent(p, cmd, name)
	}
	return a
}

// applies reports whether the arguments have only an address. It refuses the flags of the other form. It rewrites
// a network in args to its standard spelling.
func (a *addressAction) applies(args []string) (isWhole bool, err error) {
	if len(args) > 1 && a.keeps() && looksLikeAddress(args[0]) {
		return false, program.Usagef("drain: %q and %q need a command each; %s", args[0], args[1], maintenanceAdvice)
	}
	others := []string{"dry-run", "keep"}
	if a.cmd.Name() != "drain" {
		others = append(others, "yes", "accept")
	}
	advice := "this flag applies only to a whole machine or process; omit the service"
	if len(args) == 1 {
		others = []string{"group", "cluster", "deregister", "weight"}
		advice = "this flag applies only to a single instance; name a service before the address"
	}
	for _, name := range others {
		if a.cmd.Flags().Changed(name) {
			return false, program.Usagef("%s: %s", name, advice)
		}
	}
	if len(args) == 1 {
		args[0], err = a.readNetwork(args[0])
	}
	return len(args) == 1, err
}

// namespace returns the namespace to which the action is limited; empty for all.
func (a *addressAction) namespace(c *remote.Client) string {
	if a.cmd.Flags().Changed(remote.FlagNamespace) {
		return c.NamespaceID()
	}
	return c.Namespace
}

// within is like namespace, but is also empty if the user has asked for all namespaces.
func (a *addressAction) within(c *remote.Client) string {
	if c.Namespace == remote.AllNamespaces {
		return ""
	}
	return a.namespace(c)
}

// parseWholeAddress parses the address of a machine or a process. A host name without a port would be a service.
func parseWholeAddress(text string) (at endpoint, ok bool) {
	at, err := parseAddress(text)
	_, ipErr := netip.ParseAddr(at.host)
	return at, err == nil && (at.port != "" || ipErr == nil)
}

// run carries out an action of the operator API at an address, and prints the result. options are further parameters.
func (a *addressAction) run(ctx context.Context, c *remote.Client, action, address string, options url.Values) (change opsv1.AddressChange, err error) {
	var isAddress bool
	a.at, isAddress = parseWholeAddress(address)
	switch {
	case a.network.IsValid():
		a.at = endpoint{host: address}
	case isAddress:
	case a.keeps():
		return change, program.Usagef("drain: %q is not an address; %s", address, maintenanceAdvice)
	case action == "undrain":
		return change, program.Usagef("undrain: %q is not an address; %s, or `rollcall undrain SERVICE IP:PORT`", address, maintenanceAdvice)
	default:
		return change, program.Usagef("%s: %q is not an address; write `rollcall %[1]s SERVICE IP:PORT`, or only IP or IP:PORT", a.cmd.Name(), address)
	}
	send := func(dryRun bool) (done opsv1.AddressChange, err error) {
		form := remote.Query("address", address, "namespace", a.namespace(c), "dryRun", strconv.FormatBool(dryRun))
		form.Set("refuseAtOnce", "true") // the command waits, so that it can say why
		maps.Copy(form, options)
		if a.consent != nil {
			a.consent.AddTo(form, "confirm")
		}
		err = c.Submit(ctx, http.MethodPost, "/address/"+action, form, &done)
		return done, err
	}
	if a.dryRun || a.consent == nil {
		change, err = send(a.dryRun)
	} else {
		err = changeDrain(a.consent, func(confirm.Accepted) (err error) {
			change, err = a.sendAfterWaits(ctx, c, send)
			return err
		})
	}
	if err != nil {
		return change, err
	}
	if err := a.show(c, &change); err != nil {
		return change, err
	}
	if action != "undrain" && action != "enable" {
		noteGaps(c, &change)
		noteSharedConnection(c, a.at, change.Instances)
	}
	if a.dryRun {
		a.predictRefusal(c, &change)
		return change, nil
	}
	if change.Forbidden > 0 {
		return change, fmt.Errorf("%d of the instances at %s stayed unchanged, because you have no write permission for their services", change.Forbidden, a.at)
	}
	return change, nil
}

func (a *addressAction) show(c *remote.Client, change *opsv1.AddressChange) error {
	return c.Show(change, func(w io.Writer) { addressRows(w, a.cmd.Name(), change) })
}

// maxNamedServices limits the services that a warning names. The table above it has all.
const maxNamedServices = 5

// describeLast names the services that an action leaves without an available instance.
func describeLast(instances []opsv1.AddressInstance) string {
	var names []string
	for _, i := range instances {
		if i.Last {
			names = append(names, table.Printable(nameOf(i.Service)))
		}
	}
	names = slices.Compact(names)
	named := min(len(names), maxNamedServices)
	return strings.Join(names[:named], ", ") + andMore(len(names)-named)
}

func isLast(i opsv1.AddressInstance) bool { return i.Last }

// predictRefusal says after a dry run why the real run would not succeed.
func (a *addressAction) predictRefusal(c *remote.Client, change *opsv1.AddressChange) {
	if len(change.Awaited) > 0 {
		fmt.Fprintf(c.Notes, "note: this command would first wait for %s to reconnect\n", describeInterrupted(change.Awaited))
	}
	if a.consent != nil {
		a.consent.Preview(remote.Objections(change.Objections))
	}
	if change.Forbidden > 0 {
		fmt.Fprintf(c.Notes, "warning: this command would fail, because you have no write permission for %d of the instances at %s\n", change.Forbidden, a.at)
	}
}

// noteWhyLast says why the services that an action would empty have no other available instance.
func noteWhyLast(c *remote.Client, change *opsv1.AddressChange) {
	switch {
	case len(change.Awaited) > 0:
		fmt.Fprintf(c.Notes, "%s did not reconnect in time, or did not stay\n", describeInterrupted(change.Awaited))
	case change.OthersDrained == 1:
		fmt.Fprintf(c.Notes, "1 other instance is drained; see `%s`\n", c.Hint("maintenance", nil))
	case change.OthersDrained > 1:
		fmt.Fprintf(c.Notes, "%d other instances are drained; see `%s`\n", change.OthersDrained, c.Hint("maintenance", nil))
	}
}

func changedRows(w io.Writer, change *opsv1.AddressChange) {
	if len(change.Instances) > 0 {
		table.Row(w, "INSTANCE", "APPLICATION", "NAMESPACE", "SERVICE", "REMARK")
	}
	for _, i := range change.Instances {
		remark := ""
		if i.Last {
			remark = "last available"
		}
		table.Row(w, table.HostPort(i.IP, i.Port), i.Application, i.Namespace, nameOf(i.Service), remark)
	}
}

func addressRows(w io.Writer, action string, change *opsv1.AddressChange) {
	if len(change.Applications) > 0 {
		impactRows(w, change)
	} else {
		changedRows(w, change)
	}
	outcome := "changed"
	ending := "has ended"
	if change.DryRun {
		ending = "would end"
		outcome = "would change"
	}
	fmt.Fprintf(w, "%s: %d %s, %d unchanged", action, len(change.Instances), outcome, change.Unchanged)
	if change.Forbidden > 0 {
		fmt.Fprintf(w, ", %d not permitted", change.Forbidden)
	}
	fmt.Fprintln(w)
	for i := range change.Ended {
		m := &change.Ended[i]
		fmt.Fprintf(w, "the maintenance of %s %s\n", table.Printable(addressOfMark(m)+detailsOfMark(m)), ending)
	}
}
