package consensus

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

const (
	// refusalTime is how long a stopping leader waits for other voters to accept or refuse a connection.
	refusalTime = 100 * time.Millisecond
	// transferPause separates two leadership transfers, because the library reports a failure before it accepts the next.
	transferPause = 5 * time.Millisecond
)

// handOverBeforeStop transfers the leadership to the first of the successors that takes it. The library's own choice could
// be a member that is stopping together with this one. It starts no further attempt after an election timeout.
func (c *cluster) handOverBeforeStop() {
	began := time.Now()
	for _, next := range c.successors() {
		if !c.leads() || time.Since(began) >= heartbeat {
			return
		}
		err := c.raft.Load().LeadershipTransferToServer(next.ID, next.Address).Error()
		if err == nil {
			return
		}
		c.log.Debug("cannot transfer the leadership", "member", next.ID, "err", err)
		time.Sleep(transferPause)
	}
}

// successors returns the other voters that may still be running, with the longest logs first. Among equal logs, those that
// have accepted a connection come first. It returns none if they are no majority, because none could be elected.
func (c *cluster) successors() []raft.Server {
	servers, _ := c.configuration() // none after an error
	electorate := voters(servers)
	others := slices.DeleteFunc(slices.Clone(electorate), func(s raft.Server) bool { return string(s.ID) == c.cfg.ID })
	var accepting, silent []raft.Server
	for i, err := range c.dialEach(others) {
		switch {
		case err == nil:
			accepting = append(accepting, others[i])
		case !peer.IsStopped(err):
			silent = append(silent, others[i])
		}
	}
	running := slices.Concat(accepting, silent)
	if len(running) <= len(electorate)/2 {
		return nil
	}
	stored := c.storedByFollowers(c.raft.Load().CurrentTerm())
	slices.SortStableFunc(running, func(a, b raft.Server) int { return cmp.Compare(stored[b.ID], stored[a.ID]) })
	return running
}

// dialEach connects to all servers at once, for at most refusalTime, and returns the result for each.
func (c *cluster) dialEach(servers []raft.Server) []error {
	ctx, cancel := context.WithTimeout(context.Background(), refusalTime)
	defer cancel()
	results := make([]error, len(servers))
	var dialing sync.WaitGroup
	for i, server := range servers {
		dialing.Go(func() {
			conn, err := c.dial(ctx, string(server.ID))
			if err == nil {
				_ = conn.Close() // unused
			}
			results[i] = err
		})
	}
	dialing.Wait()
	return results
}
