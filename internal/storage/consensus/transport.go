package consensus

import (
	"cmp"
	"context"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

const (
	// raftStream is the name of the stream for the library's messages.
	raftStream = "raft"
	// raftTimeout is the timeout for one message of the library. A snapshot may take
	// this long for each 256 KiB.
	raftTimeout = 5 * time.Second
	// The entries in one message have at most smallMessage bytes, or maxMessage if the message before
	// took less than quickMessage. A single entry may be larger; it needs a link of 1 Mbit/s.
	smallMessage = 256 << 10
	maxMessage   = 1 << 20
	quickMessage = raftTimeout / 10
	// raftConns is the maximum number of idle connections for the library's messages
	// to each member.
	raftConns = 3
)

// transport carries the library's messages over connections between members.
type transport struct {
	*raft.NetworkTransport
	cluster *cluster
	disk    *diskHealth
	notices notices
	// incoming is read by the library. A goroutine feeds it until stopRelay is called.
	incoming  chan raft.RPC
	stopRelay func()
	// missedKept holds the IDs of the members that [transport.allKeptGrant] has logged as missing.
	missedKept sync.Map
}

// newTransport returns the transport between the members of a cluster. The library
// uses the member's ID as its address, too; the transport resolves it.
func newTransport(c *cluster, disk *diskHealth, logger hclog.Logger) *transport {
	t := &transport{cluster: c, disk: disk, NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  &raftLayer{Listener: c.peers.Stream(raftStream), cluster: c},
		MaxPool: raftConns,
		// Send one message at a time to each member. With a pipeline, the library can
		// block forever if it is stopped just after another member became the leader:
		// it then writes to a pipeline that is no longer read. Entries hold many
		// commands, so waiting for each answer costs little.
		MaxRPCsInFlight: 1,
		Timeout:         raftTimeout,
		Logger:          logger,
	})}
	t.notices.commit = c.committedIn
	t.notices.followers = map[raft.ServerID]*follower{}
	t.notices.connect = t.noticeSender
	c.peers.HandleLine(noticeStream, t.receiveNotice)
	t.incoming = make(chan raft.RPC)
	ctx, cancel := context.WithCancel(context.Background())
	var relay sync.WaitGroup
	relay.Go(func() { t.relayMessages(ctx) })
	t.stopRelay = func() { cancel(); relay.Wait() }
	c.fsm.committed = t.notices.committed
	c.storedByFollowers = t.notices.stored
	return t
}

// committedIn returns the index of the last committed entry if this member is the leader of
// the given term, and otherwise 0.
func (c *cluster) committedIn(term uint64) uint64 {
	r := c.raft.Load()
	if r == nil {
		return 0
	}
	index := r.CommitIndex() // read first: a later leader may have committed other entries
	if r.State() != raft.Leader || r.CurrentTerm() != term {
		return 0
	}
	return index
}

// AppendEntries implements [raft.Transport]. It differs from the library's in four ways.
//
// The library limits only the number of entries in a message, so on a slow link, large ones would
// never arrive within raftTimeout. They are sent in several messages.
//
// The library continues to send heartbeats while its disk hangs, so the member would remain the
// leader without storing anything. AppendEntries therefore fails while the disk or the state machine
// hangs, and another member becomes the leader.
//
// After errors, the library pauses for up to 10 s, and a member that returns would get no entries for
// so long. So AppendEntries itself tries again until the member answers.
//
// A member whose answer was lost has the entries already, and may since have cut its log after their predecessor. It
// then reports a mismatch, and the library would send it a snapshot that is older than its own, again and again. So
// AppendEntries first tries to continue from the member's last entry.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	heartbeat := args.PrevLogEntry == 0 && len(args.Entries) == 0
	size := smallMessage
	for {
		if err := cmp.Or(t.disk.hung(), t.cluster.fsmStalled()); err != nil {
			return err
		}
		part, rest := splitMessage(args, size)
		part = withVerifiedCommit(part)
		sent := time.Now()
		*resp = raft.AppendEntriesResponse{}
		err := t.NetworkTransport.AppendEntries(id, target, part, resp)
		if err != nil && heartbeat {
			t.cluster.failedHeartbeats.Add(1)
		}
		size = smallMessage
		if err == nil && resp.Success {
			if heartbeat {
				t.cluster.followed.Store(id, time.Now())
			}
			t.notices.acknowledged(id, part)
			if rest == nil {
				return nil
			}
			if time.Since(sent) < quickMessage {
				size = maxMessage
			}
			args = rest
			continue
		}
		isMismatch := err == nil && resp.NoRetryBackoff && resp.Term <= args.Term
		if isMismatch && resp.LastLog > args.PrevLogEntry && len(args.Entries) > 0 {
			args = skipEntries(args, int(min(resp.LastLog-args.PrevLogEntry, uint64(len(args.Entries)))))
			continue
		}
		// Retry if the follower could not store the entries. The library would treat that as a log mismatch, and
		// would fall back to older entries and then to a snapshot, again and again.
		unstored := err == nil && !resp.NoRetryBackoff && resp.Term <= args.Term
		if err == nil && !unstored || heartbeat || !t.pause(id, args.Term) {
			return err
		}
	}
}

// splitMessage returns a message with the first entries of m, which have at most size bytes, and a
// message with the others; nil if there are none.
func splitMessage(m *raft.AppendEntriesRequest, size int) (part, rest *raft.AppendEntriesRequest) {
	n := logfile.Leading(m.Entries, size)
	if n == len(m.Entries) {
		return m, nil
	}
	part = new(*m)
	part.Entries = m.Entries[:n]
	return part, skipEntries(m, n)
}

// skipEntries returns m without its first n entries; n must be at least 1. A follower accepts the result only if it has them.
func skipEntries(m *raft.AppendEntriesRequest, n int) *raft.AppendEntriesRequest {
	rest := *m
	rest.Entries = m.Entries[n:]
	rest.PrevLogEntry = m.Entries[n-1].Index
	rest.PrevLogTerm = m.Entries[n-1].Term
	return &rest
}

// withVerifiedCommit caps the commit index of a request at the request's last entry.
//
// A follower treats all of its entries up to the commit index as committed, but the request proves that the logs
// match only up to its last entry. For example, a request ends at entry 10 and has the commit index 12. A follower
// that still has a former leader's entries 11 and 12 would apply them. The library does send such requests, because
// it reads the commit index after it has chosen the entries.
func withVerifiedCommit(m *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	last := m.PrevLogEntry
	if k := len(m.Entries); k > 0 {
		last = m.Entries[k-1].Index
	}
	if m.LeaderCommitIndex <= last {
		return m
	}
	limited := *m
	limited.LeaderCommitIndex = last
	return &limited
}

// RequestPreVote implements [raft.WithPreVote]. A voter refuses a pre-vote while it still knows the lost leader,
// and the library would then wait for another election timeout. RequestPreVote instead asks again until that voter
// has noticed the loss too, or the election is over.
//
// After a failed write, this member requests no pre-votes for pauseAfterFailedWrite. A term still fits on a full
// disk, so the member would otherwise be elected and fail again, many times in a row.
func (t *transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if err := t.disk.failedWithin(pauseAfterFailedWrite); err != nil {
		return err
	}
	for end := time.Now().Add(heartbeat); ; time.Sleep(retryPreVote) {
		*resp = raft.RequestPreVoteResponse{}
		err := t.NetworkTransport.RequestPreVote(id, target, args, resp)
		if err == nil && resp.Granted && args.LastLogIndex == t.cluster.self.Load().Recovered {
			resp.Granted = t.allKeptGrant(id, args)
		}
		if err != nil || resp.Granted || resp.Term > args.Term || time.Now().After(end) {
			return err
		}
		if r := t.cluster.raft.Load(); r == nil || r.State() != raft.Candidate || r.CurrentTerm()+1 != args.Term {
			return nil
		}
	}
}

// InstallSnapshot implements [raft.Transport]. It waits until the member answers, for the
// same reason as AppendEntries.
func (t *transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: args.RPCHeader, Term: args.Term}
	for {
		err := t.NetworkTransport.AppendEntries(id, target, heartbeat, &raft.AppendEntriesResponse{})
		if err == nil {
			t.cluster.outgoingSnapshots.Store(string(id), args.Size)
			defer t.cluster.outgoingSnapshots.Delete(string(id))
			return t.NetworkTransport.InstallSnapshot(id, target, args, resp, data)
		}
		if !t.pause(id, args.Term) {
			return err
		}
	}
}

const (
	// retryFollower is the pause after a message to a member failed.
	retryFollower = 100 * time.Millisecond
	// retryPreVote is the pause after a voter has refused a pre-vote. It is long enough for a member that noticed
	// the loss of the leader later to win its own election. Asking during that election would split the vote.
	retryPreVote = 500 * time.Millisecond
	// pauseAfterFailedWrite is how long a member with a failed write does not campaign, so that the others can
	// elect one of themselves. The pause must end, because the disks of all members may have been full, and only a
	// leader's entries show that there is space again.
	pauseAfterFailedWrite = 5 * heartbeat
)

// pause waits before the next attempt to send a message to a member. It returns false if
// there must be none, because this member is not the leader of that term any more, or the
// other one was removed.
func (t *transport) pause(id raft.ServerID, term uint64) bool {
	if !t.disk.wait(retryFollower) { // the library may still say that it leads after its shutdown
		return false
	}
	r := t.cluster.raft.Load()
	if r == nil || r.State() != raft.Leader || r.CurrentTerm() != term {
		return false
	}
	servers, err := t.cluster.configuration()
	_, member := serverOf(servers, string(id))
	return err == nil && member
}

// Close implements [raft.WithClose].
func (t *transport) Close() error {
	t.notices.close()
	t.stopRelay()
	return t.NetworkTransport.Close()
}

// raftLayer implements [raft.StreamLayer]. The library's messages do not name their receiver, so
// each connection must end at the member that the library asked for. Otherwise a server without
// data would vote and acknowledge entries for the member that had its address before.
type raftLayer struct {
	net.Listener
	cluster *cluster
}

// Dial implements [raft.StreamLayer].
func (l *raftLayer) Dial(id raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := l.cluster.dial(ctx, string(id))
	if err != nil {
		return nil, err
	}
	return &dialedConn{Conn: conn}, nil
}

// dial opens a connection to a member for the library's messages.
func (c *cluster) dial(ctx context.Context, id string) (net.Conn, error) {
	address, err := c.locate(id)
	if err != nil {
		return nil, err
	}
	conn, err := c.peers.DialMember(ctx, address, id, raftStream)
	c.noteDial(id, err)
	c.noteOtherClusterAt(address, err)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// Accept implements [net.Listener].
func (l *raftLayer) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if from, ok := conn.(*peer.Conn); !ok || from.Wanted == l.cluster.cfg.ID {
			return l.cluster.accepted.add(conn), nil
		}
		_ = conn.Close() // the other member tries again
	}
}

// Addr implements [net.Listener].
func (l *raftLayer) Addr() net.Addr { return memberAddr(l.cluster.cfg.ID) }

// memberAddr is the address of a member as the library sees it: its ID.
type memberAddr string

func (memberAddr) Network() string  { return "tcp" }
func (a memberAddr) String() string { return string(a) }
