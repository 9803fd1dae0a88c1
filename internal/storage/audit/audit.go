// Package audit records the events of accounts and configurations as notes in the history. It
// limits their number, and never records passwords or contents.
package audit

import (
	"fmt"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem/triage"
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

// Clock returns the time of a note. Now must not block.
type Clock interface {
	Now() command.Instant
}

// Recorder turns events into notes. It drops them until it is opened, because a starting server
// replays changes that happened long ago. It is safe for concurrent use, and its methods do not block.
type Recorder struct {
	clock Clock
	sink  atomic.Pointer[func(history.Note)]

	unrecordedFetches atomic.Int64
	mu                sync.Mutex
	refilled          time.Duration // on the lease clock; when the whole burst of fetches is available again
}

// New returns a recorder that is not open yet.
func New(clock Clock) *Recorder { return &Recorder{clock: clock} }

// Open passes notes to sink from now on. sink must not block.
func (r *Recorder) Open(sink func(history.Note)) { r.sink.Store(&sink) }

// AccountChanged records a change of a user, role, permission, key or token.
func (r *Recorder) AccountChanged(c auth.Change) {
	if detail := auth.Describe(c.Command); detail.Text != "" {
		r.add(history.Note{Kind: history.AccountChanged, At: c.At.Wall, Cause: c.Cause, Detail: detail.Text, DetailCode: detail.Code})
	}
}

// AccountsCopied records that the accounts were replaced by those of a primary site.
func (r *Recorder) AccountsCopied(primary string) {
	cause := command.Cause{Kind: command.CauseRequest, API: "site", Op: "copy"}
	r.add(history.Note{Kind: history.AccountChanged, At: r.clock.Now().Wall, Cause: cause, Detail: "accounts copied from the primary site " + primary})
}

// SettingChanged records that another value of a setting has come into force.
func (r *Recorder) SettingChanged(at int64, cause command.Cause, detail string) {
	r.add(history.Note{Kind: history.SettingChanged, At: at, Cause: cause, Detail: detail})
}

// AccessRefused records a refused login or request.
func (r *Recorder) AccessRefused(cause command.Cause, namespace string, why phrase.Phrase) {
	r.add(history.Note{
		Kind: history.AccessRefused, At: r.clock.Now().Wall, Cause: cause, Detail: why.Text, DetailCode: why.Code,
		Service: registry.ServiceKey{Namespace: namespace},
	})
}

// ProblemDecided records a silence, its end, or a resolution.
func (r *Recorder) ProblemDecided(d triage.Decision) {
	kinds := map[triage.DecisionKind]history.Kind{
		triage.Silenced: history.SilenceAdded, triage.SilenceEnded: history.SilenceEnded, triage.Resolved: history.ProblemResolved,
		triage.Marked: history.MarkChanged,
	}
	service := registry.ServiceKey{Namespace: d.Namespace, Group: d.Group, Name: d.Application}
	r.add(history.Note{Kind: kinds[d.Kind], At: d.Time, Cause: d.Cause, Detail: d.Detail, Service: service})
}

// UnrecordedFetches returns how many fetches were left out because there were too many.
func (r *Recorder) UnrecordedFetches() int64 { return r.unrecordedFetches.Load() }

func (r *Recorder) add(note history.Note) {
	if sink := r.sink.Load(); sink != nil {
		(*sink)(note)
	}
}

func configVersion(key catalog.Key, number int64, gray string) history.ConfigVersion {
	return history.ConfigVersion{Namespace: key.Namespace, Group: key.Group, DataID: key.DataID, Version: number, Gray: gray}
}

// describe returns the detail of a note about a version.
func describe(v history.ConfigVersion) string {
	key := catalog.Key{Namespace: v.Namespace, Group: v.Group, DataID: v.DataID}
	text := "version " + strconv.FormatInt(v.Version, 10) + " of " + key.String()
	if v.Change != "" {
		text = v.Change + ": " + text
	}
	if v.Gray != "" {
		text += " (gray release " + v.Gray + ")"
	}
	if v.CopyOf != 0 {
		text += fmt.Sprintf(", a copy of version %d", v.CopyOf)
	}
	if v.Unlisted != 0 {
		text += fmt.Sprintf(", and %d more versions that are not listed", v.Unlisted)
	}
	return text
}

// ConfigsChanged records the new versions of a write.
func (r *Recorder) ConfigsChanged(events []catalog.Event) {
	if r.sink.Load() == nil {
		return
	}
	for i, e := range events[:min(len(events), maxChangeNotes)] {
		version := configVersion(e.Key, e.Number, e.Gray.Name())
		version.Change = string(e.Op)
		version.CopyOf = e.CopyOf
		version.Unlisted = unlisted(i, len(events))
		cause := command.Cause{Kind: command.CauseRequest, API: e.Author.API, From: e.Author.From, Actor: e.Author.User, Detail: e.Message}
		r.add(history.Note{Kind: history.ConfigChanged, At: e.Written, Cause: cause, Detail: describe(version), Config: version})
	}
}

// Restored records that a backup from a time in milliseconds has replaced the durable data, and the
// configurations that have changed with it.
func (r *Recorder) Restored(cause command.Cause, made int64, replaced []configs.Replaced) {
	now := r.clock.Now().Wall
	detail := fmt.Sprintf("backup of %s; configurations changed: %d", time.UnixMilli(made).UTC().Format(time.RFC3339), len(replaced))
	r.add(history.Note{Kind: history.BackupRestored, At: now, Cause: cause, Detail: detail})
	for i, c := range replaced[:min(len(replaced), maxChangeNotes)] {
		version := configVersion(c.Key, c.Version, "")
		version.Unlisted = unlisted(i, len(replaced))
		version.Change = "restored"
		if c.Removed {
			version.Change = string(catalog.Deleted)
		}
		r.add(history.Note{Kind: history.ConfigChanged, At: now, Cause: cause, Detail: describe(version), Config: version})
	}
}

// unlisted returns how many versions have no notes, if the note with the index i is the last one that a change may have.
func unlisted(i, total int) int {
	if i < maxChangeNotes-1 {
		return 0
	}
	return total - maxChangeNotes
}

// ConfigFetched records that an address has read a version.
func (r *Recorder) ConfigFetched(f configs.Fetch) {
	from, err := netip.ParseAddr(f.Address)
	if err != nil {
		return // it could not be linked to an instance
	}
	now := r.clock.Now()
	if !r.admitFetch(now.Lease) {
		r.unrecordedFetches.Add(1)
		return
	}
	version := configVersion(f.Key, f.Number, f.Gray)
	cause := command.Cause{Kind: command.CauseRequest, Op: "read", From: from.Unmap().WithZone(""), Detail: fmt.Sprintf("%.128s", f.App)}
	r.add(history.Note{Kind: history.ConfigFetched, At: now.Wall, Cause: cause, Detail: describe(version), Config: version})
}

func (r *Recorder) admitFetch(now time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	refilled := max(r.refilled, now) + fetchInterval
	if refilled-now > fetchBurst*fetchInterval {
		return false
	}
	r.refilled = refilled
	return true
}
