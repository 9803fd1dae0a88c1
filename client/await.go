package rollcall

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Nacos 2.x and 3.x may list a change only 500 ms after they have confirmed it.
const (
	// listDelay is how long a list may be outdated.
	listDelay = 2 * time.Second
	// listPause is how long to wait before asking for the list again.
	listPause = 200 * time.Millisecond
)

// instancesOf asks a server for the instances of a service.
func instancesOf(ctx context.Context, t wire.Querier, s wire.Service) ([]*Instance, error) {
	list, err := t.Query(ctx, s)
	if err != nil {
		return nil, err
	}
	var info grpcv2.ServiceInfo
	found, err := readInstances(list.Raw, &info, listed{})
	if err != nil {
		return nil, &wire.Error{Kind: wire.BadAnswer, Server: list.Server, Err: err}
	}
	return found.instances, nil
}

// awaitList requests the instances of a service until done returns true or limit has
// passed. done has seen the last list when awaitList returns.
func awaitList(ctx context.Context, t wire.Querier, s wire.Service, limit time.Duration, done func([]*Instance) bool) error {
	began := time.Now()
	for {
		all, err := instancesOf(ctx, t, s)
		if err != nil {
			return err
		}
		if done(all) || time.Since(began) >= limit {
			return nil
		}
		if !schedule.Sleep(ctx, min(listPause, limit)) {
			return context.Cause(ctx)
		}
	}
}

// find returns the instance with a key; nil if there is none.
func find(all []*Instance, key wire.Key) *Instance {
	if n := slices.IndexFunc(all, func(i *Instance) bool { return i.IP == key.IP && i.Port == key.Port && i.Cluster == key.Cluster }); n >= 0 {
		return all[n]
	}
	return nil
}
