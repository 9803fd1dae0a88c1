package configs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// ErrUndoForbidden is the error for an undo of a configuration whose name the author may not see.
var ErrUndoForbidden = errors.New("the rollback includes a configuration that you may neither read nor write. " +
	"Limit the rollback to a group or a configuration, or ask an administrator")

// earliestYear is before the first version of any server. An earlier time was meant as a version number
// or as seconds since 1970, and would delete everything.
const earliestYear = 2000

// UndoRequest selects the changes to undo.
type UndoRequest struct {
	Scope
	// DataID limits the undo to configurations with this data ID, unless it is empty.
	DataID string
	// Except has the configurations that stay as they are, with their gray releases.
	Except map[catalog.Key]bool
	// Since is the time whose state comes back.
	Since       time.Time
	Permissions Permissions
	// Accepted has those of [Undo.Objections] that stop nothing.
	Accepted confirm.Accepted
	// IfPlan refuses an undo with another [Undo.Plan], unless it is empty.
	IfPlan string
}

// Undo says how to return to an earlier state.
type Undo struct {
	// Changes are for one [Store.Submit], which fails if one of their keys has changed meanwhile.
	Changes []catalog.Change
	// Frameworks and Unknown have changed too, but stay: frameworks write the former, and the history of
	// the latter does not reach back so far. Both have only keys that the author may read.
	Frameworks, Unknown []catalog.Key
	// Erased has the keys of Unknown whose former content was erased.
	Erased []catalog.Key
	// Horizon is set if it is unknown whether Changes are complete. It is the time before which deleted configurations may
	// have left the history.
	Horizon time.Time
	// Objections has what the deletions among Changes would take from clients.
	Objections []confirm.Objection
	// Plan identifies the changes and the versions that they undo. It says nothing about contents.
	Plan string
	// Earlier is set if the changes bring back a step of a gray release for a percentage. It is a time before the first
	// step of each such release.
	Earlier time.Time
}

// Now returns the time of the cluster, which new versions get.
func (s *Store) Now() time.Time { return s.opts.Now() }

// PlanUndo returns the changes that undo all changes in a scope since a time. It stores nothing.
func (s *Store) PlanUndo(ctx context.Context, r UndoRequest) (Undo, error) {
	now := s.Now()
	var undo Undo
	since := r.Since.UTC().Format(time.RFC3339)
	switch {
	case r.Namespace == "":
		return undo, command.Refuse(command.InvalidArgument, "namespace", "", "namespace: a rollback to a time needs exactly one namespace")
	case r.Since.After(now):
		return undo, command.Refusal(command.InvalidArgument, "to", since,
			phrase.New("time-in-future", "to: %{time}s is in the future. A time without a zone is read as UTC, so add your offset, such as +08:00",
				"{time} 是将来的时间。", since))
	case r.Since.UTC().Year() < earliestYear:
		return undo, command.Refuse(command.InvalidArgument, "to", since, "to: %s is too long ago; write a time such as 2006-01-02T15:04:05Z or an age such as 1h, not a version", since)
	}
	if err := s.CheckCurrent(ctx); err != nil {
		return undo, err
	}
	usage := s.catalog.NamespaceUsage(r.Namespace)
	keys := usage.Configs + usage.OldVersions // a deleted key has old versions
	const keyBytes = 200                      // in the list, and in an answer
	total := s.catalog.Usage()
	momentBytes := 32 * int64(total.Configs+total.OldVersions) // pointers to all keys and versions
	if err := budget.Reserve(ctx, WriteMemory(min(keys, MaxChanges), 0)+keyBytes*int64(keys)+momentBytes); err != nil {
		return undo, err
	}
	// The keys come first, so that the moment knows all their versions.
	list := s.catalog.List(r.Namespace, r.DataID)
	moment := s.catalog.Moment(r.Since.UnixMilli(), s.Now().UnixMilli())
	undo.Horizon = s.horizonOf(r, now)
	plan := confirm.NewDigest()
	for _, c := range list {
		if len(undo.Changes) > MaxChanges {
			return Undo{}, command.Refuse(command.LimitExceeded, "", "", "the rollback has more than %d changes, which is the limit for one request; roll back one group at a time", MaxChanges)
		}
		if r.Group != "" && c.Key.Group != r.Group || r.Except[c.Key] {
			continue
		}
		misdated := moment.Misdated(c)
		changes, known := c.UndoSince(moment)
		if misdated == nil && known && len(changes) == 0 {
			continue
		}
		visible := r.Permissions.MayRead(c.Key) || r.Permissions.MayWrite(c.Key)
		switch {
		case c.Key.WrittenByFramework() && !visible:
		case c.Key.WrittenByFramework():
			undo.Frameworks = append(undo.Frameworks, c.Key)
		case !visible:
			return Undo{}, ErrUndoForbidden
		case misdated != nil:
			return Undo{}, errMisdated(c.Key, misdated, since)
		case !known:
			undo.Unknown = append(undo.Unknown, c.Key)
		case restoresErased(c, changes):
			undo.Unknown = append(undo.Unknown, c.Key)
			undo.Erased = append(undo.Erased, c.Key)
		default:
			undo.add(c, c.FirstAfter(moment), changes, plan)
		}
	}
	undo.Plan = plan.Plan()
	if err := confirm.CheckPlan(r.IfPlan, undo.Plan); err != nil {
		return Undo{}, err
	}
	var err error
	if undo.Objections, err = s.objectToDeletions(ctx, r.Namespace, undo.Changes); err != nil {
		return Undo{}, err
	}
	return undo, confirm.Check(undo.Objections, r.Accepted)
}

// horizonOf returns the [Undo.Horizon] of a request. Nothing says which deleted keys have expired or were dropped by a full history, or when.
func (s *Store) horizonOf(r UndoRequest, now time.Time) time.Time {
	horizon := max(now.Add(-s.cfg.HistoryAge).UnixMilli(), s.catalog.LostRollbacks().At)
	only := s.catalog.Get(catalog.Key{Namespace: r.Namespace, Group: r.Group, DataID: r.DataID})
	if since := r.Since.UnixMilli(); since >= horizon || only != nil && only.Versions[0].StoredAt() <= since || s.catalog.HasAllKeys() {
		return time.Time{}
	}
	return time.UnixMilli(horizon)
}

// add adds the changes that undo the versions of c from first on, and adds what identifies them to plan.
func (u *Undo) add(c *catalog.Config, first *catalog.Version, changes []catalog.Change, plan confirm.Digest) {
	u.Changes = append(u.Changes, changes...)
	for i := range changes {
		change := &changes[i]
		plan.Add(c.Key, first.Number, change.Action, cmp.Or(change.Gray.Name(), change.GrayName), *change.IfVersion)
		if change.Gray == nil || change.Gray.Percent == 0 {
			continue
		}
		before := time.UnixMilli(c.ReleaseStart(change.Gray.Name(), first).StoredAt() - 1)
		if u.Earlier.IsZero() || before.Before(u.Earlier) {
			u.Earlier = before
		}
	}
}

// restoresErased reports whether the changes of an undo need an erased version of c.
func restoresErased(c *catalog.Config, changes []catalog.Change) bool {
	return slices.ContainsFunc(changes, func(change catalog.Change) bool {
		return change.Action == catalog.Rollback && c.Version(change.ToVersion).IsErased()
	})
}

// errMisdated returns the error for a version that cannot be placed before or after the time of a rollback.
func errMisdated(key catalog.Key, v *catalog.Version, since string) error {
	dated := time.UnixMilli(v.StoredAt()).UTC().Format(time.RFC3339)
	return command.Refuse(command.ConfigConflict, "to", since,
		"nothing was changed, because a clock was wrong: version %d of %s is dated %s, but may have been stored before or after %s. "+
			"Choose another time, limit the rollback to a group or a configuration, or roll back to a version number", v.Number, key, dated, since)
}

// objectToDeletions objects if changes delete all that people have published in a namespace, or else to each deletion of a
// configuration that has listeners. Any time before the namespace was filled does that, and clients act at once.
func (s *Store) objectToDeletions(ctx context.Context, namespace string, changes []catalog.Change) (found []confirm.Objection, _ error) {
	deleted := map[catalog.Key]int64{} // with their versions
	for i := range changes {
		if change := &changes[i]; change.Action == catalog.Delete && change.GrayName == "" {
			deleted[change.Key] = *change.IfVersion
		}
	}
	if len(deleted) == 0 {
		return nil, nil
	}
	add := func(kind confirm.Kind, subject string, why phrase.Phrase) {
		found = append(found, confirm.Objection{Kind: kind, Subject: subject, Why: why})
	}
	isEmptied, newestID := true, int64(0)
	for _, c := range s.catalog.List(namespace, "") {
		if c.Current != nil && !c.Key.WrittenByFramework() {
			isEmptied = isEmptied && deleted[c.Key] != 0
			newestID = max(newestID, c.Current.ID)
		}
	}
	if isEmptied {
		add(confirm.EmptiedNamespace, fmt.Sprintf("%s@%d", namespace, newestID),
			phrase.New("undo-deletes-all", "the rollback deletes all configurations of namespace %s", "这会删除该命名空间的全部配置。", namespace))
		return found, nil
	}
	q := ListenQuery{Key: catalog.Key{Namespace: namespace}}
	if err := s.ReserveReport(ctx, q); err != nil {
		return nil, err
	}
	report := s.Report(ctx, q)
	for i := range report.ListenStatuses {
		if key := report.ListenStatuses[i].Key; deleted[key] != 0 {
			add(confirm.ListenedConfig, SubjectAt(key, deleted[key]), phrase.New("undo-deletes-used",
				"the rollback deletes %{name}s, which clients listen to", "这会删除仍有客户端监听的配置 {name}。", key))
			delete(deleted, key)
		}
	}
	slices.SortFunc(found, func(a, b confirm.Objection) int { return cmp.Compare(a.Subject, b.Subject) })
	if len(deleted) > 0 && (len(report.Missing) > 0 || report.Total > len(report.ListenStatuses)) {
		add(confirm.UnknownListeners, fmt.Sprintf("%s@%d", namespace, newestID), phrase.New("undo-deletes-perhaps-used",
			"the rollback deletes configurations that may still have listeners", "这会删除可能仍有监听者的配置。"))
	}
	return found, nil
}
