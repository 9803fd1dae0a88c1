package configs

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Permissions says what the author of a [Submission] may do with a key. Its methods are called for each
// key, and must not block.
type Permissions interface {
	MayRead(catalog.Key) bool
	MayWrite(catalog.Key) bool
}

// Submission is a request of a person or a pipeline.
type Submission struct {
	Request
	Permissions Permissions
	// Prune, if it is not nil, also deletes the configurations in that scope which Author.Source
	// owns and Changes lacks.
	Prune *Scope
	// IfPlan, unless it is empty, refuses the request with [confirm.ErrChanged] if its keys have another plan. A plan comes
	// from [Store.Preview], [PlanOf] or [EndPlanOf].
	IfPlan string
	// IsApply says that Author.Source applies a folder, which must not undo hotfixes. Imports and copies are known by their
	// [catalog.Change.Provenance].
	IsApply bool
	// StopsAtExisting objects to each publish that would replace another content.
	StopsAtExisting bool

	firstPruned int // the index of the first change that Prune has added
}

// Preview is the result of a dry run.
type Preview struct {
	Outcomes []catalog.Outcome
	// Plan is for [Submission.IfPlan].
	Plan string
	// Objections has those that the submission accepts.
	Objections []confirm.Objection
}

// Scope is a namespace, or one group of it.
type Scope struct {
	Namespace string
	Group     string // empty for all groups
}

// ForbiddenError is the error for a change that the author has no permission for.
type ForbiddenError struct{ Key catalog.Key }

// Error names the key.
func (e *ForbiddenError) Error() string { return "you have no permission to change " + e.Key.String() }

// ErrPruneForbidden is the error for a prune of a configuration whose name the author may not see.
var ErrPruneForbidden = errors.New("prune would delete a configuration that you may neither read nor write; apply without prune, or log in as another user")

// Submit is [Store.Write] with the rules for people and pipelines, which the Nacos APIs do not have:
//
//   - Unknown types, and gray releases for impossible addresses, are refused. A new configuration
//     without a type gets the type of its ending.
//   - A source does not overwrite what a framework has written, unless the change has a condition.
//   - A rollback without a version does not undo a rollback.
//   - A dry run, and a change that has no effect, need only the permission to read. So a review
//     works with a read-only token, and users can apply their own export.
//
// It returns the outcomes of the changes, followed by those of pruning. Besides the errors of
// Write, it returns a [*ForbiddenError] or [ErrPruneForbidden]. An [*ObjectedError] has all objections that
// are not accepted, also in a dry run. Under [SyntaxRefuse], content that does not parse is one of them.
func (s *Store) Submit(ctx context.Context, sub Submission) ([]catalog.Outcome, error) {
	done, err := s.submit(ctx, &sub)
	return done.Outcomes, err
}

// Preview is a dry run of [Store.Submit].
func (s *Store) Preview(ctx context.Context, sub Submission) (Preview, error) {
	sub.DryRun = true
	return s.submit(ctx, &sub)
}

func (s *Store) submit(ctx context.Context, sub *Submission) (done Preview, err error) {
	readOnly, err := s.admit(ctx, sub)
	if err != nil {
		return done, err
	}
	if _, err := reserve(ctx, sub.Changes); err != nil {
		return done, err
	}
	var mistakes []objection
	sub.objectToSyntax = func(c *InvalidChange) {
		o := confirm.Objection{Kind: confirm.Syntax, Subject: c.Key.String(), Why: phrase.Of(c.Refusal)}
		mistakes = append(mistakes, objection{Objection: o, key: c.Key, syntax: c.Syntax})
	}
	if err := s.prepare(ctx, &sub.Request); err != nil {
		return done, err
	}
	sub.isPrepared = true
	for range planAttempts {
		var b basis
		b, done.Plan, err = s.readBasis(ctx, sub)
		if err != nil {
			return Preview{}, err
		}
		done.Outcomes, done.Objections, err = s.attempt(ctx, sub, b, readOnly, mistakes)
		isConflict := command.HasCode(err, command.ConfigConflict) || command.HasCode(err, command.ConfigNotFound)
		if !isConflict || b == nil || s.Sync(ctx) && !s.isOvertaken(b) {
			return done, err
		}
	}
	if sub.IfPlan != "" {
		err = confirm.ErrChanged
	}
	return Preview{}, err
}

// attempt writes a submission if it has no open objections in the state b, and on the condition of that state.
func (s *Store) attempt(ctx context.Context, sub *Submission, b basis, readOnly []int, mistakes []objection) ([]catalog.Outcome, []confirm.Objection, error) {
	r := sub.Request
	var found []objection
	if b != nil {
		r.Changes = slices.Clone(r.Changes)
		var err error
		if found, err = s.objectionsTo(ctx, sub, r.Changes, b); err != nil {
			return nil, nil, err
		}
	}
	if sub.IfPlan != "" {
		s.requireAll(r.Changes, b)
	}
	ofSealed, err := s.sealedObjections(ctx, &r)
	if err != nil {
		return nil, nil, err
	}
	all, objected := checkObjections(slices.Concat(found, mistakes, ofSealed), sub.Accepted)
	r.DryRun = r.DryRun || objected != nil // an error that no acceptance would mend comes first
	outcomes, err := s.writeExcept(ctx, r, readOnly)
	if err = cmp.Or(err, objected); err != nil {
		return nil, nil, err
	}
	return outcomes, all, nil
}

// admit completes a submission, and checks its permissions. It returns the indexes of the changes that must have no effect.
func (s *Store) admit(ctx context.Context, sub *Submission) (readOnly []int, _ error) {
	sub.firstPruned = len(sub.Changes)
	if sub.Prune != nil {
		deletions, err := s.pruneDeletions(ctx, sub)
		if err != nil {
			return nil, err
		}
		sub.Changes = append(sub.Changes, deletions...)
	}
	for i := range sub.Changes {
		key := sub.Changes[i].Key.Canonical()
		sub.Changes[i].Key = key
		switch {
		case sub.Permissions.MayWrite(key):
		case !sub.Permissions.MayRead(key):
			return nil, &ForbiddenError{key}
		case !sub.DryRun:
			readOnly = append(readOnly, i)
		}
	}
	if err := s.guardRollbacks(ctx, sub.Changes); err != nil {
		return nil, err
	}
	if err := s.completeProvenance(ctx, sub); err != nil {
		return nil, err
	}
	return readOnly, s.complete(ctx, &sub.Request)
}

// guardRollbacks refuses a rollback without a version that would undo a rollback, because a retry or a second person would
// publish the bad content again. The others get the checked version as their condition, so only one of two at once passes.
func (s *Store) guardRollbacks(ctx context.Context, changes []catalog.Change) error {
	for i := range changes {
		change := &changes[i]
		if change.Action != catalog.Rollback || change.ToVersion != 0 {
			continue
		}
		if err := s.CheckCurrent(ctx); err != nil {
			return err
		}
		c := s.catalog.Get(change.Key)
		if v := c.RolledBack(); v != nil {
			return command.Refusal(command.ConfigConflict, "", c.Key.String(), phrase.New("already-rolled-back",
				"%s is already rolled back; another rollback would publish version %{version}d again, so it must specify that version",
				"该配置已经回滚过了。再次回滚会重新发布 v{version}，因此必须指定该版本。", c.Key, v.Number))
		}
		change.IfVersion = cmp.Or(change.IfVersion, new(c.Live("").Stamp().Number))
	}
	return nil
}

// writeExcept writes all changes except those with the indexes in readOnly, which must have no
// effect. These do not go into the log, where they might have an effect by then.
func (s *Store) writeExcept(ctx context.Context, r Request, readOnly []int) ([]catalog.Outcome, error) {
	if len(readOnly) == 0 {
		return s.Write(ctx, r)
	}
	outcomes := make([]catalog.Outcome, len(r.Changes))
	preview := Request{DryRun: true, Accepted: r.Accepted, isPrepared: true, seen: r.seen}
	for _, i := range readOnly {
		change := r.Changes[i]
		change.IfNewest = nil
		preview.Changes = append(preview.Changes, change)
	}
	previewed, err := s.Write(ctx, preview)
	if key, ok := RefusedKey(err); ok {
		return nil, &ForbiddenError{key}
	}
	if err != nil {
		return nil, err
	}
	for n, outcome := range previewed {
		if outcome.Op != catalog.Unchanged && outcome.Op != catalog.Skipped {
			return nil, &ForbiddenError{outcome.Key}
		}
		outcomes[readOnly[n]] = outcome
	}

	var writable []catalog.Change
	var places []int // of writable in outcomes
	for i := range outcomes {
		if outcomes[i].Op == "" {
			writable = append(writable, r.Changes[i])
			places = append(places, i)
		}
	}
	r.Changes = writable
	written, err := s.Write(ctx, r)
	if err != nil {
		return nil, err
	}
	for n, outcome := range written {
		outcomes[places[n]] = outcome
	}
	return outcomes, nil
}

// RefusedKey returns the key of the change that made a write fail, if err is an [*InvalidChange] or an [*ObjectedError], or
// has the code ConfigConflict.
func RefusedKey(err error) (key catalog.Key, ok bool) {
	if objected, ok := errors.AsType[*ObjectedError](err); ok {
		return objected.Key, true
	}
	if invalid, ok := errors.AsType[*InvalidChange](err); ok {
		return invalid.Key, true
	}
	refusal, ok := errors.AsType[*command.Error](err)
	if !ok || refusal.Code != command.ConfigConflict {
		return key, false
	}
	names := strings.Split(refusal.Value, "/") // a valid name has no slash
	if len(names) != 3 {
		return key, false
	}
	return catalog.Key{Namespace: names[0], Group: names[1], DataID: names[2]}, true
}

// Prunable reports whether a prune by source deletes a configuration that it no longer has. owner
// is the [catalog.Config.Source], and writer the source of the current version.
func Prunable(key catalog.Key, owner, writer, source string) bool {
	return owner == source && cmp.Or(writer, source) == source && !key.WrittenByFramework()
}

// pruneDeletions returns a deletion for each configuration that the source owns and no longer has.
// Each deletion fails if the configuration has changed by the time it is applied.
func (s *Store) pruneDeletions(ctx context.Context, sub *Submission) ([]catalog.Change, error) {
	source := sub.Author.Source
	if source == "" {
		return nil, command.Refuse(command.InvalidArgument, "source", "", "prune needs a source (the label of the applied folder), because it deletes only configurations that this source owns")
	}
	kept := make(map[catalog.Key]bool, len(sub.Changes))
	for i := range sub.Changes {
		kept[sub.Changes[i].Key] = true
	}
	found, err := s.SearchCurrent(ctx, Query{Namespace: sub.Prune.Namespace, Group: sub.Prune.Group, Source: source, GrayOnly: true})
	if err != nil {
		return nil, err
	}
	var deletions []catalog.Change
	for _, c := range found {
		if kept[c.Key] || !Prunable(c.Key, c.Source, c.Latest().Author().Source, source) {
			continue
		}
		if !sub.Permissions.MayWrite(c.Key) && !sub.Permissions.MayRead(c.Key) {
			return nil, ErrPruneForbidden
		}
		deletion := catalog.Change{Action: catalog.Delete, Key: c.Key, IfVersion: new(int64(0))}
		if c.Current != nil {
			deletion.IfVersion = new(c.Current.Number)
		}
		if len(deletions) == MaxChanges {
			return nil, command.Refuse(command.LimitExceeded, "", "", "prune would delete more than %d configurations, which is the limit for one request; prune one group at a time", MaxChanges)
		}
		deletions = append(deletions, deletion)
	}
	return deletions, nil
}

// complete checks the types and addresses of the publishes, and fills in what people leave out.
func (s *Store) complete(ctx context.Context, r *Request) error {
	var untyped []*catalog.Change // the changes that seem to create a configuration
	for i := range r.Changes {
		c := &r.Changes[i]
		if c.Action != catalog.Publish {
			continue
		}
		if err := checkAddresses(c); err != nil {
			return err
		}
		if r.Author.Source != "" && c.IfVersion == nil && c.Key.WrittenByFramework() {
			c.KeepExisting = true
		}
		switch typ := c.Patch.Type; {
		case typ == nil && !s.Peek(c.Key).Exists():
			untyped = append(untyped, c)
		case typ == nil:
		case *typ == "yml":
			c.Patch.Type = new("yaml")
		case !IsType(*typ):
			return command.Refuse(command.InvalidArgument, "type", *typ, "%.600s: %.64q is not a type; write text, json, xml, yaml, html, properties or toml", c.Key, *typ)
		}
	}
	if len(untyped) == 0 {
		return nil
	}
	if err := s.CheckCurrent(ctx); err != nil {
		return err
	}
	for _, c := range untyped {
		if !s.Peek(c.Key).Exists() {
			c.Patch.Type = new(TypeByEnding(c.Key.DataID))
		}
	}
	return nil
}

// hostName matches what an SDK may report instead of an IP address. A name has a letter.
var hostName = regexp.MustCompile(`^[\w.-]*[A-Za-z][\w.-]*$`)

// checkAddresses refuses a gray release for addresses that no client can have, such as ranges.
// Copies from other servers may have them.
func checkAddresses(c *catalog.Change) error {
	if c.Gray == nil || c.Gray.Addresses == "" || c.Original != nil {
		return nil
	}
	for address := range strings.SplitSeq(strings.TrimSuffix(c.Gray.Addresses, ","), ",") {
		address = strings.TrimSpace(address)
		if _, err := netip.ParseAddr(address); err != nil && !hostName.MatchString(address) {
			return command.Refusal(command.InvalidArgument, "addresses", address,
				phrase.New("gray-address-invalid",
					"addresses: %{address}.64q is not the address of a client; separate addresses by commas, without ports, ranges or wildcards",
					"“{address}”不是客户端地址。多个地址请用逗号分隔，不能带端口、网段或通配符。", address))
		}
	}
	return nil
}
