package audit

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// The different failed logins and other refusals that get their own records in a minute.
const (
	failedLoginsPerMinute = 100
	refusalsPerMinute     = 1000
)

// LoggedIn records that a user has begun a session.
func (r *Recorder) LoggedIn(cause command.Cause) {
	r.addCounted(logins, history.Note{Kind: history.LoggedIn, Cause: cause}, shortWindow, nil)
}

// PasswordAccepted records a request that had the right password instead of a session.
func (r *Recorder) PasswordAccepted(cause command.Cause) {
	r.addCounted(logins, history.Note{Kind: history.LoggedIn, Cause: cause}, longWindow, nil)
}

// LoginFailed records a refused login, or a request whose password was refused.
func (r *Recorder) LoginFailed(cause command.Cause, why phrase.Phrase) {
	if !r.addRefusal(cause, "", why, &r.failedLogins) {
		why = phrase.New("more-failed-logins", "failed logins beyond %{limit}d different ones in a minute",
			"一分钟内超出 {limit} 种之后的其余登录失败", failedLoginsPerMinute)
		r.addRefusal(command.Cause{Kind: command.CauseRequest, Op: "login"}, "", why, nil)
		r.noteOmission(refusals, why)
	}
}

// AccessRefused records a refused request.
func (r *Recorder) AccessRefused(cause command.Cause, namespace string, why phrase.Phrase) {
	if !r.addRefusal(cause, namespace, why, &r.otherRefusals) {
		why = phrase.New("more-refusals", "refused requests beyond %{limit}d different ones in a minute",
			"一分钟内超出 {limit} 种之后的其余被拒绝请求", refusalsPerMinute)
		r.addRefusal(command.Cause{Kind: command.CauseRequest, Op: "request"}, "", why, nil)
		r.noteOmission(refusals, why)
	}
}

func (r *Recorder) addRefusal(cause command.Cause, namespace string, why phrase.Phrase, q *quota) bool {
	note := history.Note{Kind: history.AccessRefused, Cause: cause, Detail: why.Text, DetailCode: why.Code, Service: registry.ServiceKey{Namespace: namespace}}
	return r.addCounted(refusals, note, shortWindow, q)
}

// ConfigsRead records that an answer had the contents of some versions, and of unlisted further ones.
func (r *Recorder) ConfigsRead(cause command.Cause, listed []history.ConfigVersion, unlisted int) {
	if unlisted > 0 {
		r.noteUnlisted(reads)
	}
	for i, version := range listed {
		if i == len(listed)-1 {
			version.Unlisted = unlisted
		}
		r.addCounted(reads, history.Note{Kind: history.ConfigRead, Cause: cause, Detail: describe(version), Config: version}, readWindow, nil)
	}
}

// ConfigsSearched records a search of contents. detail must not have the text that was looked for.
func (r *Recorder) ConfigsSearched(cause command.Cause, detail string) {
	r.addCounted(reads, history.Note{Kind: history.ConfigsSearched, Cause: cause, Detail: detail}, longWindow, nil)
}

// Exported records an export of configurations or of the whole state.
func (r *Recorder) Exported(cause command.Cause, detail string) {
	r.addCounted(reads, history.Note{Kind: history.Exported, Cause: cause, Detail: detail}, longWindow, nil)
}

// CopiedToSite records that another site has asked for a copy.
func (r *Recorder) CopiedToSite(cause command.Cause) {
	detail := phrase.New("copy-for-site", "copy for another site", "复制到其他站点")
	r.addCounted(reads, history.Note{Kind: history.Exported, Cause: cause, Detail: detail.Text, DetailCode: detail.Code}, longWindow, nil)
}

// BackupMade records that a backup was downloaded or written.
func (r *Recorder) BackupMade(cause command.Cause, detail string) {
	r.addCounted(changes, history.Note{Kind: history.BackupMade, Cause: cause, Detail: detail}, shortWindow, nil)
}

// BackupWritten records a scheduled backup.
func (r *Recorder) BackupWritten(file string) {
	r.BackupMade(command.Cause{Kind: command.CauseRequest, Op: history.ScheduledBackup}, file)
}

// RestoredAtStart records that the server has started from a backup.
func (r *Recorder) RestoredAtStart(file string) {
	if trail := r.trail.Load(); trail != nil && trail.isNew {
		trail.ledger.note(history.Restored, "", r.clock.Now().Wall)
	}
	r.add(changes, history.Note{Kind: history.BackupRestored, At: r.clock.Now().Wall, Cause: command.Cause{Kind: command.CauseStart}, Detail: file})
}

// ChangeRequested records an administrative request. Equal ones are not counted, because the order of changes matters.
func (r *Recorder) ChangeRequested(cause command.Cause, detail string) {
	r.add(changes, history.Note{Kind: history.ChangeRequested, At: r.clock.Now().Wall, Cause: cause, Detail: detail})
}

// RegistrationRequested is [Recorder.ChangeRequested] for a registration or a deregistration.
func (r *Recorder) RegistrationRequested(cause command.Cause, detail string) {
	r.addCounted(clients, history.Note{Kind: history.ChangeRequested, Cause: cause, Detail: detail}, shortWindow, nil)
}

// addCounted is [repeats.add] for a note of the present time.
func (r *Recorder) addCounted(p part, note history.Note, window time.Duration, q *quota) bool {
	trail := r.trail.Load()
	note.At = r.clock.Now().Wall
	return trail == nil || trail.repeats.add(p, note, window, q)
}
