package reconnect

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// Tick is how often [Waits.Advance] must be called.
	Tick = time.Second
	// StallDelay is the queueing delay of calls from which a server counts as stalled. The calls of SDKs time out after
	// 3 s.
	StallDelay = 2 * time.Second
	// MoveTime is the time after the loss of a server within which its clients have settled on new connections. SDKs
	// give up a dead connection or a long poll within 45 s.
	MoveTime = time.Minute
	// ReplaceTime is the time within which an SDK that connects twice closes its first connection. The Java SDK needs
	// less than a second, and the rest is a margin for a busy client.
	ReplaceTime = 5 * time.Second
)

// Cluster is what a member knows about its cluster. The zero value is that of a standalone server.
type Cluster struct {
	// LacksQuorum is true if this member has no leader, or leads no working majority.
	LacksQuorum bool
	// HasBacklog is true if clients may have returned without this member knowing yet. Either this member is behind the
	// log, or a serving member is stalled or has uncommitted registrations.
	HasBacklog bool
	// IsStalled is true if another serving member is stalled.
	IsStalled bool
}

// servers is what [Waits] knows about the servers.
type servers struct {
	cluster      Cluster
	stalledAt    time.Time // when this server was last stalled
	lostAt       time.Time // see NoteLoss
	restartedAt  time.Time // see NoteRestart
	isolatedAt   time.Time // see NoteIsolation
	redirectedAt time.Time // when a redirected client last returned
	// stallsFrom and stallsTo are the start and the end of the latest series of stalls of any member. Stalls belong to
	// one series if they are less than a heartbeat interval apart.
	stallsFrom, stallsTo time.Time
}

// Advance records whether the time since its last call counts toward deadlines. delay is how long calls currently wait
// for this server.
//
// If the call comes later than delay and two ticks can explain, the server did not run, and the excess is recorded as a
// pause. For example, a virtual machine that resumes after an hour does not expire all its waits at once.
func (w *Waits) Advance(now time.Time, delay time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if resumed := now.Add(-delay - 2*Tick); !w.timeline.recordedUntil.IsZero() && resumed.After(w.timeline.recordedUntil) {
		w.timeline.extend(resumed, paused)
	}
	var causes gapCause
	switch {
	case w.cluster.LacksQuorum:
		causes = noQuorum
	case w.cluster.HasBacklog:
		causes = backlog
	}
	if delay >= StallDelay {
		causes |= stalled
		w.stalledAt = now
	}
	if delay >= StallDelay || w.cluster.IsStalled {
		if !w.missesHeartbeats(now) {
			w.stallsFrom = now
		}
		w.stallsTo = now
	}
	w.timeline.extend(now, causes)
	w.pruneGroups(now)
}

// missesHeartbeats reports whether the last stall is so recent that some clients may not have sent a heartbeat since.
// The caller holds mu.
func (w *Waits) missesHeartbeats(now time.Time) bool {
	return !w.stallsTo.IsZero() && w.timeline.elapsed(w.stallsTo, now, 0) < registry.DefaultBeatInterval
}

// AreHeartbeatsLate reports whether heartbeats may be overdue because a stalled server has failed to read them. One
// series of stalls makes it true for at most [MaxExtension].
func (w *Waits) AreHeartbeatsLate(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.missesHeartbeats(now) && now.Sub(w.stallsFrom) < MaxExtension
}

// HasStalled reports whether clients may be giving up their connections because of a stall of this server.
func (w *Waits) HasStalled(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return now.Sub(w.stalledAt) < findTimeAfterHang
}

// AnswerTime returns how long a client has had to answer a request that was sent at asked. It leaves out this server's
// pauses, and up to [MaxExtension] of its stalls.
func (w *Waits) AnswerTime(asked, now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return max(w.timeline.elapsed(asked, now, paused|stalled), w.timeline.elapsed(asked, now, paused)-MaxExtension)
}

// NoteCluster records the state of the cluster.
func (w *Waits) NoteCluster(cluster Cluster) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cluster = cluster
}

// ConfirmQuorum records that the cluster has had a quorum since the given time, although this member may have been cut
// off from it. That time counts toward deadlines after all, because clients could return to the other members.
func (w *Waits) ConfirmQuorum(since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timeline.confirmQuorum(since)
}

// NoteRestart records that this standalone server has restarted, so that its clients are reconnecting.
func (w *Waits) NoteRestart(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.restartedAt = now
}

// NoteLoss records that a member has stopped serving, so that its clients are moving to other members.
func (w *Waits) NoteLoss(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lostAt = now
}

// NoteIsolation records that this member has just lost contact with all others. Its clients may be unable to reach it
// too.
func (w *Waits) NoteIsolation(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isolatedAt = now
}

// WasIsolated reports whether this member was isolated within the last few seconds, after a connection was opened. The
// client may then have given up the connection, even if the isolation was too short for a redirect.
func (w *Waits) WasIsolated(now, opened time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return opened.Before(w.isolatedAt) && now.Sub(w.isolatedAt) < RedoTime(registry.SDKQuick)
}

// MayBeMoving reports whether a client that closes its connection may only be changing servers, after a redirect or the
// loss of a server. opened is when the connection was opened, and hasTakenOver is true if it has taken over instances
// from another connection. There are two cases:
//
//   - While they move, SDKs often open two connections, take their instances over with the first, and then close it.
//     The Java SDK also does so after a standalone server's restart, but at once, so only a new connection counts then.
//     Slower SDKs do not count then, because their long deadlines would keep dead providers listed.
//   - The Python SDK also closes a connection from before the loss, if it had left another one open at the lost member.
//     An unknown SDK may do the same.
func (w *Waits) MayBeMoving(now, opened time.Time, sdk registry.SDKKind, hasTakenOver bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if hasTakenOver && sdk == registry.SDKQuick && now.Sub(w.restartedAt) < MoveTime && now.Sub(opened) < ReplaceTime {
		return true
	}
	sinceLoss := now.Sub(w.lostAt)
	areMoving := sinceLoss < MoveTime || now.Sub(w.redirectedAt) < QuietTime
	if hasTakenOver && areMoving && now.Sub(opened) < MoveTime {
		return true
	}
	return sdk == registry.SDKSlow && !opened.After(w.lostAt) && sinceLoss < findTimeAfterClose+RedoTime(registry.SDKQuick)
}
