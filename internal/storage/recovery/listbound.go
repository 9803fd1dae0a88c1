package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

const (
	// The bound is written boundReserve ahead, and again when less than boundMargin is left. After a crash, lists
	// are dated up to the reserve ahead of those of other members, so it must be short.
	boundReserve = 3 * time.Second
	boundMargin  = time.Second
	boundTick    = 100 * time.Millisecond
	// boundLinger is how long the bound follows the clock after the start or the last list. It is then ahead of the
	// next list already, and an idle standalone server writes nothing.
	boundLinger = time.Minute
	// idleRenewal is how often an idle member renews its bound, because other members give lists meanwhile. A member that
	// starts alone waits longer than that for a leader, so its lists make up for it.
	idleRenewal = 10 * time.Second
)

// ListBound keeps a time on disk that no list has exceeded, so that the time of lists does not fall after a restart,
// even if the clock was set back. No list waits for the disk.
// Call [ListBound.Open] before [ListBound.Run].
type ListBound struct {
	Path  string
	Store *registry.Store
	// Now returns the time of a list that is given now; see naming.Core.ListTime.
	Now func() int64
	// Machine returns the time of the machine's clock, in milliseconds.
	Machine  func() int64
	IsMember bool
	Log      *slog.Logger

	stored     int64
	hasFailure bool // the last write has failed
}

// Open makes the store date its lists after the stored bound. It returns a time that the lists of the last run had
// reached, and their lead over the machine's clock; both are 0 if unknown. It adds no downtime, because that clock may have
// been set since.
func (b *ListBound) Open() (reached, lead int64) {
	text, err := os.ReadFile(b.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, 0
	}
	var bound int64
	if err == nil {
		_, err = fmt.Sscan(string(text), &bound, &lead)
	}
	if err != nil {
		b.Log.Warn("cannot read the time of the last instance lists. If the clock was set back, restart clients that keep outdated lists", "path", b.Path, "err", err)
		return 0, 0
	}
	b.stored = bound
	b.Store.ResumeLists(bound)
	return max(bound-boundReserve.Milliseconds(), 0), lead
}

// Run keeps the bound ahead of the lists until ctx ends. Then it gives up the reserve, so no list may follow.
func (b *ListBound) Run(ctx context.Context) error {
	ticker := time.NewTicker(boundTick)
	defer ticker.Stop()
	seen := b.Store.LatestListTime()
	seenAt := time.Now()
	for {
		latest := b.Store.LatestListTime()
		if latest != seen {
			seen = latest
			seenAt = time.Now()
		}
		if time.Since(seenAt) < boundLinger || b.IsMember && b.Now()-b.stored > idleRenewal.Milliseconds() {
			b.reserve(latest)
		}
		select {
		case <-ctx.Done():
			b.release()
			return nil
		case <-ticker.C:
		}
	}
}

// release gives up the reserve.
func (b *ListBound) release() {
	latest := b.Store.LatestListTime()
	if b.IsMember {
		latest = max(latest, b.Now())
	}
	b.write(latest)
}

// reserve renews the bound if it is not well ahead of the clock and of the latest list. Lists that are ahead of the
// clock advance only by changes, so they get a shorter reserve.
func (b *ListBound) reserve(latest int64) {
	now := b.Now()
	if max(now+boundMargin.Milliseconds(), latest+boundTick.Milliseconds()) > b.stored {
		b.write(max(now+boundReserve.Milliseconds(), latest+boundMargin.Milliseconds()))
	}
}

// write stores a bound. After a failure, the next attempt comes when that bound would have been renewed.
func (b *ListBound) write(bound int64) {
	b.stored = bound
	err := datadir.WriteText(b.Path, fmt.Sprintln(bound, b.Now()-b.Machine()))
	if err != nil && !b.hasFailure {
		b.Log.Warn("cannot store the time of instance lists; it is needed only after a restart with a clock that was set back", "err", err)
	}
	b.hasFailure = err != nil
}
