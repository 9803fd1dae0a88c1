package render

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

const (
	// confirmLimit is how long a push waits for its pass. It then counts as refused until a repeat succeeds.
	confirmLimit = 15 * time.Second
	// namespaceFilter begins the filter that chooses the namespace of a service.
	namespaceFilter = "@namespace="
)

var errHeld = errors.New("no instance is available, so the last list stays")

// service is a service that the template uses.
type service struct{ watch *rollcall.Watch }

// lists has the results of the template's calls for one service, by their arguments.
type lists map[string][]Instance

// parseService reads NAME or GROUP@@NAME, and the filter for the namespace. It returns the other filters.
func (v *view) parseService(name string, filters []string) (key rollcall.Service, others []string, err error) {
	key = rollcall.Service{Group: remote.DefaultGroup, Name: strings.TrimSpace(name)}
	if group, plain, ok := strings.Cut(key.Name, "@@"); ok {
		key.Group, key.Name = cmp.Or(group, key.Group), plain
	}
	for _, filter := range filters {
		namespace, isNamespace := strings.CutPrefix(filter, namespaceFilter)
		switch {
		case !strings.Contains(filter, "="):
			return key, nil, fmt.Errorf("%q is not a filter such as version=2", filter)
		case !isNamespace && strings.HasPrefix(filter, "@") && !strings.HasPrefix(filter, "@cluster="):
			return key, nil, fmt.Errorf("%q is an unknown filter; those with @ are @cluster=NAME and @namespace=ID", filter)
		case !isNamespace:
			others = append(others, filter)
		case namespace == "" || key.Namespace != "" || strings.Contains(namespace, "*"):
			return key, nil, fmt.Errorf("%q: name exactly one namespace", filter)
		default:
			key.Namespace = namespace
		}
	}
	key.Namespace, err = v.namespaceID(v.ctx, key.Namespace)
	return key, others, err
}

// connect creates the client for services when the template first needs it.
func (r *renderer) connect(ctx context.Context) (err error) {
	if r.sdk != nil {
		return nil
	}
	if r.sdk, err = rollcall.New(r.options...); err == nil {
		r.running.Go(func() { r.followStatus(ctx) })
	}
	return err
}

// followStatus notes when the lists may be out of date. It closes the client when ctx ends.
func (r *renderer) followStatus(ctx context.Context) {
	defer r.sdk.Close()
	wasConnected := false
	for status := range r.sdk.StatusChanges(ctx) {
		isConnected := status.State == rollcall.Connected
		wasConnected = wasConnected || isConnected
		if !wasConnected || ctx.Err() != nil {
			continue
		}
		r.mu.Lock()
		isNews := r.isDisconnected == isConnected
		r.isDisconnected = !isConnected
		r.mu.Unlock()
		if isNews && isConnected {
			r.warn("server", nil)
			r.request()
		} else if isNews {
			r.warn("server", errors.New("not connected, so the lists stay as they are"))
			r.request()
		}
	}
}

// subscribe begins to follow a service, without waiting for its list.
func (r *renderer) subscribe(ctx context.Context, key rollcall.Service) (*service, error) {
	if s := r.services[key]; s != nil {
		return s, nil
	}
	if err := r.connect(ctx); err != nil {
		return nil, err
	}
	watch, err := r.sdk.Watch(ctx, key, rollcall.WithAsync())
	if err != nil {
		return nil, r.client.WithAdvice(ctx, err)
	}
	watch.OnUpdate(func(rollcall.Update) { r.request() })
	s := &service{watch}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.services[key] = s
	return s, nil
}

// snapshot returns the state of a service in v.
func (v *view) snapshot(key rollcall.Service) (*rollcall.Snapshot, error) {
	if snapshot := v.snapshots[key]; snapshot != nil {
		return snapshot, nil
	}
	s, err := v.subscribe(v.ctx, key)
	if err != nil {
		return nil, err
	}
	snapshot := s.watch.Snapshot()
	if snapshot.Source() == rollcall.FromNowhere {
		limited, cancel := v.client.RequestContext(v.ctx)
		defer cancel()
		known, err := v.sdk.Watch(limited, key) // it shares the subscription, and waits for the answer
		if err != nil {
			return nil, v.client.WithAdvice(v.ctx, err)
		}
		snapshot = known.Snapshot()
		_ = known.Close() // it does not fail
	}
	v.snapshots[key] = snapshot
	return snapshot, nil
}

// list returns the instances that may get calls. It never returns none: the last list stays, or the template fails. If the name
// comes from the function services, the template is instead executed again without that service.
func (v *view) list(name string, withNames bool, given []string) ([]Instance, error) {
	key, filters, err := v.parseService(name, given)
	if err != nil {
		return nil, err
	}
	snapshot, err := v.snapshot(key)
	if err != nil {
		return nil, v.unlessLenient(err)
	}
	list, skipped := selectInstances(snapshot, withNames, filters)
	if v.isLenient {
		return list, nil
	}
	call := fmt.Sprintf("%t %q", withNames, filters)
	var held error
	if len(list) == 0 {
		list = slices.Clone(v.memory.lists[key][call])
		isLeaving, isOffered := v.offered[key]
		switch {
		case list == nil && isOffered:
			v.unusable[key] = true
			return nil, nil
		case list == nil:
			v.empty = &key
			return nil, errors.Join(errNoInstance(name, withNames, given), skipped)
		case !isLeaving:
			v.frozen = cmp.Or(v.frozen, &key)
		}
		held = errHeld
		v.held[key] = held
	}
	if v.lists[key] == nil {
		v.lists[key] = lists{}
	}
	v.lists[key][call] = list
	subject := describeService(name, given)
	v.warnings[subject] = errors.Join(v.services[key].watch.Err(), held, skipped)
	return v.withMetaWarnings(subject, list), nil
}

// withMetaWarnings returns a copy of a list whose Meta warns of the values that it replaces.
func (v *view) withMetaWarnings(subject string, list []Instance) []Instance {
	list = slices.Clone(list)
	for i := range list {
		in := &list[i]
		in.Meta = func(key string, fallback any) any {
			v.metaKeys[key] = true
			text := in.metadata(key)
			value, ok := plainValue(text, fallback)
			if !ok && text != "" {
				v.warnings[fmt.Sprintf("%s, instance %s, metadata %q", subject, in.Address, key)] = errNotPlain(fallback)
			}
			return value
		}
	}
	return list
}

func describeService(name string, filters []string) string {
	return strings.Join(append([]string{"service", name}, filters...), " ")
}

// errNoInstance says that a list is empty. It does not advise count for a list with host names, which count would take for empty.
func errNoInstance(name string, withNames bool, filters []string) error {
	err := fmt.Errorf("%s has no available instance", describeService(name, filters))
	if advice := groupAdvice(name); advice != nil {
		return fmt.Errorf("%w; %w", err, advice)
	}
	if withNames {
		return err
	}
	arguments := strconv.Quote(name)
	for _, filter := range filters {
		arguments += " " + strconv.Quote(filter)
	}
	return fmt.Errorf("%w; to allow that, write {{if count %s}}", err, arguments)
}

// groupAdvice returns advice for a name that is written like that of a configuration, or nil.
func groupAdvice(name string) error {
	group, plain, ok := strings.Cut(name, "/")
	if !ok || strings.Contains(name, "@@") {
		return nil
	}
	return fmt.Errorf("a slash is part of a service's name; for a service of the group %s, write %q", group, group+"@@"+plain)
}

// count returns the number of instances that the function instances would return, or 0.
func (v *view) count(name string, given ...string) (int, error) {
	key, filters, err := v.parseService(name, given)
	if err != nil {
		return 0, err
	}
	snapshot, err := v.snapshot(key)
	if err != nil {
		return 0, v.unlessLenient(err)
	}
	list, warning := selectInstances(snapshot, false, filters)
	switch {
	case len(list) > 0: // the template goes on to the list, which warns
		warning = nil
	case snapshot.Len() == 0:
		warning = groupAdvice(name)
	}
	v.warnings["count of "+describeService(name, given)] = warning
	return len(list), nil
}

// unlessLenient returns nil for a service that a lenient view may skip. Without a server, each would wait for its timeout.
func (v *view) unlessLenient(err error) error {
	if v.isLenient && errors.Is(err, rollcall.ErrForbidden) {
		return nil
	}
	return err
}

// confirm decides how the SDK answers a push.
func (r *renderer) confirm(ctx context.Context, key rollcall.Service) error {
	ctx, cancel := context.WithTimeout(ctx, confirmLimit)
	defer cancel()
	o, err := r.await(ctx)
	if err == nil {
		err = cmp.Or(o.listsErr, o.held[key])
	}
	if err == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.services[key]
	if s == nil || r.memory.isInherited {
		return err
	}
	return &rollcall.StaleError{Addrs: staleAddrs(s.watch.Snapshot(), r.memory.lists[key], r.memory.doubtful[key])}
}

// staleAddrs returns the addresses of some lists that a service no longer offers.
func staleAddrs(snapshot *rollcall.Snapshot, used ...lists) []string {
	stale := map[string]bool{}
	for _, calls := range used {
		for _, list := range calls {
			for _, in := range list {
				stale[in.Address] = true
			}
		}
	}
	offered, _ := selectInstances(snapshot, true, nil) // the lists have no skipped address
	for _, in := range offered {
		delete(stale, in.Address)
	}
	return slices.Sorted(maps.Keys(stale))
}
