package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// noticeIdle is how long the goroutine and the connection for a follower's notices outlast the last one. A new goroutine
// for each notice would have to grow its stack first.
const noticeIdle = time.Minute

// notices sends the leader's commit index to the followers as soon as it advances. The library would send it only
// with the next entries or after [raft.Config].CommitTimeout, and a follower cannot answer its clients until then.
// A notice is an AppendEntries request without entries.
type notices struct {
	// commit returns the index of the last committed entry; 0 if this member is not the
	// leader of that term.
	commit func(term uint64) uint64
	// connect returns a function that sends a notice to a follower, and one that is called after the last.
	connect func(raft.ServerID) (send func(*raft.AppendEntriesRequest), done func())

	mu        sync.Mutex // guards the fields below
	followers map[raft.ServerID]*follower
	sending   sync.WaitGroup
	closed    bool
}

// follower is what the leader knows about a follower.
type follower struct {
	// last is the last request that the follower accepted, with its entries stripped. The follower's log matches
	// the leader's up to last.PrevLogEntry.
	last raft.AppendEntriesRequest
	told uint64 // the highest commit index that it was sent
	// wake, of capacity 1, wakes the goroutine that sends notices to it. It is nil if there is none.
	wake chan struct{}
}

// acknowledged records that a follower has accepted a request, and sends it a notice if the commit index has
// advanced since.
func (n *notices) acknowledged(id raft.ServerID, m *raft.AppendEntriesRequest) {
	last := *m
	last.Entries = nil
	if k := len(m.Entries); k > 0 {
		last.PrevLogEntry = m.Entries[k-1].Index
		last.PrevLogTerm = m.Entries[k-1].Term
	}
	if last.PrevLogEntry == 0 {
		return // a heartbeat
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	f := n.followers[id]
	if f == nil {
		f = &follower{}
		n.followers[id] = f
	}
	if last.Term > f.last.Term || last.Term == f.last.Term && last.PrevLogEntry >= f.last.PrevLogEntry {
		f.last = last
	}
	f.told = max(f.told, min(m.LeaderCommitIndex, last.PrevLogEntry))
	n.tell(id, f)
}

// stored returns the index of the last entry that each follower has acknowledged in a term.
func (n *notices) stored(term uint64) map[raft.ServerID]uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	indexes := map[raft.ServerID]uint64{}
	for id, f := range n.followers {
		if f.last.Term == term {
			indexes[id] = f.last.PrevLogEntry
		}
	}
	return indexes
}

// committed is called when the leader has applied an entry.
func (n *notices) committed() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for id, f := range n.followers {
		n.tell(id, f)
	}
}

// tell has a notice sent to a follower if it does not know the latest commit. The caller holds mu.
func (n *notices) tell(id raft.ServerID, f *follower) {
	if n.closed || n.next(f) == nil {
		return
	}
	if f.wake == nil {
		wake := make(chan struct{}, 1)
		f.wake = wake
		n.sending.Go(func() { n.run(id, f, wake) })
	}
	f.signal()
}

// signal wakes the follower's goroutine, if it has one. The caller holds [notices].mu.
func (f *follower) signal() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// next returns the notice that a follower needs, or nil. The caller holds mu.
func (n *notices) next(f *follower) *raft.AppendEntriesRequest {
	commit := min(n.commit(f.last.Term), f.last.PrevLogEntry)
	if commit <= f.told {
		return nil
	}
	notice := f.last
	notice.LeaderCommitIndex = commit
	return &notice
}

// run sends notices to a follower until it has needed none for noticeIdle, or until close.
func (n *notices) run(id raft.ServerID, f *follower, wake <-chan struct{}) {
	send, done := n.connect(id)
	defer done()
	idle := time.NewTimer(noticeIdle)
	defer idle.Stop()
	for {
		isIdle := false
		select {
		case <-wake:
		case <-idle.C:
			isIdle = true
		}
		notice, goesOn := n.take(f, isIdle)
		if !goesOn {
			return
		}
		if notice != nil {
			send(notice)
		}
		idle.Reset(noticeIdle)
	}
}

// take is like next, and records that the notice is sent. If goesOn is false, the follower's goroutine must exit.
func (n *notices) take(f *follower, isIdle bool) (notice *raft.AppendEntriesRequest, goesOn bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	notice = n.next(f)
	if n.closed || notice == nil && isIdle {
		f.wake = nil
		return nil, false
	}
	if notice != nil {
		f.told = notice.LeaderCommitIndex
	}
	return notice, true
}

// close stops sending. Messages that are under way end with the transport.
func (n *notices) close() {
	n.mu.Lock()
	n.closed = true
	for _, f := range n.followers {
		f.signal()
	}
	n.mu.Unlock()
	n.sending.Wait()
}
