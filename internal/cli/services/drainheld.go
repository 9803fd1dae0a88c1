package services

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// undrained repeats a drain as a dry run. So Instances has those that are not drained now, and Objections the proxies
// that still call the others.
type undrained func() (opsv1.AddressChange, error)

// checkHeld fails if a drain has ended during its wait, or if a proxy does not follow it. Like subscribers that do not
// answer, a server that does not answer gives only a warning.
func (w *callerWait) checkHeld(ctx context.Context, c *remote.Client, find undrained) error {
	change, err := find()
	found := change.Instances
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		fmt.Fprintf(c.Notes, "warning: cannot tell whether the drain is still active: %v\n", err)
		return nil
	case len(found) == 0:
		noteUnwatched(c, slices.DeleteFunc(change.Unwatched, func(f opsv1.ProxyRefusal) bool {
			return slices.ContainsFunc(w.unwatched, func(named opsv1.ProxyRefusal) bool { return named.File == f.File && named.Address == f.Address })
		}))
		return changeDrain(w.consent, func(accepted confirm.Accepted) error {
			return checkOrWarn(c, proxyObjections(&change), accepted)
		})
	}
	names := make([]opsv1.ClientInstance, len(found))
	for n := range found {
		names[n] = found[n].ClientInstance
	}
	return drainEnded(c, names)
}

// changeDrain is [remote.Consent.Change] for a drain, which is in force when a proxy objects.
func changeDrain(consent *remote.Consent, change func(confirm.Accepted) error) error {
	err := consent.Change(change)
	objected, ok := errors.AsType[*remote.ObjectedError](err)
	if ok && !hasKind(objected.Objections, confirm.LastInstance) && hasKind(objected.Objections, confirm.StaleProxy) {
		objected.Outcome = "the drain stays active, but is not complete"
	}
	return err
}

// checkOrWarn is [confirm.Check]. If all objections are accepted, it prints them as warnings.
func checkOrWarn(c *remote.Client, found []confirm.Objection, accepted confirm.Accepted) error {
	if err := confirm.Check(found, accepted); err != nil {
		return err
	}
	for _, o := range found {
		fmt.Fprintln(c.Notes, "warning:", table.Printable(o.Why.Text))
	}
	return nil
}

func proxyObjections(change *opsv1.AddressChange) []confirm.Objection {
	return slices.DeleteFunc(remote.Objections(change.Objections), func(o confirm.Objection) bool { return o.Kind != confirm.StaleProxy })
}

// drainEnded returns the error for instances that are not drained after the wait.
func drainEnded(c *remote.Client, found []opsv1.ClientInstance) error {
	return fmt.Errorf("the drain is no longer active for %s. Either somebody ended the drain, or the process registered again; see `%s`",
		describeSome(found), c.Hint("history", []string{"--ip", found[0].IP}))
}

// describeSome names the first of one or more instances, and counts the others.
func describeSome(instances []opsv1.ClientInstance) string {
	first := &instances[0]
	return table.Printable(table.HostPort(first.IP, first.Port) + " of " + nameOf(first.Service) + andMore(len(instances)-1))
}

func andMore(count int) string {
	if count == 0 {
		return ""
	}
	return fmt.Sprintf(" and %d more", count)
}

// undrainedAt returns what an action on an address would still change. A dry run needs no permission
// but that of the drain.
func (d *drain) undrainedAt(ctx context.Context, c *remote.Client, action, address, namespace string) (opsv1.AddressChange, error) {
	form := remote.Query("address", address, "namespace", namespace, "dryRun", "true")
	if d.limit != "" {
		form.Set("for", "1s") // a longer limit would count as a change
	}
	var change opsv1.AddressChange
	err := c.Submit(ctx, http.MethodPost, "/address/"+action, form, &change)
	if isNotFound(err) { // the instances have left
		return change, nil
	}
	addProxyObjections(&change)
	return change, err
}

// undrainedInstance is like [drain.undrainedAt] for the one instance of the command.
func (d *drain) undrainedInstance(ctx context.Context, c *remote.Client) (opsv1.AddressChange, error) {
	own := opsv1.ClientInstance{
		Service: opsv1.Service{Namespace: c.NamespaceID(), Group: d.service.group, Service: d.service.name},
		IP:      d.instance.host, Port: int32(d.instance.number), Cluster: d.cluster,
	}
	isOther := func(i opsv1.ClientInstance) bool {
		return i.Service != own.Service || i.Port != own.Port || i.Cluster != own.Cluster
	}
	change, err := d.undrainedAt(ctx, c, "drain", d.instance.String(), own.Namespace)
	if !lacksCall(ctx, c, err) {
		change.Instances = slices.DeleteFunc(change.Instances, func(i opsv1.AddressInstance) bool { return isOther(i.ClientInstance) })
		change.Unwatched = slices.DeleteFunc(change.Unwatched, func(r opsv1.ProxyRefusal) bool { return r.Instance.Service != own.Service })
		change.Objections = slices.DeleteFunc(change.Objections, func(o opsv1.Objection) bool {
			return !slices.ContainsFunc(change.Refusals, func(r opsv1.ProxyRefusal) bool { return !isOther(r.Instance) && o.Subject == r.Address+":"+r.File })
		})
		return change, err
	}
	listed, err := d.lookUpAddress(ctx, c)
	if slices.ContainsFunc(listed, func(in *rollcall.Instance) bool { return in.Cluster == own.Cluster && in.Weight > 0 }) {
		return opsv1.AddressChange{Instances: []opsv1.AddressInstance{{ClientInstance: own}}}, nil
	}
	return opsv1.AddressChange{}, err
}
