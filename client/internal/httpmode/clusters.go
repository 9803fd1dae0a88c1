package httpmode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Over HTTP, Nacos 2.x and 3.x keep one instance per address of a service. Registering the
// address in a second cluster replaces the first instance, although both requests succeed.
// Only the list of instances shows this. It is updated 500 ms after a change.
const (
	listDelay = 2 * time.Second // how long a list may be outdated
	listPause = 200 * time.Millisecond
)

// address is an IP address and a port, without the cluster.
type address struct {
	ip   string
	port uint16
}

// checkClusters detects that the server has replaced an instance by a new one with the same
// address in another cluster. It then restores the earlier instance and returns an error
// for the new ones.
func (t *Transport) checkClusters(ctx context.Context, s wire.Service, instances []wire.Instance, added map[wire.Key]bool) error {
	if len(added) == 0 || len(instances) < 2 {
		return nil
	}
	all := make(map[address][]wire.Instance, len(instances))
	for _, i := range instances {
		if at := (address{i.IP, i.Port}); i.Enabled { // lists omit disabled instances
			all[at] = append(all[at], i)
		}
	}
	failed := make(map[wire.Key]error)
	for key := range added {
		at := address{key.IP, key.Port}
		if len(all[at]) < 2 {
			continue
		}
		if err := t.resolveClusters(ctx, s, all[at], added, failed); err != nil {
			return err
		}
		delete(all, at)
	}
	if len(failed) > 0 {
		return &wire.PartError{Failed: failed}
	}
	return nil
}

// checkPersistent does what checkClusters does for a persistent instance that was just
// registered, and the other persistent instances of this client.
func (t *Transport) checkPersistent(ctx context.Context, s wire.Service, i wire.Instance) error {
	t.mu.Lock()
	known := t.persistent[s]
	if known == nil {
		known = make(map[wire.Key]wire.Instance)
		t.persistent[s] = known
	}
	_, before := known[i.Key()]
	known[i.Key()] = i
	all := slices.Collect(maps.Values(known))
	t.mu.Unlock()
	if before {
		return nil
	}
	err := t.checkClusters(ctx, s, all, map[wire.Key]bool{i.Key(): true})
	if part, ok := errors.AsType[*wire.PartError](err); ok {
		return part.Failed[i.Key()]
	}
	if err != nil { // the caller registers the instance again, which repeats the check
		t.mu.Lock()
		delete(known, i.Key())
		t.mu.Unlock()
	}
	return err
}

// resolveClusters checks the instances of one address; see checkClusters.
func (t *Transport) resolveClusters(ctx context.Context, s wire.Service, same []wire.Instance, added map[wire.Key]bool, failed map[wire.Key]error) error {
	listed, err := t.awaitInstances(ctx, s, same)
	if err != nil || len(listed) == len(same) {
		return err
	}
	kept := same[0]
	for _, i := range same {
		if !added[i.Key()] || added[kept.Key()] && listed[i.Key()] {
			kept = i
		}
	}
	for _, i := range same {
		if i.Key() != kept.Key() {
			t.forget(s, i.Key())
			failed[i.Key()] = &wire.Error{Kind: wire.Conflict, Err: fmt.Errorf(
				"%s:%d is already registered in cluster %s; over HTTP, this server accepts an address only once per service", i.IP, i.Port, kept.Cluster)}
		}
	}
	if listed[kept.Key()] {
		return nil
	}
	return t.change(ctx, s, func(d registrar) *request { return d.register(s, &kept) })
}

// awaitInstances returns which of the given instances the server lists. It returns as soon
// as all are listed, or after listDelay.
func (t *Transport) awaitInstances(ctx context.Context, s wire.Service, some []wire.Instance) (map[wire.Key]bool, error) {
	for began := time.Now(); ; {
		list, err := t.Query(ctx, s)
		if err != nil {
			return nil, err
		}
		listed := make(map[wire.Key]bool)
		err = grpcv2.ReadServiceInfo(list.Raw, new(grpcv2.ServiceInfo), func(h *grpcv2.Host) {
			for _, i := range some {
				if h.IP == i.IP && h.Port == int32(i.Port) && cmp.Or(h.Cluster, "DEFAULT") == i.Cluster {
					listed[i.Key()] = true
				}
			}
		})
		if err != nil {
			return nil, &wire.Error{Kind: wire.BadAnswer, Server: list.Server, Err: err}
		}
		if len(listed) == len(some) || time.Since(began) >= listDelay {
			return listed, nil
		}
		if !schedule.Sleep(ctx, listPause) {
			return nil, context.Cause(ctx)
		}
	}
}

// forget removes an instance that the server does not have, and stops its heartbeats.
func (t *Transport) forget(s wire.Service, key wire.Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if b := t.published[s][key]; b != nil {
		b.job.Stop()
		delete(t.published[s], key)
	}
	delete(t.persistent[s], key)
	if len(t.persistent[s]) == 0 {
		delete(t.persistent, s)
	}
}
