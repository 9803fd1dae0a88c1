package rollcall

import (
	"iter"
	"time"
)

// Source is where a [Snapshot] comes from.
type Source uint8

// The sources.
const (
	// FromNowhere: no state is known yet.
	FromNowhere Source = iota
	// FromServer: a server reported the state.
	FromServer
	// FromDisk: no server could be reached yet; the state is from the disk cache.
	FromDisk
	// FromFailover: the failover switch is on; the state is from the failover directory.
	FromFailover
)

// String returns the name of the source, such as server.
func (s Source) String() string {
	return [...]string{"nowhere", "server", "disk", "failover"}[min(s, FromFailover)]
}

// Snapshot is the immutable state of a service at one moment. [Watch.Snapshot] and
// [Client.Lookup] return one. The zero value has no instances.
//
// An address that is registered with different metadata has one Instance for each. [WithMetadata] selects among these
// entries. Balancers count the address once.
type Snapshot struct {
	info      SnapshotInfo
	instances []*Instance
}

// SnapshotInfo describes a snapshot.
type SnapshotInfo struct {
	Service Service
	// Revision grows with each change that this client has seen. It starts anew with each
	// client.
	Revision uint64
	Source   Source
	// Time is when the client received the state.
	Time time.Time
	// Protected reports that the protect threshold is reached: so few instances are healthy
	// that the server reports all of them as healthy.
	Protected bool
	// HeldEmpty reports that the server has no instances, and that these are the last known
	// ones; see [WithEmptyProtection].
	HeldEmpty bool
}

// NewSnapshot creates a snapshot, for tests and for sources other than a registry. The
// instances must not be changed afterwards.
func NewSnapshot(info SnapshotInfo, instances ...*Instance) *Snapshot {
	return &Snapshot{info, instances}
}

// Info returns the description of the snapshot.
func (s *Snapshot) Info() SnapshotInfo { return s.info }

// Service returns the service, with the defaults of the client filled in.
func (s *Snapshot) Service() Service { return s.info.Service }

// Revision returns the number of the snapshot; see [SnapshotInfo].
func (s *Snapshot) Revision() uint64 { return s.info.Revision }

// Source returns where the snapshot comes from.
func (s *Snapshot) Source() Source { return s.info.Source }

// Time returns when the client received the state.
func (s *Snapshot) Time() time.Time { return s.info.Time }

// Protected reports whether the protect threshold is reached; see [SnapshotInfo].
func (s *Snapshot) Protected() bool { return s.info.Protected }

// Len returns the number of instances, including those that may not be picked.
func (s *Snapshot) Len() int { return len(s.instances) }

// At returns instance i, 0 ≤ i < Len. Instances are sorted by address, port and cluster.
func (s *Snapshot) At(i int) *Instance { return s.instances[i] }

// All yields the instances in order.
func (s *Snapshot) All() iter.Seq[*Instance] {
	return func(yield func(*Instance) bool) {
		for _, in := range s.instances {
			if !yield(in) {
				return
			}
		}
	}
}
