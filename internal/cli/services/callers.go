package services

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

const (
	// pollingWait is long enough for SDKs that poll every 10 s, and for Dubbo. It is also the longest time for which the
	// server waits for acknowledgements.
	pollingWait = 10 * time.Second
	// springWait adds the cache of Spring Cloud LoadBalancer, and gatewayWait covers a gateway that polls every 30 s.
	// Both are for a server that does not know the callers.
	springWait  = pollingWait + 35*time.Second
	gatewayWait = 40 * time.Second
)

// callerWait is the wait of a drain. The server waits for the acknowledgements. The command waits for the caches,
// so that a restart of the server does not cut that time short.
type callerWait struct {
	// fixed is the value of --wait, if isFixed.
	fixed   time.Duration
	isFixed bool
	limit   time.Duration // of the drain; 0 for none
	consent *remote.Consent
	// metadata is that of an instance that was drained by its weight; nil if it is not known.
	metadata map[string]string
	// unwatched has the files that the answer to the drain has named.
	unwatched []opsv1.ProxyRefusal
}

// parameter returns the value of the parameter wait.
func (w *callerWait) parameter() string {
	if w.isFixed {
		return ""
	}
	return "push"
}

// await is [callerWait.pause], and then checks that the drain still holds.
func (w *callerWait) await(ctx context.Context, c *remote.Client, callers *opsv1.Callers, find undrained) error {
	err := w.pause(ctx, c, callers)
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("%w. The drain stays active", err)
	case err != nil || w.isSkipped():
		return err
	}
	return w.checkHeld(ctx, c, find)
}

func (w *callerWait) isSkipped() bool { return w.isFixed && w.fixed == 0 }

// pause says how long it waits and why, and waits. callers is nil if the server has said nothing about them.
func (w *callerWait) pause(ctx context.Context, c *remote.Client, callers *opsv1.Callers) error {
	if callers != nil {
		noteAcknowledgements(c, callers)
	}
	d, why := w.duration(callers)
	if w.limit != 0 && w.limit <= d {
		return fmt.Errorf("the drain would expire after %v, but waiting for the callers takes %v; give a longer --for", w.limit, d)
	}
	if callers != nil && callers.Shortened {
		fmt.Fprintln(c.Notes, "warning: with this time limit, the wait is too short for callers that poll, such as APISIX. To wait for them, give --for 2m or more")
	}
	if d == 0 {
		return nil
	}
	fmt.Fprintf(c.Notes, "waiting %v%s\n", d, why)
	if !sleep.For(ctx, d) {
		return context.Cause(ctx)
	}
	return nil
}

// predictFailure warns in a dry run if the time limit does not outlast the wait.
func (w *callerWait) predictFailure(c *remote.Client) {
	switch {
	case w.limit == 0:
	case w.isFixed && w.limit <= w.fixed:
		fmt.Fprintln(c.Notes, "warning: this command would fail, because --for must be longer than --wait")
	case !w.isFixed && w.limit <= springWait:
		fmt.Fprintln(c.Notes, "warning: this command may fail, because --for must be longer than the wait for the callers (10s, or 40s for Spring Cloud)")
	}
}

func (w *callerWait) duration(callers *opsv1.Callers) (d time.Duration, why string) {
	const spring = ", because Spring Cloud callers cache instance lists for up to 35s. " +
		"If all your callers set spring.cloud.loadbalancer.cache.enabled=false, --wait 3s is enough"
	const others = " for the callers to refresh their caches and finish their calls; --wait overrides this time"
	switch {
	case w.isFixed:
		return w.fixed, ""
	case callers == nil && (w.metadata == nil || w.metadata["preserved.register.source"] == "SPRING_CLOUD"):
		return springWait, spring
	case callers == nil && (w.metadata["dubbo"] != "" || w.metadata["dubbo.metadata.storage-type"] != ""):
		return pollingWait, others
	case callers == nil:
		return gatewayWait, others
	}
	remaining := (time.Duration(callers.RemainingMillis) * time.Millisecond).Round(time.Second)
	if callers.Cache == opsv1.CacheSpringCloud {
		return remaining, spring
	}
	return remaining, others
}

func noteAcknowledgements(c *remote.Client, callers *opsv1.Callers) {
	switch {
	case callers.Pending > 0:
		fmt.Fprintf(c.Notes, "warning: %d of %d subscriptions have not acknowledged the drain, so their clients may keep calling. To list these clients, run `rollcall why SERVICE`\n",
			callers.Pending, callers.Subscribers)
	case callers.Subscribers > 0 && len(callers.Unanswered) == 0:
		fmt.Fprintf(c.Notes, "all subscriptions (%d) have acknowledged the drain\n", callers.Subscribers)
	}
	if len(callers.Unanswered) > 0 {
		fmt.Fprintf(c.Notes, "warning: some members did not answer (%s), so their subscribers may not know about the drain\n",
			table.Printable(strings.Join(callers.Unanswered, ", ")))
	}
}

// noteGaps warns of the calls that a drain or a disable does not stop.
func noteGaps(c *remote.Client, change *opsv1.AddressChange) {
	if slices.ContainsFunc(change.Instances, isLast) {
		fmt.Fprintf(c.Notes, "warning: this leaves %s without an available instance. Most calls will fail, but some clients ignore an empty list and keep calling\n", describeLast(change.Instances))
	}
	noteUnwatched(c, change.Unwatched)
	noteLastOfSubsets(c, change.Instances)
	noteOtherNamespaces(c, change)
	if n := slices.IndexFunc(change.Instances, func(i opsv1.AddressInstance) bool { return i.MirroredFrom != "" }); n >= 0 {
		fmt.Fprintf(c.Notes, "warning: this instance is mirrored from %s, and clients of that server still call it; drain it there, too\n", table.Printable(change.Instances[n].MirroredFrom))
	}
	if len(change.OtherPorts) > 0 {
		fmt.Fprintf(c.Notes, "warning: the application runs several times on this machine, so Rollcall cannot tell which HTTP and Dubbo ports belong together. These ports still receive calls: %s\n",
			strings.Trim(fmt.Sprint(change.OtherPorts), "[]"))
	}
}

// noteUnwatched names the proxies whose `rollcall render` has gone.
func noteUnwatched(c *remote.Client, files []opsv1.ProxyRefusal) {
	for _, f := range files {
		fmt.Fprintln(c.Notes, table.Printable(fmt.Sprintf("warning: no `rollcall render` keeps %s at %s current, so that proxy may still call %s",
			f.File, f.Address, describeSome([]opsv1.ClientInstance{f.Instance}))))
	}
}

// noteLastOfSubsets warns of the instances that are the last of a cluster, a protocol or a revision.
func noteLastOfSubsets(c *remote.Client, instances []opsv1.AddressInstance) {
	for _, subset := range []struct{ name, callers string }{
		{"cluster", "that use only this cluster"},
		{"protocol", "that use only this protocol"},
		{"revision", "that need an interface which only this Dubbo revision provides"},
	} {
		var last []opsv1.ClientInstance
		for _, i := range instances {
			if i.LastOf == subset.name {
				last = append(last, i.ClientInstance)
			}
		}
		if len(last) > 0 {
			fmt.Fprintf(c.Notes, "warning: %s is the last available instance of its %s. Callers %s will fail\n", describeSome(last), subset.name, subset.callers)
		}
	}
}

// noteOtherNamespaces names the instances that the namespace of a command leaves in traffic.
func noteOtherNamespaces(c *remote.Client, change *opsv1.AddressChange) {
	byNamespace := map[string][]opsv1.ClientInstance{}
	for _, i := range change.ElsewhereInstances {
		byNamespace[i.Namespace] = append(byNamespace[i.Namespace], i)
	}
	for _, namespace := range slices.Sorted(maps.Keys(byNamespace)) {
		fmt.Fprintf(c.Notes, "warning: in namespace %s, calls still reach %s; -n '*' covers all namespaces\n", table.Printable(namespace), describeSome(byNamespace[namespace]))
	}
	if hidden := change.Elsewhere - len(change.ElsewhereInstances); hidden > 0 {
		fmt.Fprintf(c.Notes, "warning: instances at this address (%d) still receive calls in other namespaces. You have no permission to see them\n", hidden)
	}
}

// noteSharedConnection warns if a process has other applications on other ports. They may be programs of their own.
func noteSharedConnection(c *remote.Client, at endpoint, instances []opsv1.AddressInstance) {
	isAtPort := map[string]bool{}
	for _, i := range instances {
		if i.Port == int32(at.number) {
			isAtPort[i.Application] = true
		}
	}
	var others []opsv1.ClientInstance
	for _, i := range instances {
		if !isAtPort[i.Application] {
			others = append(others, i.ClientInstance)
		}
	}
	if len(isAtPort) > 0 && len(others) > 0 {
		fmt.Fprintf(c.Notes, "note: the command also applies to %s, which the same client has registered. To change only one instance, name its service before the address\n", describeSome(others))
	}
}
