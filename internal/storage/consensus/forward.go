package consensus

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// batchStream is the name of the stream that is a shortcut for callPropose; see [peer.Line].
const batchStream = "batch"

// The body of a callPropose request has three parts: one of these bytes, the age of the batch in milliseconds, and
// the batch. The byte says whether the receiver may forward the request. A request is forwarded at most once: one
// relay is enough to bypass a broken link, and more could form a loop.
const (
	mayForward byte = iota
	noForward
)

func encodeProposeRequest(hops byte, age time.Duration, data []byte) []byte {
	return append(binary.AppendUvarint([]byte{hops}, uint64(max(age, 0).Milliseconds())), data...)
}

func readProposeRequest(body []byte) (hops byte, age time.Duration, data []byte, err error) {
	if len(body) == 0 {
		return 0, 0, nil, errBatch
	}
	r := logfile.Fields{Rest: body[1:]}
	millis := r.Number()
	if r.Failed {
		return 0, 0, nil, errBatch
	}
	return body[0], time.Duration(min(millis, 1<<40)) * time.Millisecond, r.Rest, nil
}

var errNotLeader = errors.New("this member is not the leader")

// wayTo returns the address to which messages for the leader are sent: the leader's own, or that of a relay. The
// leader must be another member.
func (c *cluster) wayTo(leader leadership) (address string, isRelay bool, err error) {
	if via := c.relay.Load(); via != nil && via.leadership == leader {
		return via.address, true, nil
	}
	address, err = c.locate(leader.id)
	return address, false, err
}

// send sends a batch to the leader, which appends it to the log.
func (c *cluster) send(ctx context.Context, to leadership, b *openBatch) error {
	if to.id == c.cfg.ID {
		return c.accept(b.data, time.Since(b.made))
	}
	address, isRelay, err := c.wayTo(to)
	if err != nil {
		return err
	}
	hops := noForward
	if isRelay {
		hops = mayForward
	}
	if to != c.sentTo {
		// Report to a new leader first, which corrects its [logClock]. If the leader was down, its clock lacks the
		// downtime, and it would give this batch an earlier timestamp than older changes have.
		_, _ = c.reportTo(ctx, address, c.report()) // if the leader does not answer, the call below fails
	}
	// Both ways wait for an answer. So batches arrive in order, and at most one is in the network when a partition begins.
	if isRelay || !c.line.Send(ctx, address, to.id, encodeProposeRequest(hops, time.Since(b.made), b.data)) {
		_, err = c.peers.Call(ctx, address, callPropose, encodeProposeRequest(hops, time.Since(b.made), b.data))
	}
	if err == nil {
		c.sentTo = to
		c.forwarded.Add(uint64(len(b.proposals)))
	}
	return err
}

// acceptFromLine accepts a request of batchStream, and forwards none. It returns when the library shuts down, which
// precedes the end of the connections. A large batch must come as a call, because it is looked for on the disk, which may hang.
func (c *cluster) acceptFromLine(_ context.Context, _ peer.Identity, body []byte) bool {
	_, age, data, err := readProposeRequest(body)
	return err == nil && len(data) < largeBatch && c.accept(data, age) == nil
}

// handlePropose accepts a batch of another member, or forwards it to the leader.
func (c *cluster) handlePropose(ctx context.Context, _ peer.Identity, body []byte) ([]byte, error) {
	hops, age, data, err := readProposeRequest(body)
	if err != nil {
		return nil, err
	}
	if c.leads() {
		return nil, c.accept(data, age)
	}
	to := c.leadership()
	if hops == noForward || to.id == "" || to.id == c.cfg.ID {
		return nil, errNotLeader
	}
	address, err := c.locate(to.id)
	if err != nil {
		return nil, err
	}
	return c.peers.Call(ctx, address, callPropose, encodeProposeRequest(noForward, age, data))
}

// accept appends a batch to the log; this member must be the leader. age is the time
// since the batch was made. It does not wait for the commit: the sender sees the
// result in its own state machine, or sends the batch again.
func (c *cluster) accept(data []byte, age time.Duration) error {
	head, _, err := readBatch(data)
	if err != nil {
		return err
	}
	r := c.raft.Load()
	if r == nil || r.State() != raft.Leader || !c.isStartRecorded() { // a [Lag] begins at the record of its start
		return errNotLeader
	}
	// Drop a batch that is already applied, or that is large and already in the log. A sender resends a batch while
	// it waits for the result, and on a slow link each further copy in the log would delay that result more.
	if head.seq <= c.fsm.members.lastOf(head.member, head.epoch) || len(data) >= largeBatch && c.awaitsCommit(r, data) {
		return nil
	}
	at := c.fsm.clock.now() - age.Milliseconds()
	r.ApplyLog(raft.Log{Data: data, Extensions: extensionsOf(kindBatch, at)}, raftTimeout)
	return nil
}

const (
	// largeBatch is the size in bytes from which the leader looks for a batch among the entries that it
	// has not applied yet. maxSearched limits the entries that it reads for that.
	largeBatch  = 16 << 10
	maxSearched = 256
)

// awaitsCommit reports whether the log has an entry with this batch that is not applied yet.
func (c *cluster) awaitsCommit(r *raft.Raft, data []byte) bool {
	first := c.fsm.applied.Load() + 1
	for index := first; index <= min(r.LastIndex(), first+maxSearched); index++ {
		var entry raft.Log
		if c.fsm.logs.GetLog(index, &entry) == nil && bytes.Equal(entry.Data, data) {
			return true
		}
	}
	return false
}
