package registry

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// clients holds the open connections with the instances that each keeps alive, so that
// closing one needs no scan.
type clients struct {
	mu   sync.RWMutex
	byID map[ClientID]*client
	most int // see remove
	// byRun has the connections of each run that has some, in no order. It is empty on a standalone server.
	byRun map[MemberRun]*runClients
}

// client is one open connection. Its lock may be taken while a shard's lock is held. While
// the lock of a live connection is held, that of a detached one may be taken, but not the
// other way round.
type client struct {
	id  ClientID
	run *runClients // nil on a standalone server
	// placeInRun is the position in run.clients. The lock of [clients] guards it.
	placeInRun uint32
	// detached is set if the connection has ended, and its instances wait for the client to reconnect. See
	// [DetachClient] and [Store.OpenDetachedClient].
	detached     atomic.Bool
	hasTakenOver atomic.Bool          // see [Store.NoteTakeover]
	wait         atomic.Pointer[Wait] // see [Store.BeginWait]
	fingerprint  atomic.Uint32        // a [Fingerprint]
	// lastHeard is the last sign of life of a detached connection. Only [Committed] uses it.
	lastHeard Tick
	// publishing is held while a [Publish] runs. It is taken before all other locks.
	publishing sync.Mutex

	mu      sync.Mutex
	closed  bool
	records recordSet // the instances that it owns
	// first is the service of the first record. Nearly always, all records are in the namespace of that service.
	// elsewhere counts the other records by namespace.
	first     *service
	elsewhere map[string]int
	subs      []*Subscriber // in no order
}

// memberRun returns the run of the member that the client is connected to. It is zero on a standalone server.
func (c *client) memberRun() MemberRun {
	if c.run == nil {
		return MemberRun{}
	}
	return c.run.MemberRun
}

func (cs *clients) get(id ClientID) *client {
	cs.mu.RLock()
	defer cs.mu.RUnlock()
	return cs.byID[id]
}

// OpenClient opens a connection, so that it can register and subscribe. It has no effect if
// the connection is open. The store keeps id, which must not be request memory.
func (s *Store) OpenClient(id ClientID) { s.clients.open(&client{id: id}, MemberRun{}) }

// OpenClientAt is OpenClient for a connection in a cluster.
func (s *Store) OpenClientAt(id ClientID, run MemberRun) {
	s.clients.open(&client{id: id}, run)
}

// OpenDetachedClient opens a connection that is remembered from before a restart. Its instances
// stay until it is closed, or until another connection registers them: the client has
// then reconnected.
func (s *Store) OpenDetachedClient(id ClientID) {
	c := &client{id: id}
	c.detached.Store(true)
	s.clients.open(c, MemberRun{})
}

func (cs *clients) open(c *client, run MemberRun) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byID == nil {
		cs.byID = map[ClientID]*client{}
	}
	if cs.byID[c.id] == nil {
		cs.byID[c.id] = c
		cs.addToRun(c, run)
	}
}

// HasClient reports whether a connection is open. It may be detached.
func (s *Store) HasClient(id ClientID) bool { return s.clients.get(id) != nil }

// IsDetached reports whether a connection has ended, and its instances wait for the client to reconnect.
func (s *Store) IsDetached(id ClientID) bool {
	c := s.clients.get(id)
	return c != nil && c.detached.Load()
}

func clientClosed(id ClientID) *command.Error {
	return command.Refuse(command.ClientClosed, "", string(id), "connection %s is closed", id)
}

// lockOwner is like lockOpen, but takes an owner. In a cluster it first adds an unknown connection, because there the
// log defines which connections exist. Such a connection belongs to another member, or this member has just closed it
// and the log does not say so yet.
func (cs *clients) lockOwner(o Owner) *client {
	if o.Run != (MemberRun{}) && cs.get(o.Client) == nil {
		cs.open(&client{id: o.Client}, o.Run)
	}
	c := cs.lockOpen(o.Client)
	if c != nil && o.Fingerprint != 0 {
		c.fingerprint.Store(uint32(o.Fingerprint))
	}
	return c
}

// lockOpen returns an open connection with its lock held, or nil when it is not open.
// The caller holds the shard's lock until it has made and recorded its change, so that
// a late request cannot register an instance for a closed connection.
func (cs *clients) lockOpen(id ClientID) *client {
	c := cs.get(id)
	if c == nil {
		return nil
	}
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return nil
	}
	return c
}

// addRecord records that the connection owns r, whose latest registration is its own. The
// caller holds the locks of the shard and of the connection.
func (c *client) addRecord(r *record) {
	if r.top.place != 0 {
		return // it has been added
	}
	r.top.place = c.records.add(r)
	if c.first == nil {
		c.first = r.svc
	}
	namespace := r.svc.key.Namespace
	if namespace == c.first.key.Namespace {
		return
	}
	if c.elsewhere == nil {
		c.elsewhere = map[string]int{}
	}
	c.elsewhere[namespace]++
}

// removeRecord records that the connection no longer owns r, which has the given place in
// c.records.
func (c *client) removeRecord(r *record, place uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.records.remove(r, place) {
		return
	}
	namespace := r.svc.key.Namespace
	if namespace == c.first.key.Namespace {
		return
	}
	c.elsewhere[namespace]--
	if c.elsewhere[namespace] == 0 {
		delete(c.elsewhere, namespace)
	}
}

// namespaces returns the namespaces of the instances that the connection owns, sorted. The
// caller holds its lock.
func (c *client) namespaces() []string {
	names := slices.Collect(maps.Keys(c.elsewhere))
	inFirst := c.records.len()
	for _, n := range c.elsewhere {
		inFirst -= n
	}
	if inFirst > 0 {
		names = append(names, c.first.key.Namespace)
	}
	slices.Sort(names)
	return names
}

// allRecords returns the instances that the connection owns, sorted by service.
func (c *client) allRecords() []*record {
	records := slices.AppendSeq(make([]*record, 0, c.records.len()), c.records.all())
	slices.SortFunc(records, func(a, b *record) int { return a.svc.key.compare(b.svc.key) })
	return records
}

// closeBatch is how many instances of a closed connection are removed under one lock, so
// that other requests are not delayed.
const closeBatch = 64

// CloseClient is a local command: it closes a connection and removes the instances that
// have no other owner. It does nothing for an unknown connection.
type CloseClient struct {
	Meta
	Client ClientID `json:"client"`
}

func (c *CloseClient) apply(s *Store) (Result, error) {
	s.clients.mu.Lock()
	cl := s.clients.byID[c.Client]
	s.clients.byID = remove(s.clients.byID, c.Client, &s.clients.most)
	s.clients.removeFromRun(cl)
	s.clients.mu.Unlock()
	if cl == nil {
		return Result{}, nil
	}
	cl.mu.Lock()
	cl.closed = true
	records := cl.allRecords()
	cl.mu.Unlock()
	owner := Owner{Kind: OwnerConnection, Client: c.Client}
	for batch := range slices.Chunk(records, closeBatch) {
		s.eachRecord(batch, func(sh *shard, r *record) {
			if r.ownershipOf(owner) != nil {
				s.release(sh, r, c.Meta, owner)
			}
		})
	}
	s.unsubscribeClient(cl, c.Meta)
	return Result{}, nil
}

// MarkClientUnhealthy is a local command: a connection does not answer, so its instances
// become unhealthy, except those with another healthy owner. It has no effect for an
// unknown connection.
type MarkClientUnhealthy struct {
	Meta
	Client ClientID
}

func (c *MarkClientUnhealthy) apply(s *Store) (Result, error) {
	cl := s.clients.get(c.Client)
	if cl == nil {
		return Result{}, nil
	}
	cl.mu.Lock()
	records := cl.allRecords()
	cl.mu.Unlock()
	owner := Owner{Kind: OwnerConnection, Client: c.Client}
	for batch := range slices.Chunk(records, closeBatch) {
		s.eachRecord(batch, func(sh *shard, r *record) {
			if h := r.ownershipOf(owner); h != nil && h.healthy {
				h.healthy = false
				s.refresh(sh, r, c.Meta, "", owner)
			}
		})
	}
	return Result{}, nil
}

// eachRecord calls f, with the shard's lock held, for each record that is still in its
// service. It takes the lock once for consecutive records of one shard.
func (s *Store) eachRecord(records []*record, f func(*shard, *record)) {
	var locked *shard
	for _, r := range records {
		if sh := s.shard(r.svc.key); sh != locked {
			if locked != nil {
				locked.mu.Unlock()
			}
			sh.mu.Lock()
			locked = sh
		}
		if locked.services[r.svc.key] == r.svc && !r.top.isRemoved {
			f(locked, r)
		}
	}
	if locked != nil {
		locked.mu.Unlock()
	}
}

// HasInstances reports whether a connection keeps an instance alive.
func (s *Store) HasInstances(id ClientID) bool {
	c := s.clients.lockOpen(id)
	if c == nil {
		return false
	}
	defer c.mu.Unlock()
	return c.records.len() > 0
}

// ClientInstances returns the instances that an open connection registered, sorted, by
// service.
func (s *Store) ClientInstances(id ClientID) map[ServiceKey][]InstanceKey {
	c := s.clients.get(id)
	if c == nil {
		return nil
	}
	c.mu.Lock()
	records := c.allRecords()
	c.mu.Unlock()
	out := map[ServiceKey][]InstanceKey{}
	s.eachRecord(records, func(_ *shard, r *record) {
		out[r.svc.key] = append(out[r.svc.key], r.key())
	})
	for _, list := range out {
		slices.SortFunc(list, InstanceKey.compare)
	}
	return out
}

// watch adds a subscription to its connection. It replaces old, which may be nil. It returns
// false if the connection is closed.
func (cs *clients) watch(sub, old *Subscriber) bool {
	c := cs.lockOpen(sub.Client)
	if c == nil {
		return false
	}
	defer c.mu.Unlock()
	if old != nil {
		c.removeSubscription(old)
	}
	c.subs = append(c.subs, sub)
	return true
}

// unwatch removes a subscription from its connection.
func (cs *clients) unwatch(sub *Subscriber) {
	if c := cs.lockOpen(sub.Client); c != nil {
		c.removeSubscription(sub)
		c.mu.Unlock()
	}
}

// removeSubscription is called with the lock of the connection held.
func (c *client) removeSubscription(sub *Subscriber) {
	if i := slices.Index(c.subs, sub); i >= 0 {
		c.subs = slices.Delete(c.subs, i, i+1)
	}
}
