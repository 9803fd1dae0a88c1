package consensus

import (
	"context"
	"encoding/binary"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// noticeStream is the name of the stream on which the leader posts [notices]. As messages of the library, each would
// also take an answer, which nobody needs. The follower's library checks a notice like any other request.
const noticeStream = "notice"

// noticeSender implements [notices].connect.
func (t *transport) noticeSender(id raft.ServerID) (send func(*raft.AppendEntriesRequest), done func()) {
	line := t.cluster.peers.NewLine(noticeStream)
	return func(notice *raft.AppendEntriesRequest) {
		ctx, cancel := context.WithTimeout(context.Background(), raftTimeout)
		defer cancel()
		address, err := t.cluster.locate(string(id))
		if err == nil && !line.Post(ctx, address, string(id), encodeNotice(notice)) {
			// If this fails too, the library tells the follower later.
			_ = t.NetworkTransport.AppendEntries(id, raft.ServerAddress(id), notice, &raft.AppendEntriesResponse{})
		}
	}, line.Close
}

// receiveNotice passes a notice to the library.
func (t *transport) receiveNotice(ctx context.Context, from peer.Identity, message []byte) bool {
	notice, ok := readNotice(from.ID, message)
	return ok && t.consume(ctx, raft.RPC{Command: notice, RespChan: make(chan raft.RPCResponse, 1)})
}

// Consumer implements [raft.Transport]. The channel has the library's own messages and the posted notices.
func (t *transport) Consumer() <-chan raft.RPC { return t.incoming }

// relayMessages passes the library's own messages to [transport.Consumer] until ctx ends.
func (t *transport) relayMessages(ctx context.Context) {
	for {
		select {
		case rpc := <-t.NetworkTransport.Consumer():
			t.consume(ctx, rpc)
		case <-ctx.Done():
			return
		}
	}
}

// consume reports whether the library has taken a message before ctx ended.
func (t *transport) consume(ctx context.Context, rpc raft.RPC) bool {
	select {
	case t.incoming <- rpc:
		return true
	case <-ctx.Done():
		return false
	}
}

func encodeNotice(m *raft.AppendEntriesRequest) []byte {
	b := make([]byte, 0, 32)
	for _, n := range []uint64{uint64(m.ProtocolVersion), m.Term, m.PrevLogEntry, m.PrevLogTerm, m.LeaderCommitIndex} {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// readNotice decodes a notice of the member with the ID leader, which is also its address for the library. It refuses
// one that commits more than its entry, see [withVerifiedCommit].
func readNotice(leader string, message []byte) (_ *raft.AppendEntriesRequest, ok bool) {
	r := logfile.Fields{Rest: message}
	m := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersion(r.Number()), ID: []byte(leader), Addr: []byte(leader)},
		Term:      r.Number(), PrevLogEntry: r.Number(), PrevLogTerm: r.Number(), LeaderCommitIndex: r.Number(),
	}
	return m, !r.Failed && len(r.Rest) == 0 && m.LeaderCommitIndex <= m.PrevLogEntry
}
