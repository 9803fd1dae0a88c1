package configs

import (
	"cmp"
	"context"
	"encoding/json"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// This file finds the users and mirrors that depend on a configuration, and that a sealed value may shut out.

const (
	// callDependents is the path of the call that asks another member for them.
	callDependents = "config-dependents"
	// A user counts for readDuration after a read, or for up to readPeriod longer.
	readDuration = 24 * time.Hour
	readPeriod   = time.Hour
	// maxReads limits the pairs of a configuration and a user that a member remembers.
	maxReads = 100_000
)

// recentReads remembers who has read what. Time is counted in periods, so that a read needs no clock.
type recentReads struct {
	period atomic.Uint32 // counts from the start of the server
	mu     sync.Mutex
	last   map[userRead]uint32 // the period of the last read
}

type userRead struct {
	config int64 // see [catalog.Config.ID]
	user   unique.Handle[string]
}

// noteRead records a read by a client with a user. Only the first of a period takes a lock.
func (s *Store) noteRead(c *catalog.Config, client *catalog.Client) {
	if client.User == "" || client.App == problem.ToolApp {
		return
	}
	r := &s.recentReads
	period := r.period.Load()
	if !s.userFetches.add(maphash.String(s.seed, client.User) + maphash.Comparable(s.seed, [2]int64{c.ID, int64(period)})) {
		return
	}
	read := userRead{c.ID, unique.Make(client.User)}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil {
		r.last = map[userRead]uint32{}
	}
	if _, isKnown := r.last[read]; isKnown || len(r.last) < maxReads {
		r.last[read] = period
	}
}

// forgetReads begins each period, until ctx ends.
func (r *recentReads) forgetReads(ctx context.Context) {
	ticker := time.NewTicker(readPeriod)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		now := r.period.Add(1)
		r.mu.Lock()
		maps.DeleteFunc(r.last, func(_ userRead, last uint32) bool { return now-last > uint32(readDuration/readPeriod) })
		r.mu.Unlock()
	}
}

// audience is the clients that would get a new version. Gray is nil for a normal one.
type audience struct {
	Key  catalog.Key   `json:"key"`
	Gray *catalog.Rule `json:"gray,omitempty"`
}

// dependents describes the clients of an audience.
type dependents struct {
	Users []string `json:"users,omitempty"`
	// Mirror is the address of a mirror that copies the configuration.
	Mirror string `json:"mirror,omitempty"`
	// IsPartial is true if Users may lack recent readers, because a member does not remember the whole of readDuration.
	IsPartial bool `json:"partial,omitempty"`
}

// clientsOf returns the dependents of each arrival at all members, with sorted users, and the members that have not answered.
func (s *Store) clientsOf(ctx context.Context, arrivals []arrival) (all []dependents, silent []members.Reply) {
	audiences := make([]audience, len(arrivals))
	for i := range arrivals {
		audiences[i] = arrivals[i].audience
	}
	all = s.localDependents(audiences)
	var replies []members.Reply
	if s.opts.Members != nil {
		question, _ := json.Marshal(audiences) // it has only strings and numbers
		replies = s.opts.Members.Ask(ctx, callDependents, question)
	}
	for _, reply := range replies {
		var more []dependents
		if reply.Err == nil {
			reply.Err = json.Unmarshal(reply.Answer, &more)
		}
		if reply.Err != nil && !reply.Stopped {
			silent = append(silent, reply)
		}
		for i := range min(len(all), len(more)) {
			all[i] = dependents{append(all[i].Users, more[i].Users...), cmp.Or(all[i].Mirror, more[i].Mirror), all[i].IsPartial || more[i].IsPartial}
		}
		for i := range all {
			all[i].IsPartial = all[i].IsPartial || reply.Stopped
		}
	}
	for i := range all {
		slices.Sort(all[i].Users)
		all[i].Users = slices.Compact(all[i].Users)
	}
	return all, silent
}

func (s *Store) answerDependents(_ context.Context, question []byte) ([]byte, error) {
	var audiences []audience
	if err := json.Unmarshal(question, &audiences); err != nil {
		return nil, err
	}
	return json.Marshal(s.localDependents(audiences))
}

func (s *Store) localDependents(audiences []audience) []dependents {
	readers := map[int64][]string{}
	s.recentReads.mu.Lock()
	for read := range s.recentReads.last {
		readers[read.config] = append(readers[read.config], read.user.Value())
	}
	isPartial := s.recentReads.period.Load() < uint32(readDuration/readPeriod) || len(s.recentReads.last) >= maxReads
	s.recentReads.mu.Unlock()
	all := make([]dependents, len(audiences))
	for i, a := range audiences {
		all[i] = dependents{Users: s.listeningUsers(a), Mirror: s.mirrorOf(a.Key)}
		// Nothing tells whether a rule would select a client that has only read.
		if c := s.catalog.Get(a.Key); c != nil && a.Gray.MaySelect(a.Key, &catalog.Client{}) {
			all[i].Users = append(all[i].Users, readers[c.ID]...)
			all[i].IsPartial = isPartial
		}
	}
	return all
}

// Mirror is a running mirror of configurations.
type Mirror struct {
	Address string
	// Copies reports whether the mirror copies a configuration. It must not block.
	Copies func(catalog.Key) bool
}

// NoteMirror keeps the configurations of a mirror from being sealed, until end is called.
func (s *Store) NoteMirror(m *Mirror) (end func()) {
	s.mirrors.Store(m, nil)
	return func() { s.mirrors.Delete(m) }
}

func (s *Store) mirrorOf(key catalog.Key) string {
	for m := range s.mirrors.Range {
		if m, ok := m.(*Mirror); ok && m.Copies(key) {
			return m.Address
		}
	}
	return ""
}

// listeningUsers leaves out refused listens, because their clients have nothing to lose.
func (s *Store) listeningUsers(a audience) []string {
	users := map[string]bool{}
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	for _, tp := range s.table.spellings(a.Key.Canonical()) {
		if tp == nil {
			continue
		}
		for e := tp.first; e != nil; e = e.next {
			client := &e.listener.client
			if client.User != "" && client.App != problem.ToolApp && e.flags&refused == 0 && a.Gray.MaySelect(a.Key, client) {
				users[client.User] = true
			}
		}
	}
	return slices.Collect(maps.Keys(users))
}
