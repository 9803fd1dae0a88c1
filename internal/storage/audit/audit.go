// Package audit records who has done what: logins, reads, and the changes of all domains but naming. A [Recorder]
// turns these events into notes of the history, and decides which of them the [Trail] keeps for longer.
// No note has a password, a content or the MD5 of a content.
package audit

import (
	"context"
	"fmt"
	"hash/maphash"
	"strconv"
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

// maxChangeNotes limits the notes for one write, so that configurations do not push the instances out of the history.
const maxChangeNotes = 1000

// Clock returns the time of a note. Now must not block.
type Clock interface {
	Now() command.Instant
}

// Recorder turns events into notes. It drops them until it is opened, because a starting server
// replays changes that happened long ago. It is safe for concurrent use, and its methods do not block.
type Recorder struct {
	clock Clock
	trail atomic.Pointer[Trail]

	fetches                     fetches
	failedLogins, otherRefusals quota
}

// New returns a recorder that is not open yet.
func New(clock Clock) *Recorder {
	return &Recorder{
		clock: clock, fetches: fetches{seed: maphash.MakeSeed()},
		failedLogins: quota{limit: failedLoginsPerMinute}, otherRefusals: quota{limit: refusalsPerMinute},
	}
}

// Open writes notes to a trail from now on, and then passes them to noted, which must not block.
// Call it after the history was opened, and before [Trail.Run].
func (r *Recorder) Open(trail *Trail, noted func(history.Note)) {
	trail.clock = r.clock
	trail.noted = noted
	trail.logged = trail.history.LastSeq()
	trail.openLedger(context.Background())
	if err := trail.recoverCounts(context.Background()); err != nil {
		trail.log.Error("the counts of repeated requests from before the start cannot be read", "err", err)
	}
	r.trail.Store(trail)
}

// AccountChanged records a change of a user, role, permission, key or token.
func (r *Recorder) AccountChanged(c auth.Change) {
	if detail := auth.Describe(c.Command); detail.Text != "" {
		r.add(changes, history.Note{Kind: history.AccountChanged, At: c.At.Wall, Cause: c.Cause, Detail: detail.Text, DetailCode: detail.Code})
	}
}

// AccountsCopied records that the accounts were replaced by those of a primary site.
func (r *Recorder) AccountsCopied(primary string) {
	cause := command.Cause{Kind: command.CauseRequest, API: "site", Op: "copy"}
	detail := phrase.New("accounts-copied", "accounts copied from the primary site %{site}s", "从主站点 {site} 复制账号", primary)
	r.add(changes, history.Note{Kind: history.AccountChanged, At: r.clock.Now().Wall, Cause: cause, Detail: detail.Text, DetailCode: detail.Code})
}

// SettingChanged records that another value of a setting has come into force.
func (r *Recorder) SettingChanged(at int64, cause command.Cause, detail phrase.Phrase) {
	r.add(changes, history.Note{Kind: history.SettingChanged, At: at, Cause: cause, Detail: detail.Text, DetailCode: detail.Code})
}

// ProblemDecided records a silence, its end, or a resolution.
func (r *Recorder) ProblemDecided(d triage.Decision) {
	kinds := map[triage.DecisionKind]history.Kind{
		triage.Silenced: history.SilenceAdded, triage.SilenceEnded: history.SilenceEnded, triage.Resolved: history.ProblemResolved,
		triage.Marked: history.MarkChanged,
	}
	service := registry.ServiceKey{Namespace: d.Namespace, Group: d.Group, Name: d.Application}
	r.add(changes, history.Note{Kind: kinds[d.Kind], At: d.Time, Cause: d.Cause, Detail: d.Detail.Text, DetailCode: d.Detail.Code, Service: service})
}

func (r *Recorder) add(p part, note history.Note) {
	if trail := r.trail.Load(); trail != nil {
		trail.write(p, note)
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
	if r.trail.Load() == nil {
		return
	}
	if len(events) > maxChangeNotes && partOfChange(&events[maxChangeNotes]) != historyOnly {
		r.noteUnlisted(versions)
	}
	for i, e := range events[:min(len(events), maxChangeNotes)] {
		version := configVersion(e.Key, e.Number, e.Gray.Name())
		version.Change = string(e.Op)
		version.CopyOf = e.CopyOf
		version.Unlisted = unlisted(i, len(events))
		cause := command.Cause{Kind: command.CauseRequest, API: e.Author.API, From: e.Author.From, Actor: e.Author.User, Detail: e.Message, DetailCode: e.MessageCode}
		r.add(partOfChange(&e), history.Note{Kind: history.ConfigChanged, At: e.Written, Cause: cause, Detail: describe(version), Config: version})
	}
}

// partOfChange returns where a new version is recorded. Dubbo publishes metadata with each registration.
// A version without an address is the server's own work, such as a copy from the primary site.
func partOfChange(e *catalog.Event) part {
	switch {
	case e.Op == catalog.Erased:
		return changes
	case !e.Author.From.IsValid():
		return historyOnly
	case e.Author.API != "operator" && e.Author.API != "rollout" && e.Key.WrittenByFramework():
		return clients
	}
	return versions
}

// Restored records that a backup from a time in milliseconds has replaced the durable data, and the
// configurations that have changed with it.
func (r *Recorder) Restored(cause command.Cause, made int64, replaced []configs.Replaced) {
	now := r.clock.Now().Wall
	detail := phrase.New("backup-restored", "backup of %{made}s; configurations changed: %{n}d", "{made} 的备份；变更的配置：{n} 个",
		time.UnixMilli(made).UTC().Format(time.RFC3339), len(replaced))
	r.add(changes, history.Note{Kind: history.BackupRestored, At: now, Cause: cause, Detail: detail.Text, DetailCode: detail.Code})
	if len(replaced) > maxChangeNotes {
		r.noteUnlisted(versions)
	}
	for i, c := range replaced[:min(len(replaced), maxChangeNotes)] {
		version := configVersion(c.Key, c.Version, "")
		version.Unlisted = unlisted(i, len(replaced))
		version.Change = "restored"
		if c.Removed {
			version.Change = string(catalog.Deleted)
		}
		r.add(versions, history.Note{Kind: history.ConfigChanged, At: now, Cause: cause, Detail: describe(version), Config: version})
	}
}

// unlisted returns how many versions have no notes, if the note with the index i is the last one that a change may have.
func unlisted(i, total int) int {
	if i < maxChangeNotes-1 {
		return 0
	}
	return total - maxChangeNotes
}
