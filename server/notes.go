package server

import (
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// The history has a fixed size, and configurations must not push the instances out of it.
const (
	// maxChangeNotes limits the notes for one write.
	maxChangeNotes = 1000
	// Fetches are recorded in bursts of up to fetchBurst, and then one for each fetchInterval.
	fetchBurst    = 10_000
	fetchInterval = 20 * time.Millisecond
)

// notes passes the events of accounts and configurations to the history. It drops them until it is
// opened, because a starting server replays changes that happened long ago.
type notes struct {
	clock *health.Clock
	sink  atomic.Pointer[func(history.Note)]

	unrecordedFetches atomic.Int64
	mu                sync.Mutex
	fetchesPaid       time.Duration // on the lease clock; when the whole burst is available again
}

// openNotes lets notes reach the history, its followers and the metrics.
func (p *parts) openNotes() {
	p.notes.sink.Store(new(func(n history.Note) {
		p.history.Note(n)
		p.feed.Wake()
		p.metrics.Event(string(n.Kind), string(n.Cause.Kind))
	}))
}

func (n *notes) add(note history.Note) {
	if sink := n.sink.Load(); sink != nil {
		(*sink)(note)
	}
}

func configVersion(key catalog.Key, number int64, gray string) (history.ConfigVersion, string) {
	text := fmt.Sprintf("version %d of %s", number, key)
	if gray != "" {
		text += " (gray release " + gray + ")"
	}
	return history.ConfigVersion{Namespace: key.Namespace, Group: key.Group, DataID: key.DataID, Version: number}, text
}

// configsChanged records the new versions of a write.
func (n *notes) configsChanged(events []catalog.Event) {
	if n.sink.Load() == nil {
		return
	}
	for i, e := range events[:min(len(events), maxChangeNotes)] {
		version, text := configVersion(e.Key, e.Number, e.Gray.Name())
		text = string(e.Op) + ": " + text
		if e.CopyOf != 0 {
			text += fmt.Sprintf(", a copy of version %d", e.CopyOf)
		}
		if i == maxChangeNotes-1 && len(events) > maxChangeNotes {
			text += fmt.Sprintf(", and %d more versions that are not listed", len(events)-maxChangeNotes)
		}
		cause := command.Cause{Kind: command.CauseRequest, API: e.Author.API, From: e.Author.From, Actor: e.Author.User, Detail: e.Message}
		n.add(history.Note{Kind: history.ConfigChanged, At: e.Written, Cause: cause, Detail: text, Config: version})
	}
}

// configFetched records that an address has read a version.
func (n *notes) configFetched(f configs.Fetch) {
	from, err := netip.ParseAddr(f.Address)
	if err != nil {
		return // it could not be linked to an instance
	}
	now := n.clock.Now()
	if !n.admitFetch(now.Lease) {
		n.unrecordedFetches.Add(1)
		return
	}
	version, text := configVersion(f.Key, f.Number, f.Gray)
	cause := command.Cause{Kind: command.CauseRequest, Op: "read", From: from.Unmap().WithZone(""), Detail: fmt.Sprintf("%.128s", f.App)}
	n.add(history.Note{Kind: history.ConfigFetched, At: now.Wall, Cause: cause, Detail: text, Config: version})
}

func (n *notes) admitFetch(now time.Duration) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	paid := max(n.fetchesPaid, now) + fetchInterval
	if paid-now > fetchBurst*fetchInterval {
		return false
	}
	n.fetchesPaid = paid
	return true
}
