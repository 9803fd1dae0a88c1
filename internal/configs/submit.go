package configs

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"regexp"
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

// Submission is a request of a person or a pipeline. Its keys must be canonical.
type Submission struct {
	Request
	Permissions Permissions
	// Prune, if it is not nil, also deletes the configurations in that scope which Author.Source
	// owns and Changes lacks.
	Prune *Scope
	// IfPlan, unless it is empty, refuses the request with [confirm.ErrChanged] if its keys have another plan. A plan comes
	// from [Store.Preview], [PlanOf] or [EndPlanOf].
	IfPlan string
	// KeepHotfixes refuses, with the code ConfigConflict, to replace a content that somebody has changed since Author.Source
	// last applied it. The first apply of a source passes, and so does a change with a condition of its own.
	KeepHotfixes bool
	// Copies has the publishes that are copies, by their key. The code ConfigConflict refuses a copy that would undo a change which
	// its source lacks, or that accepts somebody else's proposal without a review.
	Copies map[catalog.Key]Copy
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
// Write, it returns a [*ForbiddenError] or [ErrPruneForbidden].
func (s *Store) Submit(ctx context.Context, sub Submission) ([]catalog.Outcome, error) {
	if sub.DryRun {
		outcomes, _, err := s.Preview(ctx, sub)
		return outcomes, err
	}
	readOnly, err := s.admit(ctx, &sub)
	if err != nil {
		return nil, err
	}
	store := func(r Request) ([]catalog.Outcome, error) {
		if len(readOnly) == 0 {
			return s.Write(ctx, r)
		}
		return s.writeExcept(ctx, r, readOnly)
	}
	guarded := func(r Request) ([]catalog.Outcome, error) { return s.writeBesideHotfixes(ctx, &sub, r, store) }
	write := guarded
	if sub.IfPlan != "" {
		write = func(r Request) ([]catalog.Outcome, error) { return s.writeAsPlanned(ctx, r, sub.IfPlan, guarded) }
	}
	outcomes, err := write(sub.Request)
	if err == nil && sub.KeepHotfixes {
		s.acceptHotfixes(ctx, &sub, outcomes)
	}
	return outcomes, err
}

// Preview is a dry run of [Store.Submit] that also returns the plan for [Submission.IfPlan].
func (s *Store) Preview(ctx context.Context, sub Submission) (outcomes []catalog.Outcome, plan string, err error) {
	sub.DryRun = true
	if _, err := s.admit(ctx, &sub); err != nil {
		return nil, "", err
	}
	// The plan is read first, so it is never newer than the outcomes.
	if _, plan, err = s.readBasis(ctx, sub.Changes); err != nil {
		return nil, "", err
	}
	if err := confirm.CheckPlan(sub.IfPlan, plan); err != nil {
		return nil, "", err
	}
	try := func(r Request) ([]catalog.Outcome, error) { return s.Write(ctx, r) }
	outcomes, err = s.writeBesideHotfixes(ctx, &sub, sub.Request, try)
	return outcomes, plan, err
}

// admit completes a submission, and checks its permissions. It returns the indexes of the changes that must have no effect.
func (s *Store) admit(ctx context.Context, sub *Submission) (readOnly []int, _ error) {
	if sub.Prune != nil {
		deletions, err := s.pruneDeletions(ctx, sub)
		if err != nil {
			return nil, err
		}
		sub.Changes = append(sub.Changes, deletions...)
	}
	for i := range sub.Changes {
		key := sub.Changes[i].Key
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
		change.IfVersion = cmp.Or(change.IfVersion, new(stampOf(c.Live("")).Number))
	}
	return nil
}

// writeExcept writes all changes except those with the indexes in readOnly, which must have no
// effect. These do not go into the log, where they might have an effect by then.
func (s *Store) writeExcept(ctx context.Context, r Request, readOnly []int) ([]catalog.Outcome, error) {
	outcomes := make([]catalog.Outcome, len(r.Changes))
	preview := Request{Syntax: SyntaxAccept, DryRun: true}
	for _, i := range readOnly {
		preview.Changes = append(preview.Changes, r.Changes[i])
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

// RefusedKey returns the key of the change that made a write fail, if err is an [*InvalidChange] or
// has the code ConfigConflict.
func RefusedKey(err error) (key catalog.Key, ok bool) {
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
