package registry

import "sync/atomic"

// List is the state of a service as a server gives it to a caller.
type List struct {
	View *View // nil if the service does not exist
	// Time is when the server gives the list, as a revision time (see command.Instant). Clients get it as lastRefTime,
	// and SDKs do not pass a list on to the application if it is older than their last one.
	Time int64
}

// List returns the current list of a service. Its time is now, or later if one of these rules requires it:
//
//   - The time is at least the revision of the service.
//   - The time never decreases.
//   - A changed list has a higher time than the list before it.
//
// The rules also hold while the service does not exist.
func (s *Store) List(key ServiceKey, now int64) (list List) {
	now = max(now, s.listFloor.Load())
	sh := s.shard(key)
	sh.mu.RLock() // for both the view and the time, so that an older view cannot get a newer time
	defer sh.mu.RUnlock()
	if svc := sh.services[key]; svc != nil {
		list.View = svc.currentView()
		list.Time = raise(&svc.listTime, max(now, svc.revision))
	} else {
		list.Time = raise(&sh.absentTime, max(now, s.floor.Load()))
	}
	raise(&s.latestList, list.Time)
	return list
}

// LatestListTime returns the highest time that a list has had.
func (s *Store) LatestListTime() int64 { return s.latestList.Load() }

// ResumeLists gives all later lists a time after latest, which is the [Store.LatestListTime] of an earlier run.
func (s *Store) ResumeLists(latest int64) {
	raise(&s.listFloor, latest+1)
	raise(&s.latestList, latest)
}

// raise sets n to least if it is lower, and returns its value.
func raise(n *atomic.Int64, least int64) int64 {
	for {
		old := n.Load()
		if least <= old || n.CompareAndSwap(old, least) {
			return max(old, least)
		}
	}
}
