package render

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

const (
	// retirement is how long the function services keeps a service after its last instance, so that a restart removes no route.
	retirement = 10 * time.Minute
	// countPeriod is how often a server that pushes no lists of services is asked for their number.
	countPeriod = 500 * time.Millisecond
)

// pattern is a pattern of the function services.
type pattern struct {
	watch *rollcall.ServiceWatch
	err   error // why its list is out of date; job.mu guards it
}

// names is a result of the function services. It says since when each service has had no matching instance, or has the zero time.
type names map[string]time.Time

// serviceNames returns the sorted names of the services that match a pattern and have a matching instance.
func (v *view) serviceNames(text string, given ...string) ([]string, error) {
	scope, filters, err := v.parseService(text, given)
	if err != nil {
		return nil, err
	}
	if scope.Name == "" || strings.Contains(scope.Group, "*") {
		return nil, fmt.Errorf("%q is not a pattern such as shop-* or GROUP@@shop-*; the group cannot have a *", text)
	}
	keyOf := func(name string) rollcall.Service {
		return rollcall.Service{Namespace: scope.Namespace, Group: scope.Group, Name: name}
	}
	call := fmt.Sprintf("%q %q %q %q", scope.Namespace, scope.Group, scope.Name, filters)
	last := v.memory.names[call]
	live, skipped, err := v.liveNames(scope, filters, last)
	if err != nil {
		return nil, v.unlessLenient(err)
	}
	last = maps.Clone(last)
	maps.DeleteFunc(last, func(name string, _ time.Time) bool { return v.unusable[keyOf(name)] })
	next, twins, isFrozen := nextNames(last, live, v.now)
	if len(twins) > 0 {
		skipped = errors.Join(skipped, fmt.Errorf("names that differ from another only in case are left out: %s", someOf(twins)))
	}
	subject := strings.Join(append([]string{"services", text}, given...), " ")
	if len(next) == 0 && !v.isLenient {
		v.empty = &scope
		return nil, errors.Join(fmt.Errorf("%s: no service has a matching instance", subject), groupAdvice(text), skipped)
	}
	if isFrozen {
		v.frozen = cmp.Or(v.frozen, &scope)
		skipped = errors.Join(errHeld, skipped)
	}
	v.warnings[subject] = skipped
	v.names[call] = next
	list := slices.Sorted(maps.Keys(next))
	for _, name := range list {
		key := keyOf(name)
		v.offered[key] = !next[name].IsZero()
		if _, isOld := last[name]; !isOld && len(last) > 0 && !slices.Contains(v.newcomers, key) {
			v.newcomers = append(v.newcomers, key)
		}
	}
	return list, nil
}

// nextNames returns the result that follows last, given the sorted names that have a matching instance now. Of names that differ only
// in case, which nginx takes for the same, the one that was there first stays; twins has the others. If no service would be left,
// all stay, and isFrozen is true.
func nextNames(last names, live []string, now time.Time) (next names, twins []string, isFrozen bool) {
	next = names{}
	taken := map[string]bool{}
	for name, since := range last {
		if _, isLive := slices.BinarySearch(live, name); isLive {
			since = time.Time{}
		} else if since.IsZero() || since.After(now) { // the clock may have been set back
			since = now
		}
		if since.IsZero() || now.Sub(since) < retirement {
			next[name] = since
			taken[strings.ToLower(name)] = true
		}
	}
	for _, name := range live {
		if _, isOld := next[name]; isOld {
			continue
		}
		if taken[strings.ToLower(name)] {
			twins = append(twins, name)
			continue
		}
		next[name] = time.Time{}
		taken[strings.ToLower(name)] = true
	}
	if len(next) == 0 && len(last) > 0 {
		return last, nil, true
	}
	return next, twins, false
}

// liveNames returns the sorted names of the usable services that match a pattern and have a matching instance. skipped is a
// warning about the others.
func (v *view) liveNames(scope rollcall.Service, filters []string, last names) (live []string, skipped, err error) {
	matches, err := v.match(rollcall.Pattern(scope))
	if err != nil {
		return nil, nil, err
	}
	// The list of services may lag behind their instances, so those of the last result are always looked at.
	candidates := slices.Collect(maps.Keys(last))
	var odd, unusable []string
	for _, key := range matches {
		switch {
		case !isWord(key.Name):
			odd = append(odd, key.Name)
		case !v.withOldNames || len(last) == 0 || key == v.admitted:
			candidates = append(candidates, key.Name)
		}
	}
	slices.Sort(candidates)
	candidates = slices.Compact(candidates)
	key := scope
	for _, key.Name = range candidates { // all at once, because there may be thousands
		if _, err := v.subscribe(v.ctx, key); err != nil {
			return nil, nil, err
		}
	}
	for _, key.Name = range candidates {
		snapshot, err := v.snapshot(key)
		_, isOld := last[key.Name]
		switch {
		case v.unusable[key], !isOld && errors.Is(err, rollcall.ErrInvalidArgument):
			unusable = append(unusable, key.Name)
		case err != nil:
			return nil, nil, err
		case hasInstance(snapshot, filters):
			live = append(live, key.Name)
		}
	}
	if len(odd) > 0 {
		skipped = fmt.Errorf("names that are not one word of up to %d letters, digits and ._- are left out: %s", maxWord, someOf(odd))
	}
	if len(unusable) > 0 {
		skipped = errors.Join(skipped, fmt.Errorf("services in which the template finds no instance are left out: %s", someOf(unusable)))
	}
	return live, skipped, nil
}

// match returns the services that match a pattern in v.
func (v *view) match(key rollcall.Pattern) ([]rollcall.Service, error) {
	p := v.patterns[key]
	if p == nil {
		var err error
		if p, err = v.watchPattern(v.ctx, key); err != nil {
			return nil, err
		}
		v.patterns[key] = p
	}
	if _, ok := v.matches[p]; !ok {
		v.matches[p] = p.watch.Services()
	}
	return v.matches[p], nil
}

func (r *renderer) watchPattern(ctx context.Context, key rollcall.Pattern) (*pattern, error) {
	if err := r.connect(ctx); err != nil {
		return nil, err
	}
	limited, cancel := r.client.RequestContext(ctx)
	defer cancel()
	watch, err := r.sdk.WatchServices(limited, key, rollcall.WithServiceCount(countPeriod))
	if err != nil {
		return nil, r.client.WithAdvice(ctx, err)
	}
	p := &pattern{watch: watch}
	watch.OnUpdate(func(u rollcall.ServicesUpdate) {
		r.mu.Lock()
		p.err = u.Err
		r.mu.Unlock()
		r.warn("list of services "+key.Name, u.Err)
		r.request()
	})
	return p, nil
}
