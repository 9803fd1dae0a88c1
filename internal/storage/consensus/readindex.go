package consensus

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// The kinds of the messages with which members confirm a read index.
const (
	askTerm  = 'T' // answered with tellTerm
	askIndex = 'I' // the value is the sender's term

	tellTerm        = 't' // the value is the sender's term
	tellIndex       = 'i' // the value is a read index
	tellUnconfirmed = 'u'
)

const (
	// askAllAfter is how long a leader waits for the voters that it asked first before it asks the others too. It
	// is no shorter than the heartbeat interval, because a shorter timer would wake another thread for each read.
	askAllAfter = 200 * time.Millisecond
	// askAllEvery is how often a leader asks all voters at once, to find the quickest.
	askAllEvery = time.Second
)

var errUnconfirmed = errors.New("no leader has confirmed that this member's data is current")

// readHints caches results that make reads cheaper. A stale value in any field is still correct.
type readHints struct {
	// committedTerm is a term in which this member has led and has committed an entry.
	committedTerm atomic.Uint64
	// passed is an index for which [cluster.hasApplied] is true.
	passed   atomic.Uint64
	quickest atomic.Pointer[quickestVoters]
}

// quickestVoters are the voters that answered first when this leader last asked all of them.
type quickestVoters struct {
	ids []string
	at  time.Time
}

// confirm returns a read index: an index that covers all entries that were committed before the call. It follows
// section 6.4 of the Raft thesis. The commit index of a leader is a read index on two conditions:
//
//  1. The leader has committed an entry of its own term. Before that, it does not know how far its
//     predecessor has committed.
//  2. A majority of the voters still has the leader's term at some time after the call. A later leader needs the
//     vote of one of them, so it has committed nothing before the call.
//
// No clock is trusted. The library's VerifyLeader does not prove the second condition, because it also counts
// answers to heartbeats that were sent before the call.
func (c *cluster) confirm(interrupted <-chan struct{}) (uint64, error) {
	leader := c.usableLeadership()
	if leader.id == "" {
		return 0, ErrNoLeader
	}
	if leader.id != c.cfg.ID {
		return c.askForIndex(leader, interrupted)
	}
	claim, ok := c.claimIndex()
	if !ok {
		return 0, errUnconfirmed
	}
	return claim.index, c.askMajority(claim, interrupted)
}

// indexClaim is a commit index that meets the first condition of [cluster.confirm].
type indexClaim struct {
	term, index uint64
	others      []string // IDs of the other voters
	needed      int      // how many of them complete a majority
}

// claimIndex returns the commit index of this member. ok is false unless it leads, and has committed an entry
// of its term.
func (c *cluster) claimIndex() (claim indexClaim, ok bool) {
	claim.term = c.leaderTerm()
	if claim.term == 0 || !c.hasCommittedIn(claim.term) {
		return claim, false
	}
	servers, err := c.configuration()
	claim.index = c.committedIn(claim.term) // last, because it checks that the term still lasts
	if err != nil || claim.index == 0 {
		return claim, false
	}
	electorate := voters(servers)
	claim.needed = len(electorate)/2 + 1
	for _, voter := range electorate {
		if id := string(voter.ID); id == c.cfg.ID {
			claim.needed--
		} else {
			claim.others = append(claim.others, id)
		}
	}
	return claim, true
}

// hasCommittedIn reports whether this member, as the leader of a term, has committed an entry of that term. The
// library appends one after each election.
func (c *cluster) hasCommittedIn(term uint64) bool {
	if c.reads.committedTerm.Load() == term || c.fsm.position().Term == term {
		return true
	}
	var entry raft.Log
	index := c.committedIn(term)
	if index == 0 || c.fsm.logs.GetLog(index, &entry) != nil || entry.Term != term {
		return false
	}
	c.reads.committedTerm.Store(term)
	c.fsm.committed() // that entry bypasses the state machine, so no commit notice was sent for it
	return true
}

// askMajority returns nil when enough other voters have answered with the term of the claim. It first asks only
// as many as it needs.
func (c *cluster) askMajority(claim indexClaim, interrupted <-chan struct{}) error {
	answers := make(chan peer.Answer, len(claim.others))
	first, spare := c.chooseVoters(claim)
	c.askForTerms(first, answers)
	impatient := time.NewTimer(askAllAfter)
	defer impatient.Stop()
	var confirmed []string
	for possible := len(claim.others); len(confirmed) < claim.needed; {
		if possible < claim.needed {
			return errUnconfirmed
		}
		select {
		case <-interrupted:
			return errUnconfirmed
		case <-impatient.C:
			c.askForTerms(spare, answers)
			spare = nil
		case answer := <-answers:
			if answer.Kind == tellTerm && answer.Value == claim.term {
				confirmed = append(confirmed, answer.Member)
			} else {
				possible--
				impatient.Reset(0)
			}
		}
	}
	if len(spare) == 0 {
		c.reads.quickest.Store(&quickestVoters{ids: confirmed, at: time.Now()})
	}
	return nil
}

// chooseVoters divides the other voters into those to ask first and those to keep in reserve. It prefers the voters
// that answered quickest last time. If they are too few, or were measured askAllEvery ago or more, all are asked
// first.
func (c *cluster) chooseVoters(claim indexClaim) (first, spare []string) {
	quickest := c.reads.quickest.Load()
	if quickest == nil || time.Since(quickest.at) >= askAllEvery {
		return claim.others, nil
	}
	for _, id := range claim.others {
		if slices.Contains(quickest.ids, id) {
			first = append(first, id)
		} else {
			spare = append(spare, id)
		}
	}
	if len(first) < claim.needed {
		return claim.others, nil
	}
	return first, spare
}

// askForTerms asks members for their terms. answers gets one value for each member.
func (c *cluster) askForTerms(ids []string, answers chan<- peer.Answer) {
	for _, id := range ids {
		address, err := c.locate(id)
		if err != nil {
			answers <- peer.Answer{Member: id, Err: err}
			continue
		}
		c.peers.Ask(address, id, peer.Message{Kind: askTerm}, answers)
	}
}

// askForIndex gets a read index from the leader, or from the member that relays to it.
func (c *cluster) askForIndex(leader leadership, interrupted <-chan struct{}) (uint64, error) {
	address, isRelay, err := c.wayTo(leader)
	if err != nil {
		return 0, err
	}
	member := leader.id
	if isRelay {
		member = ""
	}
	answers := make(chan peer.Answer, 1)
	c.peers.Ask(address, member, peer.Message{Kind: askIndex, Value: c.raft.Load().CurrentTerm()}, answers)
	select {
	case <-interrupted:
	case answer := <-answers:
		switch {
		case answer.Err != nil:
			return 0, answer.Err
		case answer.Kind == tellIndex:
			return answer.Value, nil
		}
	}
	return 0, errUnconfirmed
}

// handleQuestion implements [peer.QuestionHandler].
func (c *cluster) handleQuestion(from peer.Identity, question peer.Message, reply func(peer.Message)) {
	switch question.Kind {
	case askTerm:
		reply(peer.Message{Kind: tellTerm, Value: c.raft.Load().CurrentTerm()})
	case askIndex:
		// The sender read its term after its reads began, so its request already confirms the term for that voter.
		// With three voters, the leader and the sender are a majority, and no further round trip is needed.
		claim, ok := c.claimIndex()
		if ok && claim.needed == 1 && question.Value == claim.term && slices.Contains(claim.others, from.ID) {
			reply(indexAnswer(claim.index, nil))
			return
		}
		c.rounds.join(func(index uint64, err error) { reply(indexAnswer(index, err)) })
	default:
		reply(peer.Message{Kind: tellUnconfirmed})
	}
}

// indexAnswer returns the answer to askIndex for the outcome of [cluster.confirm].
func indexAnswer(index uint64, err error) peer.Message {
	if err != nil {
		return peer.Message{Kind: tellUnconfirmed}
	}
	return peer.Message{Kind: tellIndex, Value: index}
}
