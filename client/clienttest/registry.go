package clienttest

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Registry is an in-memory registry. Create it with [New]; it does not need to be closed.
type Registry struct {
	mu       sync.Mutex // held while clients are notified, so that they receive all events in order
	services map[wire.Service]*service
	sessions map[*session]bool
	running  map[*transport]wire.Events // clients that are not closed
	down     bool
	failure  error // the error set by Fail, or nil
	clock    int64 // the time of lists, which grows with each change
	opened   int   // number of sessions so far
}

// service holds the instances of a service.
type service struct {
	stays map[wire.Key][]wire.Instance              // set by the test, and persistent instances
	owned map[*session]map[wire.Key][]wire.Instance // ephemeral instances of connected clients
}

// New returns an empty registry.
func New() *Registry {
	return &Registry{
		services: make(map[wire.Service]*service),
		sessions: make(map[*session]bool),
		running:  make(map[*transport]wire.Events),
	}
}

// Client returns a client of the registry. It is closed when the test ends.
func (r *Registry) Client(tb testing.TB, options ...rollcall.Option) *rollcall.Client {
	tb.Helper()
	c, err := rollcall.New(append(options, r.Option())...)
	if err != nil {
		tb.Fatalf("clienttest: %v", err)
	}
	tb.Cleanup(func() {
		if err := c.Close(); err != nil {
			tb.Errorf("clienttest: %v", err)
		}
	})
	return c
}

// Option returns an option that connects a client to the registry. It can be used for several
// clients.
func (r *Registry) Option() rollcall.Option {
	return rollcall.WithTransport(func() wire.Transport { return &transport{registry: r} }) //nolint:staticcheck // deprecated only for callers outside the SDK
}

// Set replaces the instances of a service, except those that clients registered. Without
// instances it removes them. Instances are listed as they are given, healthy or not. Set panics
// if the service has no name or an instance has no address or port.
func (r *Registry) Set(s rollcall.Service, instances ...rollcall.Instance) {
	if s.Name == "" {
		panic("clienttest: Set was given a service without a name")
	}
	for _, in := range instances {
		if in.IP == "" || in.Port == 0 {
			panic("clienttest: Set was given an instance without an address or a port: " + in.Addr())
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.change(full(s), func(v *service) {
		v.stays = make(map[wire.Key][]wire.Instance, len(instances))
		for _, in := range instances {
			in.Cluster = cmp.Or(in.Cluster, rollcall.DefaultCluster)
			in.Metadata = maps.Clone(in.Metadata)
			w := wire.Instance(in)
			v.stays[w.Key()] = withEntry(v.stays[w.Key()], w)
		}
	})
}

// Instances returns all instances of a service, including those that clients registered, sorted
// by address, port and cluster.
func (r *Registry) Instances(s rollcall.Service) []rollcall.Instance {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.instances(full(s))
	out := make([]rollcall.Instance, len(all))
	for i, in := range all {
		out[i] = rollcall.Instance(in)
		out[i].Metadata = maps.Clone(in.Metadata)
	}
	return out
}

// Stop disconnects all clients and removes their ephemeral instances, as if the server had
// stopped. When it returns, the status of all clients is Connecting. Call Start to let them
// connect again.
//
// Do not call Stop and Start from functions that a client calls, such as those of Metrics.
func (r *Registry) Stop() {
	r.setDown(true)
}

// Start lets clients connect again. When it returns they are connected. They then register and
// subscribe again; [rollcall.Client.Ready] waits for that.
func (r *Registry) Start() {
	r.setDown(false)
}

// setDown stops or starts the registry.
func (r *Registry) setDown(down bool) {
	r.mu.Lock()
	r.down = down
	if down {
		for s := range r.sessions {
			r.end(s)
		}
	}
	for t, events := range r.running {
		t.connect(events)
	}
	clients := slices.Collect(maps.Values(r.running))
	r.mu.Unlock()
	for _, events := range clients {
		if waiter, ok := events.(interface{ WaitHandled() }); ok {
			waiter.WaitHandled()
		}
	}
}

// Fail makes all operations of clients fail with err until Fail(nil) is called. Clients treat
// err as the error of package rollcall that it matches, for example [rollcall.ErrForbidden].
func (r *Registry) Fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failure = err
}

// full fills in the default namespace and group.
func full(s rollcall.Service) wire.Service {
	return wire.Service{
		Namespace: cmp.Or(s.Namespace, rollcall.DefaultNamespace),
		Group:     cmp.Or(s.Group, rollcall.DefaultGroup),
		Name:      s.Name,
	}
}

// The following are called with mu held.

// change changes a service and notifies the clients that watch it.
func (r *Registry) change(s wire.Service, f func(*service)) {
	had := r.services[s] != nil
	v := r.services[s]
	if v == nil {
		v = &service{stays: make(map[wire.Key][]wire.Instance), owned: make(map[*session]map[wire.Key][]wire.Instance)}
		r.services[s] = v
	}
	f(v)
	maps.DeleteFunc(v.owned, func(_ *session, set map[wire.Key][]wire.Instance) bool { return len(set) == 0 })
	has := len(v.stays)+len(v.owned) > 0
	if !has {
		delete(r.services, s)
	}
	r.clock++
	for session := range r.sessions {
		session.notify(s, had, has)
	}
}

// end ends a session and removes its instances.
func (r *Registry) end(s *session) {
	delete(r.sessions, s)
	for name, v := range r.services {
		if v.owned[s] != nil {
			r.change(name, func(v *service) { delete(v.owned, s) })
		}
	}
}

// instances returns the instances of a service, sorted. An ephemeral instance of a client
// replaces an equal one set by the test.
func (r *Registry) instances(s wire.Service) []wire.Instance {
	all := make(map[wire.Key][]wire.Instance)
	if v := r.services[s]; v != nil {
		maps.Copy(all, v.stays)
		owned := make(map[wire.Key][]wire.Instance)
		for _, set := range v.owned {
			for key, entries := range set {
				for _, entry := range entries {
					owned[key] = withEntry(owned[key], entry)
				}
			}
		}
		maps.Copy(all, owned)
	}
	entries := slices.Concat(slices.Collect(maps.Values(all))...)
	return slices.SortedStableFunc(slices.Values(entries), func(a, b wire.Instance) int {
		return cmp.Or(strings.Compare(a.IP, b.IP), cmp.Compare(a.Port, b.Port), strings.Compare(a.Cluster, b.Cluster))
	})
}

// withEntry adds an entry to those of an address, in place of one with equal metadata.
func withEntry(entries []wire.Instance, entry wire.Instance) []wire.Instance {
	entries = slices.DeleteFunc(entries, func(have wire.Instance) bool { return maps.Equal(have.Metadata, entry.Metadata) })
	return append(entries, entry)
}

// list returns the JSON that a server would send for a service.
func (r *Registry) list(s wire.Service) (raw []byte, err error) {
	type host struct {
		ID        string            `json:"instanceId,omitempty"`
		IP        string            `json:"ip"`
		Port      uint16            `json:"port"`
		Weight    float64           `json:"weight"`
		Healthy   bool              `json:"healthy"`
		Enabled   bool              `json:"enabled"`
		Ephemeral bool              `json:"ephemeral"`
		Cluster   string            `json:"clusterName"`
		Metadata  map[string]string `json:"metadata"`
	}
	info := struct {
		Name        string `json:"name"`
		Group       string `json:"groupName"`
		LastRefTime int64  `json:"lastRefTime"`
		Hosts       []host `json:"hosts"`
	}{s.Name, s.Group, r.clock, []host{}}
	for _, in := range r.instances(s) {
		info.Hosts = append(info.Hosts, host(in))
	}
	return json.Marshal(info)
}
