package fallback

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/sites"
)

const (
	// maxStreams limits the servers of other sites that watch this one.
	maxStreams = 256
	// batchPause is the shortest time between two batches, so that a busy service cannot fill the link.
	batchPause = 50 * time.Millisecond
)

// Source streams the instances of this site to others.
type Source struct {
	site func() string
	core *naming.Core

	mu      sync.Mutex                // serializes changes of streams
	streams atomic.Pointer[[]*Stream] // nil while there are none
}

// NewSource returns the source of a site, whose name may change. It must get the events of the registry.
func NewSource(site func() string, core *naming.Core) *Source { return &Source{site: site, core: core} }

// Emit implements [registry.Sink].
func (s *Source) Emit(e *registry.Event) {
	streams := s.streams.Load()
	if streams == nil || e.Revision == 0 && e.Instance == nil {
		return
	}
	for _, stream := range *streams {
		stream.mark(e.Service)
	}
}

// Stream is the answer to one [Request].
type Stream struct {
	source *Source
	// watched has the keys of the request. It does not change.
	watched map[registry.ServiceKey]struct{}
	// digests is what the other site has. It belongs to Send.
	digests map[registry.ServiceKey]string
	wake    chan struct{}

	mu      sync.Mutex
	changed map[registry.ServiceKey]struct{}
}

// Open checks an encoded [Request], and begins to watch its services. The caller closes the stream.
func (s *Source) Open(request []byte) (*Stream, error) {
	var req Request
	switch err := json.Unmarshal(request, &req); {
	case err != nil:
		return nil, command.Refuse(command.InvalidArgument, "", "", "the body is not a list of services: %v", err)
	case sites.CheckName(req.Site) != nil:
		return nil, command.Refuse(command.InvalidArgument, "site", "", "site: %v", sites.CheckName(req.Site))
	case req.Site == s.site():
		return nil, command.Refuse(command.InvalidArgument, "site", "", "both sites have the name %s; give each site its own name with --site", req.Site)
	case len(req.Services) > MaxServices:
		return nil, command.Refuse(command.LimitExceeded, "", "", "the request has %d services, and the limit is %d", len(req.Services), MaxServices)
	}
	stream := &Stream{source: s, watched: map[registry.ServiceKey]struct{}{}, digests: map[registry.ServiceKey]string{}, wake: make(chan struct{}, 1)}
	for _, svc := range req.Services {
		stream.watched[svc.Key] = struct{}{}
		stream.digests[svc.Key] = svc.Digest
	}
	stream.changed = maps.Clone(stream.watched)

	s.mu.Lock()
	defer s.mu.Unlock()
	var streams []*Stream
	if old := s.streams.Load(); old != nil {
		streams = slices.Clone(*old)
	}
	if len(streams) >= maxStreams {
		return nil, command.Refuse(command.Unavailable, "", "", "the limit of %d connected servers from other sites is reached", maxStreams)
	}
	s.streams.Store(new(append(streams, stream)))
	return stream, nil
}

// Close ends the watch. Call it once.
func (st *Stream) Close() {
	s := st.source
	s.mu.Lock()
	defer s.mu.Unlock()
	rest := slices.DeleteFunc(slices.Clone(*s.streams.Load()), func(other *Stream) bool { return other == st })
	if len(rest) == 0 {
		s.streams.Store(nil)
		return
	}
	s.streams.Store(&rest)
}

func (st *Stream) mark(key registry.ServiceKey) {
	if _, watched := st.watched[key]; !watched {
		return
	}
	st.mu.Lock()
	st.changed[key] = struct{}{}
	st.mu.Unlock()
	signal(st.wake)
}

// Send writes batches until the other site has gone or a function fails. flush is called after each batch.
// ctx is that of the request, for its budget.
// wait runs each pause, with a context that ends when the other site has gone or the server stops.
func (st *Stream) Send(ctx context.Context, encoder *json.Encoder, flush func() error, wait func(pause func(context.Context)) error) error {
	for gone := false; !gone; {
		if err := st.sendBatch(ctx, encoder); err != nil {
			return err
		}
		if err := flush(); err != nil {
			return err
		}
		err := wait(func(ctx context.Context) {
			st.awaitChange(ctx)
			gone = ctx.Err() != nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitChange returns when the next batch is due or ctx ends.
func (st *Stream) awaitChange(ctx context.Context) {
	earliest := time.After(batchPause)
	select {
	case <-ctx.Done():
	case <-st.wake:
		<-earliest
	case <-time.After(heartbeatInterval):
	}
}

func (st *Stream) sendBatch(ctx context.Context, encoder *json.Encoder) error {
	st.mu.Lock()
	changed := st.changed
	st.changed = map[registry.ServiceKey]struct{}{}
	st.mu.Unlock()
	for key := range changed {
		// All streams encode a changed service at the same time.
		var cost budget.Cost
		if view := st.source.core.Service(key); view != nil {
			cost.Input = view.ListSize()
			cost.Memory = budget.EncodeFactor * cost.Input
		}
		if err := budget.Compute(ctx, cost, func() error { return st.sendService(encoder, key) }); err != nil {
			return err
		}
	}
	return encoder.Encode(line{Site: st.source.site()})
}

// sendService writes the instances of a service, unless the other site has them.
func (st *Stream) sendService(encoder *json.Encoder, key registry.ServiceKey) error {
	instances := st.source.available(key)
	digest := digestOf(instances)
	if digest == st.digests[key] {
		return nil
	}
	st.digests[key] = digest
	return encoder.Encode(line{Service: &service{Key: key, Digest: digest, Instances: instances}})
}

// available returns the entries of a service that are registered at this site and get traffic.
func (s *Source) available(key registry.ServiceKey) (instances []registry.Instance) {
	if view := s.core.Service(key); view == nil || view.Info.Disabled {
		return nil
	}
	for _, status := range s.core.InstanceStatuses(key, s.core.Now()) {
		_, available := localState(&status)
		for entry := range status.Instance.Entries() {
			if available && entry.IsAvailable() {
				instances = append(instances, *entry)
			}
		}
	}
	return instances
}
