package audit

import (
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// WatchMembers sets the function that returns the IDs of all members that have left the cluster, and so have taken their
// records with them. It must not block. Call WatchMembers before [Recorder.Open].
func (t *Trail) WatchMembers(removed func() []string) { t.removedMembers = removed }

// openLedger reads the ledger, and adds what was lost while the server was stopped.
func (t *Trail) openLedger(ctx context.Context) {
	now := t.clock.Now().Wall
	oldest := now
	page, err := t.history.Query(ctx, history.Filter{OnlyTrails: true, Configs: true, OldestFirst: true, Limit: 1})
	t.isNew = err == nil && len(page.Records) == 0
	if len(page.Records) > 0 {
		oldest = page.Records[0].Event.At.Wall
	}
	t.ledger.open(oldest, now)
	if t.history.HasCrashed() {
		t.ledger.note(history.Crashed, "", now)
	}
	t.updateLedger()
}

// updateLedger notes the losses since its last call. It does no I/O.
func (t *Trail) updateLedger() {
	now := t.clock.Now().Wall
	for _, p := range allParts() {
		t.ledger.compareFiles(p, t.parts[p], now)
	}
	if t.removedMembers != nil {
		for _, id := range t.removedMembers() {
			t.ledger.note(history.MemberRemoved, id, now)
		}
	}
	if at := t.anonymousFetch.Load(); at != 0 {
		t.ledger.note(history.NoLogin, "", at)
	}
}

// coverage returns for which time the parts that a query asks for are complete, or nil if it is no query of the trail.
func (t *Trail) coverage(f *history.Filter) *history.Coverage {
	asked := slices.DeleteFunc(allParts(), func(p part) bool { return !slices.ContainsFunc(p.kinds(), f.AsksTrailFor) })
	if len(asked) == 0 || isListOfChanges(f) {
		return nil
	}
	t.updateLedger()
	for _, p := range asked {
		for _, file := range t.parts[p].Files() {
			if t.parts[p].IsMissing(file) {
				t.ledger.note(history.FilesDeleted, string(p), file.Written)
			}
		}
	}
	began, losses := t.ledger.read()
	losses = slices.DeleteFunc(losses, func(loss history.Loss) bool {
		return loss.Reason == history.FilesDeleted && !slices.Contains(asked, part(loss.Subject)) ||
			loss.Reason == history.NoLogin && !f.AsksTrailFor(history.ConfigFetched)
	})
	return &history.Coverage{Began: began, Horizon: t.clock.Now().Wall - t.maxAge.Milliseconds(), Losses: losses}
}

// isListOfChanges reports whether a query mixes the events of instances with other changes, and asks for no requests.
// Such a list reaches back only as far as the history.
func isListOfChanges(f *history.Filter) bool {
	isOutsideTrail := func(k history.Kind) bool { return !slices.Contains(history.AuditKinds(), k) }
	isRequest := func(k history.Kind) bool { return history.IsAccess(k) || k == history.ConfigFetched }
	return !f.OnlyTrails && slices.ContainsFunc(f.Kinds, isOutsideTrail) && !slices.ContainsFunc(f.Kinds, isRequest)
}
