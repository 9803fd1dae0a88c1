package rollcall

import (
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// view is an immutable state of a service, as received from a server or read from disk.
type view struct {
	known     bool // reported by a server
	disk      bool // read from the disk cache
	at        time.Time
	session   string // the session that delivered it
	refTime   int64  // time of the list by the server's clock, in milliseconds
	applied   uint64 // number of lists applied so far
	protected bool
	lostLinks uint64 // Client.lostLinks when the list arrived
	held      bool   // the server's list is empty, and the previous instances are kept; see WithEmptyProtection
	heldUntil time.Time
	empty     []byte // the empty list of the server, while held
	listed
}

func (v *view) source() Source {
	switch {
	case v.known:
		return FromServer
	case v.disk:
		return FromDisk
	default:
		return FromNowhere
	}
}

// verdict is the decision about a list.
type verdict uint8

const (
	taken        verdict = iota
	stale                // older than the known state
	otherSession         // a push of another session
)

// request describes the request that a list answers.
type request struct {
	// own: the request was made by the entry itself, not by a transport that polls.
	own bool
	// after is the number of lists that had been applied when the request was made.
	after uint64
}

// take decides whether to apply a list, and returns the resulting view.
//
// The times in lists come from the clocks of servers, so they are only compared within a
// session, never with the local clock. A session begins with an answer to a request of the
// client; pushes that come before it are ignored. After that, a push is applied unless it is
// older than the last list. Answers are always applied, unless a newer push came while the
// request was being made.
func (v *view) take(list *wire.List, asked request, protection time.Duration) (*view, verdict, error) {
	var info grpcv2.ServiceInfo
	found, err := readInstances(list.Raw, &info, v.listed)
	if err != nil {
		return nil, taken, err
	}
	if !info.HasHosts {
		return nil, taken, errNoHosts
	}
	same := v.known && v.session == list.Session
	older := same && info.LastRefTime < v.refTime
	switch {
	case !asked.own && !same:
		return nil, otherSession, nil
	case !list.Asked && older, older && asked.own && v.applied != asked.after && info.LastRefTime != 0:
		return nil, stale, nil
	}
	now := time.Now()
	next := &view{
		known: true, at: now, session: list.Session, refTime: info.LastRefTime, applied: v.applied + 1,
		protected: info.Protected, listed: found,
	}
	heldUntil := now.Add(protection)
	if v.held {
		heldUntil = v.heldUntil
	}
	if len(found.instances) == 0 && len(v.instances) > 0 && now.Before(heldUntil) {
		next.held = true
		next.heldUntil = heldUntil
		next.empty = list.Raw
		next.listed = v.listed
		next.protected = v.protected
	}
	return next, taken, nil
}

// fromDisk returns the view of a list from the disk cache.
func (v *view) fromDisk(raw []byte, at time.Time) (*view, error) {
	var info grpcv2.ServiceInfo
	found, err := readInstances(raw, &info, v.listed)
	switch {
	case err != nil:
		return nil, err
	case !info.HasHosts:
		return nil, errNoHosts
	}
	return &view{disk: true, at: at, applied: v.applied, protected: info.Protected, listed: found}, nil
}
