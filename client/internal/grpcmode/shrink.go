package grpcmode

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// After a smaller set was published, servers may still list the removed instances. Nacos
// 2.x and 3.x update lists 500 ms after a change.
const (
	// outdated is how long a list may be outdated.
	outdated = 1500 * time.Millisecond
	// listPause is the time between two queries of the list.
	listPause = 250 * time.Millisecond
)

// shrinking is how a server treats a published set that is smaller than the previous one.
type shrinking uint32

const (
	unseen  shrinking = iota // not known yet
	removes                  // removes instances that are not in the new set
	keeps                    // keeps them, as r-nacos 0.8.8 does
)

// shrink makes sure that the server no longer lists the instances in left, which were
// published before and are not in the current set. If the server keeps them, shrink
// deregisters them one by one and publishes the set again, because a deregistration may
// remove all instances of the connection. Instances that are listed after that belong to
// another client.
func (s *session) shrink(ctx context.Context, service wire.Service, set []wire.Instance, left []publishedInstance, publish func() error) error {
	if len(left) == 0 || shrinking(s.shrinks.Load()) == removes {
		return nil
	}
	listed, known, err := s.remain(ctx, service, left)
	if err != nil || len(listed) == 0 {
		return err
	}
	if known && shrinking(s.shrinks.Load()) == unseen {
		if err := s.probe(ctx, service, set, listed[0], publish); err != nil || shrinking(s.shrinks.Load()) == removes {
			return err
		}
	}
	for _, h := range left {
		if err := s.deregister(ctx, service, h); err != nil {
			return err
		}
	}
	if err := publish(); err != nil {
		return err
	}
	if listed, known, err := s.lists(ctx, service, left); err != nil || !known || len(listed) > 0 {
		return err
	}
	s.shrinks.Store(uint32(keeps))
	return nil
}

// probeKey is the metadata entry by which probe recognizes its own registration.
const probeKey = "rollcall.probe"

// probe finds out why an instance is still listed: the server keeps it, or another client has
// registered the same address. Deregistering is no way to find out, since Nacos then drops all
// other instances of the connection for a moment. So probe publishes the instance once more with a
// mark, withdraws it again, and looks whether the mark stays.
func (s *session) probe(ctx context.Context, service wire.Service, set []wire.Instance, h publishedInstance, publish func() error) error {
	marked := h.instance
	mark := rand.Text()[:8]
	marked.Metadata = map[string]string{probeKey: mark}
	maps.Copy(marked.Metadata, h.instance.Metadata)
	if err := s.batch(ctx, service, append(slices.Clip(set), marked)); wire.Refused(err) {
		return nil // the kind of server stays unknown
	} else if err != nil {
		return err
	}
	if err := publish(); err != nil {
		return err
	}
	if !schedule.Sleep(ctx, outdated) {
		return context.Cause(ctx)
	}
	list, err := s.query(ctx, service)
	if err != nil {
		return err
	}
	found := removes
	err = grpcv2.ReadServiceInfo(list.Raw, new(grpcv2.ServiceInfo), func(host *grpcv2.Host) {
		grpcv2.EachMetadata(host.Metadata, func(key, value string) bool {
			if key == probeKey && value == mark {
				found = keeps
			}
			return true
		})
	})
	if err != nil {
		return &wire.Error{Kind: wire.BadAnswer, Server: s.info.Server, Err: err, Attempts: 1}
	}
	s.shrinks.Store(uint32(found))
	return nil
}

// remain returns the instances that the server still lists after the time that it needs to
// update its list. If the server refuses the query, it returns all, and known is false.
func (s *session) remain(ctx context.Context, service wire.Service, left []publishedInstance) (listed []publishedInstance, known bool, err error) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for waited := time.Duration(0); ; waited += listPause {
		select {
		case <-timer.C:
		case <-ctx.Done():
			return nil, false, context.Cause(ctx)
		}
		listed, known, err := s.lists(ctx, service, left)
		switch {
		case err != nil || !known:
			return left, false, err
		case len(listed) == 0:
			if waited > 0 { // it was listed before, so the server has removed it
				s.shrinks.CompareAndSwap(uint32(unseen), uint32(removes))
			}
			return nil, true, nil
		case waited >= outdated || shrinking(s.shrinks.Load()) == keeps:
			return listed, true, nil
		}
		timer.Reset(listPause)
	}
}

// lists returns the given instances that the server lists. known is false if the
// server refuses the query.
func (s *session) lists(ctx context.Context, service wire.Service, some []publishedInstance) (listed []publishedInstance, known bool, err error) {
	list, err := s.query(ctx, service)
	switch {
	case err != nil && wire.Final(err):
		return nil, false, nil
	case err != nil:
		return nil, false, err
	}
	keys := make(map[wire.Key]publishedInstance, len(some))
	for _, h := range some {
		keys[h.instance.Key()] = h
	}
	err = grpcv2.ReadServiceInfo(list.Raw, new(grpcv2.ServiceInfo), func(host *grpcv2.Host) {
		if h, ok := keys[keyOf(host)]; ok {
			listed = append(listed, h)
		}
	})
	if err != nil {
		return nil, false, &wire.Error{Kind: wire.BadAnswer, Server: s.info.Server, Err: err, Attempts: 1}
	}
	return listed, true, nil
}

// removeOthers deregisters the remaining instances of a connection, on servers that remove
// only the named instance.
func (s *session) removeOthers(ctx context.Context, service wire.Service, left []publishedInstance) error {
	if len(left) == 0 || shrinking(s.shrinks.Load()) == removes {
		return nil
	}
	listed, known, err := s.lists(ctx, service, left)
	if err != nil {
		return err
	}
	if !known {
		listed = left
	}
	for _, h := range listed {
		if err := s.deregister(ctx, service, h); err != nil {
			return err
		}
	}
	return nil
}

// keyOf returns the key of a listed host.
func keyOf(h *grpcv2.Host) wire.Key {
	key := wire.Key{IP: h.IP, Port: uint16(h.Port), Cluster: h.Cluster}
	if key.Cluster == "" {
		key.Cluster = "DEFAULT" // the default if the host names no cluster
	}
	return key
}
