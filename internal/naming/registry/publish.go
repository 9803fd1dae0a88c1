package registry

import "slices"

// Publish is a local command: it replaces all instances that a connection registered of
// one service. Without Instances the connection leaves the service. Clients of 2.x and
// 3.x register in this way. [Register] with a connection as its owner adds an instance
// instead.
//
// The result holds the instances that the connection no longer registers. Service and
// Instances may be made of request memory: the store copies what it keeps.
type Publish struct {
	Meta
	Service   ServiceKey
	Client    ClientID
	Instances []Instance // one for each address; see [GroupEntries]
	// Kind is what the asking API declares the service to be; see [Register].
	Kind Kind
}

// publishBatch is how many instances are changed under one lock, which takes about a
// millisecond.
const publishBatch = 512

// apply makes a small change in one critical section, so that nobody sees old and new
// instances together. A large change is made in batches, so that other requests are not delayed:
// first the new instances are registered, then the old ones removed. Two commands of one
// connection run one after the other; together, each could remove what the other
// registers.
func (c *Publish) apply(s *Store) (Result, error) {
	client := s.clients.get(c.Client)
	if client == nil {
		return Result{}, clientClosed(c.Client)
	}
	client.publishing.Lock()
	defer client.publishing.Unlock()
	sh := s.shard(c.Service)
	rest := c.Instances
	for ; len(rest) > publishBatch; rest = rest[publishBatch:] {
		if err := c.register(s, sh, rest[:publishBatch]); err != nil {
			return Result{}, err
		}
	}
	var res Result
	left, err := c.finish(s, sh, client, rest, &res)
	for batch := range slices.Chunk(left, publishBatch) {
		s.eachRecord(batch, func(sh *shard, r *record) { c.release(s, sh, r, &res) })
	}
	return res, err
}

func (c *Publish) register(s *Store, sh *shard, batch []Instance) error {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return c.registerLocked(s, sh, batch)
}

func (c *Publish) registerLocked(s *Store, sh *shard, batch []Instance) error {
	if len(batch) == 0 {
		return nil
	}
	r := Register{Meta: c.Meta, Service: c.Service, Owner: c.owner(), Kind: c.Kind, TakeHealth: true}
	r.Owner.Fingerprint = s.FingerprintOf(c.Client)
	if err := r.check(sh.services[c.Service]); err != nil {
		return err
	}
	for _, r.Instance = range batch {
		if err := r.register(s, sh); err != nil {
			return err
		}
	}
	return nil
}

func (c *Publish) owner() Owner { return Owner{Kind: OwnerConnection, Client: c.Client} }

// finish registers the last batch and removes the first batch of instances that are no
// longer listed, in one critical section. It returns the instances still to be removed.
func (c *Publish) finish(s *Store, sh *shard, client *client, batch []Instance, res *Result) (left []*record, err error) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if err := c.registerLocked(s, sh, batch); err != nil {
		return nil, err
	}
	owned := client.recordsOf(sh.services[c.Service])
	if len(owned) == 1 && len(c.Instances) == 1 {
		return nil, nil // nearly always: the one that has just been registered
	}
	owned = c.unlisted(owned)
	n := min(len(owned), publishBatch)
	for _, r := range owned[:n] {
		c.release(s, sh, r, res)
	}
	return owned[n:], nil
}

// release removes the connection from the owners of an instance. The caller holds the
// shard's lock.
func (c *Publish) release(s *Store, sh *shard, r *record, res *Result) {
	owner := c.owner()
	if h := r.ownershipOf(owner); h != nil {
		res.Released = append(res.Released, h.base)
		s.release(sh, r, c.Meta, owner)
	}
}

// unlisted returns the records that are not among the instances of the command.
func (c *Publish) unlisted(owned []*record) []*record {
	if len(owned) == 0 || len(c.Instances) == 0 {
		return owned
	}
	if len(c.Instances) == 1 {
		only := c.Instances[0].Key().identity()
		return slices.DeleteFunc(owned, func(r *record) bool { return r.key() == only })
	}
	listed := make(map[InstanceKey]bool, len(c.Instances))
	for i := range c.Instances {
		listed[c.Instances[i].Key().identity()] = true
	}
	return slices.DeleteFunc(owned, func(r *record) bool { return listed[r.key()] })
}

// recordsOf returns the instances of a service, which may be nil, that the connection owns,
// in no order. The caller holds the shard's lock. It scans the instances of the service
// or of the connection, whichever are fewer.
func (c *client) recordsOf(svc *service) []*record {
	if svc == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var list []*record
	if len(svc.records) < c.records.len() {
		for _, r := range svc.records {
			if r.ownedBy(c) {
				list = append(list, r)
			}
		}
		return list
	}
	for r := range c.records.all() {
		if r.svc == svc {
			list = append(list, r)
		}
	}
	return list
}
