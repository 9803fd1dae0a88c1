package configs

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/steady"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

const (
	// MaxChanges and MaxWriteSize limit one write: its number of changes, and its bytes with
	// names and attributes.
	MaxChanges   = 100_000
	MaxWriteSize = 128 << 20

	// partSize is the size of the parts of a large write. It is half of what an entry of the log
	// may hold.
	partSize = 256 << 10
)

// SyntaxPolicy says what a write does with content that does not parse.
type SyntaxPolicy uint8

// The policies. A version that is stored anyway has a [catalog.Version.Warning].
const (
	// SyntaxAsConfigured follows [Config.RefuseBadSyntax]. The Nacos APIs use it.
	SyntaxAsConfigured SyntaxPolicy = iota
	SyntaxRefuse
	SyntaxAccept
)

// ErrDoubtful is wrapped by the result of a syntax check for content that parses, but that common
// frameworks cannot read or misread. Such content is stored under every policy, with a warning.
var ErrDoubtful = errors.New("the content has a likely mistake")

// ErrUnchecked is the result of a syntax check of content that is too large for it. Such content is
// stored under every policy, with this text as its warning.
var ErrUnchecked = phrase.Errorf("syntax-unchecked", "the syntax was not checked, because the content has too many lines or values",
	"内容的行数或值太多，没有检查语法")

// Request is a set of changes that take effect together or not at all.
type Request struct {
	Changes []catalog.Change
	Author  catalog.Author
	Message string
	// MessageCode is [catalog.Write.MessageCode].
	MessageCode phrase.Code
	Syntax      SyntaxPolicy
	// DryRun returns the outcomes or the error that the write would have now, and stores nothing.
	DryRun bool
	// Adopt is [catalog.Write.Adopt].
	Adopt bool
	// Accepted has the objections that stop nothing.
	Accepted confirm.Accepted
	// UnknownReaders, if it is not nil, gets the keys to which [UnknownReadersNotice] applies.
	UnknownReaders map[catalog.Key]bool

	// objectToSyntax, if it is not nil, gets the contents that Syntax refuses, and the checks go on.
	objectToSyntax func(*InvalidChange)
	isPrepared     bool
	seen           *int64 // see [catalog.Write.Seen]; nil until [Store.sealedObjections] has checked the request
}

// Write stores changes, and returns an outcome for each when a quorum has them on disk. It
// blocks, and may modify r.Changes.
//
// Errors wrap a [*command.Error] unless ctx has ended. Besides those of
// [Store.CheckChange], the codes are InvalidSyntax, ConfigConflict, ConfigNotFound (rollback and
// promote), LimitExceeded and Unavailable. No error quotes content.
func (s *Store) Write(ctx context.Context, r Request) ([]catalog.Outcome, error) {
	size, err := reserve(ctx, r.Changes)
	if err != nil {
		return nil, err
	}
	if err := s.prepare(ctx, &r); err != nil || len(r.Changes) == 0 {
		return nil, err
	}
	if err := s.refuseSealedObjections(ctx, &r); err != nil {
		return nil, err
	}
	if !r.DryRun {
		if err := s.checkRoom(r.Changes, size); err != nil {
			return nil, err
		}
	}
	w := &catalog.Write{
		At: s.opts.Now().UnixMilli(), Author: r.Author, Message: r.Message, MessageCode: r.MessageCode, Changes: r.Changes, Adopt: r.Adopt,
	}
	w.Seen = *r.seen
	w.SetBack = s.followsFutureVersion(w)
	if err := s.setLimits(w, size); err != nil {
		return nil, err
	}
	if err := s.checkGuard(w); err != nil {
		return nil, err
	}
	if err := s.chooseFormat(w); err != nil {
		return nil, err
	}
	data, err := catalog.Encode(w)
	switch {
	case err != nil:
		return nil, err
	case len(data) > MaxWriteSize:
		return nil, errWriteTooLarge()
	case r.DryRun:
		if err := s.CheckCurrent(ctx); err != nil {
			return nil, err
		}
		return s.catalog.Plan(w)
	}
	s.writes.Add(1)
	var result any
	if len(data) <= partSize {
		result, err = s.log.Propose(ctx, data)
	} else {
		result, err = s.stage(ctx, data)
	}
	outcomes, _ := result.([]catalog.Outcome)
	return outcomes, err
}

// followsFutureVersion reports whether a key of w has a version from a clock that was ahead by more than
// the times of members differ.
func (s *Store) followsFutureVersion(w *catalog.Write) bool {
	future := w.At + time.Second.Milliseconds()
	for i := range w.Changes {
		c := s.catalog.Get(w.Changes[i].Key)
		if c != nil && c.Versions[len(c.Versions)-1].At > future {
			return true
		}
	}
	return false
}

// WriteOne is Write for one change by a Nacos client.
func (s *Store) WriteOne(ctx context.Context, change catalog.Change, author catalog.Author) (catalog.Outcome, error) {
	outcomes, err := s.Write(ctx, Request{Changes: []catalog.Change{change}, Author: author})
	if err != nil {
		return catalog.Outcome{}, err
	}
	return outcomes[0], nil
}

// prepare checks a request, corrects its types and adds the syntax warnings.
func (s *Store) prepare(ctx context.Context, r *Request) error {
	if r.isPrepared {
		return nil
	}
	err := checkTexts(text{"message", &r.Message, MaxMessage}, text{"src_user", &r.Author.Stated, maxLabel}, text{"source", &r.Author.Source, maxLabel})
	if err != nil {
		return err
	}
	if err := checkMessageCode(r.MessageCode); err != nil {
		return err
	}
	refuse := r.Syntax == SyntaxRefuse || r.Syntax == SyntaxAsConfigured && s.cfg.RefuseBadSyntax
	return budget.Steps(ctx, len(r.Changes), func(i int) error {
		c := &r.Changes[i]
		if err := ctx.Err(); err != nil {
			return err
		}
		var cause error
		err := s.CheckChange(c)
		if err == nil {
			err = s.checkSealedValues(ctx, c, r.DryRun)
		}
		if command.HasCode(err, command.Unavailable) {
			return err
		}
		if err == nil {
			correctTypes(c)
			s.keepSelected(c)
			c.ReadExported(c.Key)
			if cause, err = s.checkSyntax(ctx, c); err != nil {
				return err
			}
		}
		if cause != nil {
			warning := phrase.Of(cause)
			c.Warning = warning.Text
			c.WarningCode = warning.Code
			if refuse && !errors.Is(cause, ErrUnchecked) && !errors.Is(cause, ErrDoubtful) && !errors.Is(cause, errClearText) {
				err = command.Refusal(command.InvalidSyntax, "content", c.Warning, warning)
			}
		}
		if refusal, ok := errors.AsType[*command.Error](err); ok {
			if len(r.Changes) > 1 {
				refusal = command.Refusal(refusal.Code, refusal.Param, refusal.Value, phrase.New("in-config", "%{name}.600s: %{cause}v",
					"{name}：{cause}", c.Key, refusal))
			}
			invalid := &InvalidChange{Key: c.Key.Canonical(), Refusal: refusal, Syntax: cause}
			if cause == nil || r.objectToSyntax == nil {
				return invalid
			}
			r.objectToSyntax(invalid)
		}
		return nil
	})
}

// InvalidChange is the error for a change that fails the checks of [Store.Write].
type InvalidChange struct {
	Key     catalog.Key
	Refusal *command.Error
	Syntax  error // from Options.CheckSyntax, or nil
}

// Error returns the text of the refusal.
func (e *InvalidChange) Error() string { return e.Refusal.Msg }

// Unwrap returns the refusal.
func (e *InvalidChange) Unwrap() error { return e.Refusal }

func correctTypes(c *catalog.Change) {
	if c.Patch.Type != nil && !IsType(*c.Patch.Type) {
		c.Patch.Type = new("text")
	}
	for i := range c.Past {
		correctTypes(&c.Past[i])
	}
}

// checkSyntax returns what is wrong with the content of a publish, or nil. Encrypted content is
// not parsed. Neither is content that is stored already, so one forced version does not block
// later applies of its folder. err is set if the check could not run.
func (s *Store) checkSyntax(ctx context.Context, c *catalog.Change) (mistake, err error) {
	if c.DataKey != "" && formOf(c.Content) == settingsForm {
		return errClearText, nil
	}
	if s.opts.CheckSyntax == nil || c.Action != catalog.Publish || c.DataKey != "" || c.Key.IsCipher() {
		return nil, nil
	}
	typ := "text"
	stored := s.catalog.Get(c.Key)
	if v := stored.Live(""); v != nil {
		typ = v.Attributes().Type
	}
	if c.Patch.Type != nil {
		typ = *c.Patch.Type
	}
	if v := stored.Live(c.Gray.Name()); v != nil && (c.KeepExisting || v.Content == c.Content && v.Attributes().Type == typ) {
		return nil, nil
	}
	var cost budget.Cost
	if s.opts.SyntaxCost != nil {
		cost = s.opts.SyntaxCost(typ, c.Key.DataID, c.Content)
	}
	err = budget.Compute(ctx, cost, func() error {
		mistake = s.opts.CheckSyntax(typ, c.Key.DataID, c.Content)
		return nil
	})
	return mistake, err
}

// stage stores an encoded write in parts and commits it. It waits for each part, so that other
// commands pass between them.
func (s *Store) stage(ctx context.Context, data []byte) (any, error) {
	select {
	case s.staging <- struct{}{}:
		defer func() { <-s.staging }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	commit := &catalog.Commit{Upload: rand.Text()}
	for piece := range slices.Chunk(data, partSize) {
		if _, err := s.propose(ctx, &catalog.Part{Upload: commit.Upload, Index: commit.Parts, MaxStaged: 2 * MaxWriteSize, Data: piece}); err != nil {
			// If this fails too, the leader discards the parts later.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
			_, _ = s.propose(ctx, &catalog.Discard{Upload: commit.Upload})
			cancel()
			if refusal, ok := errors.AsType[*command.Error](err); ok && refusal.Uncertain { // only the part is
				err = command.Refuse(command.Unavailable, "", "", "the change was not applied, because storing it took too long; try again, or split the change")
			}
			return nil, err
		}
		commit.Parts++
	}
	return s.propose(ctx, commit)
}

func (s *Store) propose(ctx context.Context, c catalog.Command) (any, error) {
	data, err := catalog.Encode(c)
	if err != nil {
		return nil, err
	}
	return s.log.Propose(ctx, data)
}

// maintainInterval is how often the leader looks for old versions and abandoned parts.
const maintainInterval = time.Minute

// maintain proposes pruning while this server is the leader. Parts count as abandoned if their
// number has not grown for an interval, which needs no agreement between clocks.
func (s *Store) maintain(ctx context.Context) {
	ticker := time.NewTicker(maintainInterval)
	defer ticker.Stop()
	clock := steady.New(s.opts.Now)
	var seen map[string]int
	for {
		var due []catalog.Command
		select {
		case <-ctx.Done():
			return
		case <-s.oversize:
		case <-ticker.C:
			uploads := s.catalog.Uploads()
			for upload, parts := range uploads {
				if seen[upload] == parts {
					due = append(due, &catalog.Discard{Upload: upload})
				}
			}
			seen = uploads
		}
		now := clock.Now()
		if !s.log.IsLeader() {
			continue
		}
		prune := &catalog.Prune{
			At: now.UnixMilli(), Before: now.Add(-s.cfg.HistoryAge).UnixMilli(), Versions: s.cfg.HistoryVersions, Bytes: s.historyLimit(),
			Strict: true, FirstOf: s.opts.AnonymousUser, Format8: !s.IsUpgraded(),
		}
		if s.catalog.NeedsPruning(prune) {
			due = append(due, prune)
		}
		for _, c := range due {
			if _, err := s.propose(ctx, c); err != nil && ctx.Err() == nil {
				s.opts.Logger.Warn("cannot delete old versions and incomplete uploads; trying again later", "err", err)
			}
		}
	}
}
