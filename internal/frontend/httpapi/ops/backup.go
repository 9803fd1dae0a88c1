package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/inspect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// ErrCluster is returned by [Durable].Restore on a member of a cluster.
var ErrCluster = errors.New("a running cluster cannot restore a backup. To undo configuration changes, use `rollcall config rollback --to TIME`. " +
	"For a full restore, stop all members, move their data directories away, and start the members with --restore")

// ErrStillHeld is wrapped by the error of [Durable].Restore if the state was replaced, but the server's hold could not be ended.
var ErrStillHeld = errors.New("the restore is incomplete: the backup was restored, but the server is still on hold")

// InvalidBackupError is returned by [Durable].Restore for a file that is damaged or no backup. Clients see its text.
type InvalidBackupError struct{ Err error }

func (e *InvalidBackupError) Error() string { return e.Err.Error() }
func (e *InvalidBackupError) Unwrap() error { return e.Err }

// UncertainRestoreError is returned by [Durable].Restore if the backup may still take effect. Clients see its text.
type UncertainRestoreError struct {
	// Replaced is the path of a backup of the former state.
	Replaced string
}

func (e *UncertainRestoreError) Error() string {
	return "the outcome of the restore is unknown: the server may load the backup at its next start, unless it stores another change before. " +
		"The server's log says why. The previous state is kept on the server, as the backup " + e.Replaced
}

// Backups are the scheduled backups of the server.
type Backups interface {
	// Status returns their state. It does no I/O.
	Status() opsv1.BackupStatus
	// ComparedStatus is like Status, but first compares the data with the last backup.
	ComparedStatus(ctx context.Context) opsv1.BackupStatus
	// List asks the folder or bucket for them. Its errors contain no secrets.
	// With verify, it reads each backup.
	List(ctx context.Context, verify bool) (opsv1.StoredBackups, error)
}

// backupStatus answers GET /rollcall/v1/backups/status.
func (a *API) backupStatus(x *httpd.Exchange) (any, error) {
	compare, err := opswire.Boolean(x.Params(), "compare")
	switch {
	case err != nil:
		return nil, err
	case compare:
		return a.cfg.Backups.ComparedStatus(x.Context()), nil
	default:
		return a.cfg.Backups.Status(), nil
	}
}

// storedBackups answers GET /rollcall/v1/backups.
func (a *API) storedBackups(x *httpd.Exchange) (any, error) {
	verify, err := opswire.Boolean(x.Params(), "verify")
	if err != nil {
		return nil, err
	}
	list, err := a.cfg.Backups.List(x.Context(), verify)
	if err != nil {
		return nil, opswire.NewRefusal(502, err)
	}
	return list, nil
}

// backup answers GET /rollcall/v1/backup with a copy of the durable state. It ends with an end
// mark, without which a restore refuses it as incomplete.
func (a *API) backup(x *httpd.Exchange) (any, error) {
	return nil, a.sendState(x, "backup", "application/octet-stream", func(w io.Writer) error {
		_, err := a.cfg.Durable.Backup(w)
		return err
	})
}

// sendState answers with what write makes of the durable state.
func (a *API) sendState(x *httpd.Exchange, action, contentType string, write func(io.Writer) error) error {
	var memory int64
	if a.cfg.Configs != nil {
		memory = a.cfg.Configs.SnapshotMemory()
	}
	err := budget.Reserve(x.Context(), memory)
	if err == nil {
		err = x.Stream(contentType, write)
	}
	return opswire.During(action, err)
}

// export answers GET /rollcall/v1/export with the durable state, one JSON object a line.
// If it fails after it has begun, the connection is closed before the end of the body.
func (a *API) export(x *httpd.Exchange) (any, error) {
	if a.cfg.Configs != nil {
		if err := a.cfg.Configs.CheckHold(); err != nil {
			return nil, err
		}
	}
	return nil, a.sendState(x, "export", "application/x-ndjson", a.cfg.Durable.Export)
}

// abortedRestoreTime is how long a restore waits for the previous one. A client that has aborted its upload may
// try again before the server has noticed.
const abortedRestoreTime = 2 * time.Second

// restore answers POST /rollcall/v1/restore, whose body is a backup. Parameters: dryRun, which needs no body, and accept.
// A request without accept replaces everything, as the route has always done.
func (a *API) restore(x *httpd.Exchange) (any, error) {
	dryRun, dryRunErr := opswire.Boolean(x.Params(), "dryRun")
	accepted, acceptErr := opswire.Accept(x.Params())
	if err := cmp.Or(dryRunErr, acceptErr); err != nil {
		return nil, err
	}
	if !dryRun && len(accepted) == 0 {
		return a.replaceState(x)
	}
	found, err := a.cfg.RestoreObjections()
	switch {
	case err != nil:
		return nil, restoreFailure(&counted{}, err)
	case dryRun:
		return opsv1.Restored{Objections: opswire.Objections(found)}, nil
	}
	if err := confirm.Check(found, accepted); err != nil {
		return nil, err
	}
	return a.replaceState(x)
}

// replaceState restores the backup in the body of a request.
func (a *API) replaceState(x *httpd.Exchange) (any, error) {
	select {
	case a.restoring <- struct{}{}:
		defer func() { <-a.restoring }()
	case <-time.After(abortedRestoreTime):
		return nil, opswire.Refusef(409, "nothing was restored: another restore is running")
	}
	// The new state is in memory beside the old one until it is verified.
	size, _ := strconv.ParseInt(x.Header("Content-Length"), 10, 64) // 0 if the length is unknown
	if err := budget.Reserve(x.Context(), size); err != nil {
		return nil, opswire.During("nothing was restored", err)
	}
	// The backup is decoded only after its end, so a body without a length reserves its memory then.
	body := counted{r: x.BodyReader(), atEnd: func(n int64) error { return budget.Reserve(x.Context(), n) }}
	generation := a.cfg.Naming.Generation()
	marks := a.cfg.Naming.Marks()
	info, err := a.restoreAndRecord(x, &body)
	if !hasReplaced(err) {
		return nil, restoreFailure(&body, err)
	}
	a.log.Warn("durable state restored from a backup",
		"made", info.Time, "member", info.ID, "bytes", body.n, "client", x.Client().String())
	revived := inspect.RevivedMaintenance(marks, a.cfg.Naming.Marks(), time.Now())
	notes := slices.Concat(a.settleGeneration(x, generation), a.keepRevoked(x), a.configNotes(), a.siteNotes(), revived)
	if err != nil {
		x.LogInternalError(a.log, err)
		sentences := append([]string{"Remove the cause, which the server's log names, and repeat the restore"}, notes...)
		return nil, opswire.Refusef(500, "%v. %s", ErrStillHeld, strings.Join(sentences, "; "))
	}
	return opsv1.Restored{BackupInfo: info, Notes: notes}, nil
}

// hasReplaced reports whether a restore that has returned err has replaced the state.
func hasReplaced(err error) bool { return err == nil || errors.Is(err, ErrStillHeld) }

// settleGeneration puts a given generation into force again after a restore. It returns a note if the backup has
// another generation than the one before.
func (a *API) settleGeneration(x *httpd.Exchange, before registry.Generation) (notes []string) {
	restored := a.cfg.Naming.Generation()
	if restored == before {
		return nil
	}
	given := registry.Generation(a.cfg.GivenGeneration)
	if given == 0 {
		return []string{fmt.Sprintf("nacos-generation is now %d, taken from the backup. It was %d before the restore. "+
			"To go back, restart the server with --nacos-generation %[2]d", restored, before)}
	}
	if err := a.cfg.Naming.SetGeneration(context.WithoutCancel(x.Context()), cause(x, "restore"), given); err != nil {
		a.log.Warn("cannot store the configured nacos-generation yet; using the value from the backup meanwhile", "err", err)
	}
	return []string{fmt.Sprintf("the backup has nacos-generation %d, but this server keeps its configured value %d", restored, given)}
}

func (a *API) configNotes() []string {
	if a.cfg.Configs == nil {
		return nil
	}
	return a.cfg.Configs.RestoreNotes()
}

func (a *API) siteNotes() []string {
	if a.cfg.SiteNote == nil {
		return nil
	}
	note := a.cfg.SiteNote()
	if note == "" {
		return nil
	}
	return []string{note}
}

// restoreFailure returns the error for a restore that has failed. A fault of the body comes first, because it
// causes the others.
func restoreFailure(body *counted, err error) error {
	_, isInvalid := errors.AsType[*InvalidBackupError](err)
	_, isUncertain := errors.AsType[*UncertainRestoreError](err)
	status, text, cut := httpd.BodyFault(err)
	refusal, refused := errors.AsType[*command.Error](err)
	switch {
	case body.endErr != nil:
		return opswire.During("nothing was restored", body.endErr)
	case body.n == 0 && errors.Is(body.err, io.EOF):
		return opswire.Refusef(400, "nothing was restored: the body is empty; send a backup from GET /rollcall/v1/backup")
	case cut:
		return opswire.Refusef(status, "nothing was restored: %s", text)
	case isInvalid:
		return opswire.Refusef(400, "nothing was restored: %s", err.Error())
	case errors.Is(err, ErrCluster):
		return opswire.Refusef(409, "nothing was restored: %s", err.Error())
	case isUncertain:
		return opswire.NewRefusal(500, err)
	case refused:
		return opswire.Refusef(500, "nothing was restored: %s", refusal.Msg)
	}
	return opswire.During("restore", err)
}

// restoreAndRecord restores a backup, and puts that into the history.
func (a *API) restoreAndRecord(x *httpd.Exchange, backup io.Reader) (opsv1.BackupInfo, error) {
	if a.cfg.Restored == nil {
		return a.cfg.Durable.Restore(backup)
	}
	stop := a.cfg.Configs.WatchRestore()
	made, err := a.cfg.Durable.Restore(backup)
	replaced := stop()
	if hasReplaced(err) {
		a.cfg.Restored(cause(x, "restore"), made.Time, replaced)
	}
	return made, err
}

// keepRevoked repeats the revocations that were made during a restore, even if the client has gone.
func (a *API) keepRevoked(x *httpd.Exchange) (notes []string) {
	if a.cfg.KeepRevoked == nil {
		return nil
	}
	notes, err := a.cfg.KeepRevoked(context.WithoutCancel(x.Context()), cause(x, "restore"))
	if err != nil {
		a.log.Error("credentials that were revoked during the restore may be valid again", "err", err)
		why := httpd.InternalErrorText
		if refusal := opswire.RefusalOf(err); refusal != nil {
			why = refusal.Error()
		}
		return append(notes, "credentials that were revoked during the restore may be valid again; revoke them once more: "+why)
	}
	return notes
}

// counted counts the bytes read from r and keeps its last error.
type counted struct {
	r   io.Reader
	n   int64
	err error
	// atEnd is called with the count at the end of r. Its error, endErr, replaces [io.EOF].
	atEnd  func(n int64) error
	endErr error
}

func (c *counted) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n += int64(n)
	c.err = err
	if errors.Is(err, io.EOF) && c.endErr == nil {
		c.endErr = c.atEnd(c.n)
	}
	return n, cmp.Or(c.endErr, err)
}
