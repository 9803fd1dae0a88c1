package config

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs/keyedit"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// keyEditor is one run of set-key, delete-key or copy --key. It edits the text itself instead of asking the server,
// so that it also works with Nacos.
type keyEditor struct {
	*session
	flags  *changeFlags
	key    opsv1.ConfigKey
	batch  keyedit.Batch
	origin string                  // names the source of copies
	from   *opsv1.ConfigCopySource // nil without copies
	// annotate prints the command's notes on the edited version and the result.
	annotate func(before, after *syntax.File)

	base   *opsv1.Config // the version that was edited last
	result keyedit.Result
}

// run edits and publishes the current version. After a conflict it starts again, unless one of its keys has changed.
func (e *keyEditor) run(ctx context.Context) error {
	var done *opsv1.ConfigOutcome
	err := keyedit.Repeat(ctx, isConflict, func() error {
		d, err := e.edit(ctx)
		if err == nil {
			done, err = e.replace(ctx, e.flags, d, e.base)
		}
		return err
	})
	switch changed, ok := errors.AsType[*keyedit.ChangedError](err); {
	case ok:
		// That change may be our own, if a member has stored it and failed before it could answer.
		return fmt.Errorf("%w; %w. Check the key, and run the command again if you still want to change it", changed.Conflict, changed)
	case isConflict(err):
		return fmt.Errorf("%w; nothing was changed, so run the command again", err)
	case err != nil:
		return err
	}
	e.printNotes()
	e.noteReleases(e.base)
	return e.finish(ctx, e.flags, done)
}

// runOrRollOut publishes the edits at once, or in steps if the command has --steps.
func (e *keyEditor) runOrRollOut(ctx context.Context, cmd *cobra.Command, steps *stepFlags) error {
	switch st, err := e.optionalStepper(cmd, e.flags, steps); {
	case err != nil:
		return err
	case st != nil && !e.flags.dryRun:
		return e.rollOut(ctx, st)
	}
	return e.run(ctx)
}

// rollOut edits the current version, and publishes the result in steps.
func (e *keyEditor) rollOut(ctx context.Context, st *stepper) error {
	d, err := e.edit(ctx)
	if err != nil {
		return err
	}
	if e.nacos {
		return fmt.Errorf("%s is Nacos; --steps needs Rollcall, so nothing was changed", e.Server())
	}
	e.printNotes()
	if e.flags.diff && !e.JSON {
		if err := e.print(nil, e.formatDiff(e.compare(e.base, d).Diff)); err != nil {
			return err
		}
	}
	return e.rollOutDraft(ctx, st, d, e.base)
}

// edit reads the current version, and returns it with the edits.
func (e *keyEditor) edit(ctx context.Context) (_ *draft, err error) {
	switch e.base, err = e.get(ctx, e.key); {
	case isNotFound(err) && e.origin != "":
		return nil, fmt.Errorf("%w; --key adds keys only to an existing configuration", err)
	case err != nil:
		return nil, e.withNamesakes(ctx, err)
	}
	e.batch.Progress = e.progress("keys edited: %d")
	e.result, err = e.batch.Apply(ctx, contentOf(e.key.DataID, &e.base.ConfigVersion))
	if refusal, ok := errors.AsType[*keyedit.Error](err); ok {
		return nil, fmt.Errorf("%s: %w. Nothing was changed. %s", e.name(e.key), err, e.wayOut(refusal))
	}
	if err != nil {
		return nil, err
	}
	e.defaultMessage(e.flags, keyedit.Describe(e.result.Changed, e.origin))
	e.findObjections()
	return &draft{ConfigChange: opsv1.ConfigChange{ConfigKey: e.key, Content: e.result.File.Content(), From: e.from}, file: e.name(e.key)}, nil
}

// findObjections finds those to the last result, of which the server gets only the text.
func (e *keyEditor) findObjections() {
	name := subjectOf(e.key)
	e.found = nil
	for _, edit := range e.result.Changed {
		if (edit.Op == keyedit.Set || edit.Op == keyedit.Add) && edit.Value == "" {
			e.object(confirm.EmptyValue, name+":"+edit.Key, "the value of %q is empty, perhaps because a variable is not set", edit.Key)
		}
	}
	for _, edit := range e.result.BelowList {
		e.found = append(e.found, edit.Objection(name))
	}
}

func (e *keyEditor) printNotes() {
	if before, err := readKeys(e.key.DataID, &e.base.ConfigVersion); err == nil { // the edit has read the same text
		e.annotate(before, e.result.File)
	}
	var escaped []string
	for _, edit := range e.result.Changed {
		if e.result.File.IsEscaped(edit.Key) {
			escaped = append(escaped, edit.Key)
		}
	}
	if len(escaped) > 0 {
		e.note(`note: non-ASCII characters are written as \uXXXX: %s. Java's Properties reads that, but some SDKs do not; `+
			"to write the characters themselves, use `rollcall config edit`", someOf(escaped))
	}
	if len(e.result.LeftBehind) > 0 {
		e.note("warning: %s", table.Printable(keyedit.Warning(e.result.LeftBehind).Text))
	}
}

// wayOut says what the user can do instead of a refused edit.
func (e *keyEditor) wayOut(refusal *keyedit.Error) string {
	edit := e.hint("edit", e.key, nil)
	if e.key.Namespace != e.NamespaceID() { // the target of a copy
		edit = e.Hint("config edit", []string{"--" + remote.FlagNamespace, e.key.Namespace}, e.key.Group+"/"+e.key.DataID)
	}
	switch isAbsent := errors.Is(refusal, syntax.ErrAbsent); {
	case isEncrypted(e.key.DataID, e.base.DataKey):
		return "Publish it with the SDK that encrypts it"
	case errors.Is(refusal, syntax.ErrBelowList):
		return "Check the name"
	case isAbsent && syntax.InList(refusal.Edit.Key):
		return "Items count from 0. To add to a list, use an editor: " + edit
	case isAbsent && refusal.Edit.Op == keyedit.Set:
		return "Check the name, or use --add to add the key"
	case isAbsent:
		return "Check the name"
	case errors.Is(refusal, syntax.ErrPresent):
		return "A copy only adds keys; to change a value, use `rollcall config set-key`"
	}
	return "To change it in an editor: " + edit
}

// isConflict reports whether a publish was refused because the configuration is no longer the one that was read.
func isConflict(err error) bool {
	status, problem := remote.ConfigProblem(err)
	return status == http.StatusConflict && problem.Current != nil || errors.Is(err, rollcall.ErrConflict) || errors.Is(err, errChangedMeanwhile)
}
