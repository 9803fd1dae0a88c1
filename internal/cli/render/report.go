package render

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

const (
	// reportPause is the longest time between two reports. A server takes the command for lost after 45 s without one.
	reportPause = 10 * time.Second
	// reportTimeout limits one report, so that the next can go to another member in time.
	reportTimeout = 8 * time.Second
	// unknownPause is the time between two reports to a server that does not know them, such as Nacos.
	unknownPause = time.Minute
	// hangLimit is how long a pass may take before the file counts as out of date.
	hangLimit = 30 * time.Second
	// quietFailures is the number of failed reports in a row that get no warning.
	quietFailures = 3
)

// status is what the reports say about the file.
type status struct {
	isKnown     bool // a pass has ended
	polls       bool
	services    []opsv1.Service
	configs     []opsv1.ConfigKey
	stale, held fault
}

// fault is zero if there is none.
type fault struct {
	opsv1.RenderFault
	since time.Time
}

// followedBy returns the fault after a pass that began at a time and has found one, or none. It keeps its beginning even if the cause changes.
func (f fault) followedBy(found opsv1.RenderFault, began time.Time) fault {
	switch {
	case found.Cause == "":
		return fault{}
	case f.Cause == "":
		return fault{found, began}
	}
	return fault{found, f.since}
}

func (f fault) wire() *opsv1.RenderFault {
	if f.Cause == "" {
		return nil
	}
	f.For = time.Since(f.since).Milliseconds()
	return &f.RenderFault
}

func wireService(key rollcall.Service) *opsv1.Service {
	return &opsv1.Service{Namespace: key.Namespace, Group: key.Group, Service: key.Name}
}

func (c *config) wire() *opsv1.ConfigKey {
	return &opsv1.ConfigKey{Namespace: c.key.Namespace, Group: c.key.Group, DataID: c.key.DataID}
}

// judge notes whether the file is out of date after a pass, for the log and the reports alike. full is the view with all changes, and
// used the one that the program has got, if any.
func (r *renderer) judge(o *outcome, full, used *view) {
	next := status{isKnown: true, polls: r.polls, services: r.usedServices()}
	for _, c := range r.configs {
		next.configs = append(next.configs, *c.wire())
	}
	slices.SortFunc(next.configs, func(a, b opsv1.ConfigKey) int {
		return cmp.Or(strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Group, b.Group), strings.Compare(a.DataID, b.DataID))
	})
	stale := r.findUnreadable()
	if o.err != nil && stale.Cause == "" {
		stale = full.explain(o)
	}
	var held opsv1.RenderFault
	var heldErr error
	if key := used.frozen; key != nil {
		held = opsv1.RenderFault{Cause: opsv1.RenderEmpty, Service: wireService(*key)}
		heldErr = fmt.Errorf("it keeps the last list of %s, which has no available instance", key.Name)
	}
	next.stale, next.held = r.status.stale.followedBy(stale, r.passBegan), r.status.held.followedBy(held, r.passBegan)
	if err := cmp.Or(o.err, heldErr); err != nil || stale.Cause == "" { // what is unreadable has a warning of its own
		r.warn(r.file.path, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.passBegan = time.Time{}
	if !reflect.DeepEqual(r.status, next) {
		r.status = next
		offer(r.changed, struct{}{})
	}
}

// usedServices returns the services whose instances the file has. If there are none, it returns what the template asks for.
func (r *renderer) usedServices() (list []opsv1.Service) {
	keys := slices.Collect(maps.Keys(r.memory.lists))
	if len(keys) == 0 || r.memory.isInherited {
		keys = slices.AppendSeq(keys, maps.Keys(r.services))
	}
	if len(keys) == 0 {
		for key := range r.patterns {
			keys = append(keys, rollcall.Service(key))
		}
	}
	slices.SortFunc(keys, compareServices)
	for _, key := range slices.Compact(keys) {
		list = append(list, *wireService(key))
	}
	return list
}

// findUnreadable returns the fault of the first source whose changes do not arrive, or the zero value.
func (r *renderer) findUnreadable() (found opsv1.RenderFault) {
	for _, key := range slices.SortedFunc(maps.Keys(r.services), compareServices) {
		if err := r.services[key].watch.Err(); err != nil && r.memory.lists[key] != nil {
			r.noteError(err)
			return opsv1.RenderFault{Cause: opsv1.RenderUnreadable, Service: wireService(key)}
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.firstConfig(func(c *config) bool { return c.err != nil }); c != nil {
		found = opsv1.RenderFault{Cause: opsv1.RenderUnreadable, Config: c.wire()}
		if c.latest.Exists() && (errors.Is(c.err, errNoConfig) || errors.Is(c.err, errEncrypted)) {
			found.Cause = opsv1.RenderRefused
		}
		return found
	}
	isCutOff := r.isDisconnected
	for _, p := range r.patterns {
		r.noteError(p.err)
		isCutOff = isCutOff || p.err != nil
	}
	if isCutOff {
		found.Cause = opsv1.RenderUnreadable
	}
	return found
}

// explain returns the fault of a view that the program has not got.
func (v *view) explain(o *outcome) opsv1.RenderFault {
	refused := opsv1.RenderFault{Cause: opsv1.RenderRefused}
	c := v.refusedConfig()
	switch {
	case errors.Is(o.err, errUnsettled), errors.Is(o.err, rollcall.ErrForbidden), errors.Is(o.err, rollcall.ErrNotConnected):
		return opsv1.RenderFault{Cause: opsv1.RenderUnreadable}
	case v.empty != nil:
		return opsv1.RenderFault{Cause: opsv1.RenderEmpty, Service: wireService(*v.empty)}
	case c != nil && o.configsErr != nil:
		refused.Config, refused.MD5 = c.wire(), v.versions[c].MD5
	case o.listsErr == nil && len(v.newcomers) > 0:
		refused.Service = wireService(v.newcomers[0])
	default:
		isSame := func(a, b []Instance) bool {
			return slices.EqualFunc(a, b, func(a, b Instance) bool { return a.Address == b.Address && a.Weight == b.Weight })
		}
		keys := slices.SortedFunc(maps.Keys(v.lists), compareServices)
		if i := slices.IndexFunc(keys, func(key rollcall.Service) bool { return !maps.EqualFunc(v.lists[key], v.memory.lists[key], isSame) }); i >= 0 {
			refused.Service = wireService(keys[i])
		}
	}
	return refused
}

// keepReporting tells the server the state of the file after each change, and regularly, until ctx ends. It also notices first when
// the credentials expire, because a subscription makes few requests.
func (r *renderer) keepReporting(ctx context.Context, c *remote.Client) {
	failures, hasWorked := 0, false
	var failedAt time.Time
	for pause := time.Duration(0); ; {
		select {
		case <-r.changed:
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		pause = reportPause
		s := r.statusSince(failedAt)
		if !s.isKnown {
			continue
		}
		switch err := r.send(ctx, c, s, ""); {
		case ctx.Err() != nil:
			return
		case err == nil:
			failures, hasWorked = 0, true
			r.warn("reports", nil)
		case hasWorked && remote.RefusesCredentials(err):
			r.noteError(err)
			return
		case !hasWorked && knowsNoReports(err):
			sleep.For(ctx, unknownPause)
		default:
			failures++
			failedAt = time.Now()
			if failures <= quietFailures && !remote.RefusesCredentials(err) {
				pause = retryPause
			} else if failures == quietFailures+1 {
				r.warn("reports", fmt.Errorf("the server does not learn whether the file is current: %w", err))
			}
		}
	}
}

// statusSince returns the status for a server that has been reachable since a time. A command that has not reconnected yet after an
// outage is no problem of its own.
func (r *renderer) statusSince(reachable time.Time) status {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.status
	if s.stale.Cause == "" && !r.passBegan.IsZero() && time.Since(r.passBegan) >= hangLimit {
		s.stale = fault{opsv1.RenderFault{Cause: opsv1.RenderRefused}, r.passBegan}
	}
	if s.stale.since.Before(reachable) {
		s.stale.since = reachable
	}
	return s
}

func knowsNoReports(err error) bool {
	refused, ok := errors.AsType[*remote.StatusError](err)
	return remote.NotRollcall(err) || ok && refused.UnknownPath()
}

// reportExit sends the last report of the run, which has ended with err. Without it, the server takes the command for lost.
func (j *job) reportExit(ctx context.Context, err error) {
	exit := opsv1.RenderStopped
	switch {
	case remote.RefusesCredentials(err):
		return
	case err != nil:
		exit = opsv1.RenderFailed
	}
	if sendErr := j.send(context.WithoutCancel(ctx), j.client, j.status, exit); sendErr != nil && err == nil && j.status.isKnown && !knowsNoReports(sendErr) {
		j.note("warning: the server was not told of this stop, so it may open a problem: %v", sendErr)
	}
}

// send sends one report. After a failure, the next begins with another server.
func (j *job) send(ctx context.Context, c *remote.Client, s status, exit string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	if j.address == "" {
		j.address, err = localAddress(ctx, c)
	}
	if err == nil {
		host, _ := os.Hostname() // the address also tells machines apart
		err = c.Call(ctx, http.MethodPost, "/renders", nil, opsv1.RenderReport{
			File: j.file.name(), Host: host, Address: j.address, Run: j.runID, Exit: exit, Polls: s.polls,
			Services: s.services, Configs: s.configs, Stale: s.stale.wire(), Held: s.held.wire(),
		}, new(opsv1.Done))
	}
	if err != nil {
		c.Servers = slices.Concat(c.Servers[1:], c.Servers[:1])
	}
	return err
}

// localAddress returns the IP address from which this machine reaches a server. The server may only see that of a proxy.
func localAddress(ctx context.Context, c *remote.Client) (string, error) {
	var local atomic.Pointer[string]
	trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		host, _, _ := net.SplitHostPort(info.Conn.LocalAddr().String())
		local.Store(&host)
	}}
	err := c.Get(httptrace.WithClientTrace(ctx, trace), "/self", nil, new(opsv1.Self))
	if host := local.Load(); host != nil {
		return *host, nil
	}
	return "", err
}
