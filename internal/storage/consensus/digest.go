package consensus

import (
	"context"
	"fmt"
	"hash/crc64"
	"io"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

// ComparableFSM is an [FSM] whose state the members of a cluster compare.
type ComparableFSM interface {
	FSM
	// Comparable is like [FSM.Snapshot], for the part of the state that must be the same on all
	// members. Equal states must give equal bytes.
	Comparable() (write func(io.Writer) error)
}

// senderDigest is the sender ID of the empty batches that make every member compute a digest. Versions that do not
// know this ID apply them like any other batch.
const senderDigest = "/digest"

const (
	// digestEvery is the minimum interval between two digests.
	digestEvery = time.Minute
	// For a large state, the interval is also at least capturePause times as long as the capture blocked commands,
	// and hashPause times as long as the hashing took.
	capturePause = 5000
	hashPause    = 200
	// compareAfter is how long a member waits for the digests of the others.
	compareAfter = 5 * time.Second
)

// digest is the checksum of a member's state after an entry.
type digest struct {
	Index uint64 `json:"index"`
	// Format is the same for members that encode equal states in the same way.
	Format uint64 `json:"format"`
	Sum    uint64 `json:"sum"`
}

// capturedState is a state that waits to be hashed.
type capturedState struct {
	index uint64
	write func(io.Writer) error
	took  time.Duration
}

// digests holds this member's latest digest and the result of comparing it.
type digests struct {
	captured   chan capturedState // capacity 1
	mismatches atomic.Uint64      // see [Stats]

	mu      sync.Mutex // guards the fields below
	own     digest
	symptom Symptom
}

func (d *digests) get() (digest, Symptom) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.own, d.symptom
}

// captureDigest captures the state for hashing. It is called while a batch of senderDigest is applied. It does
// nothing if the batch predates this start, or if the previous capture still waits to be hashed.
func (c *cluster) captureDigest(index uint64) {
	if fsm, ok := c.fsm.fsm.(ComparableFSM); ok && c.isStartRecorded() && len(c.digests.captured) == 0 {
		begun := time.Now()
		write := fsm.Comparable()
		c.digests.captured <- capturedState{index: index, write: write, took: time.Since(begun)}
	}
}

// compareDigests hashes captured states and compares the digests with those of the other members, until
// ctx ends. On the leader it also appends the batches that ask for digests, if the log has grown.
func (c *cluster) compareDigests(ctx context.Context) {
	if _, ok := c.fsm.fsm.(ComparableFSM); !ok {
		return
	}
	ticker := time.NewTicker(watchEvery)
	defer ticker.Stop()
	var own digest
	var counted uint64 // index of the last digest that differed
	hashed := time.Now()
	due := time.Now().Add(digestEvery)
	for {
		select {
		case <-ctx.Done():
			return
		case state := <-c.digests.captured:
			begun := time.Now()
			own = c.hash(ctx, state)
			hashed = time.Now()
			due = hashed.Add(max(digestEvery, capturePause*state.took, hashPause*hashed.Sub(begun)))
		case <-ticker.C:
		}
		if own.Index != 0 && time.Since(hashed) >= compareAfter && c.differs(own) && counted != own.Index {
			counted = own.Index
			c.digests.mismatches.Add(1)
		}
		if term := c.leaderTerm(); term != 0 && time.Now().After(due) && c.fsm.applied.Load() > own.Index {
			due = time.Now().Add(digestEvery)
			_, _ = c.appendInTerm(ctx, term, senderDigest, nil) // after an error, the next interval tries again
		}
	}
}

// hash computes and publishes the digest of a state. It returns the zero value if that fails.
func (c *cluster) hash(ctx context.Context, state capturedState) digest {
	table := crc64.MakeTable(crc64.ECMA)
	sum := crc64.New(table)
	if err := state.write(cancellableWriter{sum, ctx.Err}); err != nil {
		c.log.Debug("cannot compute the checksum for the consistency check between members", "err", err)
		return digest{}
	}
	format := fmt.Append(nil, c.cfg.Cluster.Commands.Names)
	if build, ok := debug.ReadBuildInfo(); ok {
		format = fmt.Append(format, build.Main.Version)
	}
	own := digest{Index: state.index, Format: crc64.Checksum(format, table), Sum: sum.Sum64()}
	c.digests.mu.Lock()
	defer c.digests.mu.Unlock()
	c.digests.own = own
	return own
}

// cancellableWriter fails as soon as cancelled returns an error.
type cancellableWriter struct {
	w         io.Writer
	cancelled func() error
}

func (w cancellableWriter) Write(p []byte) (int, error) {
	if err := w.cancelled(); err != nil {
		return 0, err
	}
	return w.w.Write(p)
}

// differs compares own with the digests of the other members and records the result, which lasts
// until the next comparison. A member differs unless most of the comparable members agree with it.
func (c *cluster) differs(own digest) bool {
	same := 1
	others := 0
	for id, h := range c.sharedReports() {
		switch {
		case id == c.cfg.ID || h.Digest.Index != own.Index || h.Digest.Format != own.Format:
		case h.Digest == own:
			same++
		default:
			others++
		}
	}
	if same+others == 1 {
		return false
	}
	var p Symptom
	if same <= others {
		p = Symptom{SymptomDigest, fmt.Sprintf("after entry %d its persistent data differed from that of %d of %d other members. "+
			"Compare the output of `rollcall export` on each member, and report this as a bug. "+
			"Then stop the member with the wrong data, move its data directory away, and start the member again", own.Index, others, same+others-1)}
	}
	c.digests.mu.Lock()
	defer c.digests.mu.Unlock()
	c.digests.symptom = p
	return p.Kind != ""
}
