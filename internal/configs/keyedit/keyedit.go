// Package keyedit applies several edits of keys to a YAML or properties content, all or none, and repeats them after
// a conflict. The commands and the operator API share it. Package syntax makes each edit, and the caller reads and
// publishes the versions.
//
// A [Batch] serves one request, and is not safe for concurrent use. Errors name keys and lines, but no values.
package keyedit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Op is the kind of an [Edit].
type Op string

// The kinds of edits.
const (
	Set    Op = "set"    // changes the value of an existing key
	Add    Op = "add"    // is like Set, but adds a key that is absent
	Delete Op = "delete" // removes an existing key
	Copy   Op = "copy"   // adds a key of [Batch.Source]
)

// Edit is the change of one key. Only [Set] and [Add] have a Value.
type Edit struct {
	Op         Op
	Key, Value string
	// IsSealed stores the Value as what [Batch.Seal] makes of it.
	IsSealed bool
}

// Content is a version of a configuration, with the attributes that decide how its keys are read.
type Content struct {
	DataID, Type, DataKey, Text string
}

// Read parses the content. It returns [syntax.ErrNoKeys] for formats other than YAML and properties.
func (c Content) Read() (*syntax.File, error) {
	if syntax.HasKeys(c.Type, c.DataID) && !c.ShowsKeys() {
		return nil, phrase.New("keys-encrypted", "the content is encrypted, so its keys cannot be read", "内容已加密，无法读取其中的键")
	}
	return syntax.ReadKeys(c.Type, c.DataID, c.Text)
}

// ShowsKeys reports whether the content is YAML or properties in clear text.
func (c Content) ShowsKeys() bool {
	return syntax.HasKeys(c.Type, c.DataID) && c.DataKey == "" && !catalog.Key{DataID: c.DataID}.IsCipher()
}

// Error is the error for an edit that cannot be made.
type Error struct {
	Edit Edit
	Err  error
}

// Error returns the reason, which names the key.
func (r *Error) Error() string { return r.Err.Error() }

// Unwrap returns Err.
func (r *Error) Unwrap() error { return r.Err }

// Objection returns the objection to an edit in [Result.BelowList]. name is the subject of its configuration.
func (r *Error) Objection(name string) confirm.Objection {
	why := phrase.New("in-config", "%{name}.600s: %{cause}v", "{name}：{cause}", name, phrase.Of(r.Err))
	return confirm.Objection{Kind: confirm.BelowList, Subject: name + ":" + r.Edit.Key, Why: why}
}

// Batch is the edits of one request.
type Batch struct {
	Edits  []Edit  // at least one
	Source Content // of the copies
	// Seal returns a sealed value for a text, which has the escapes of its place. Only edits with IsSealed need it.
	Seal func(text string) (string, error)
	// Progress, if it is not nil, gets the number of edits that are done.
	Progress func(done int)

	first []syntax.Fingerprint // of the keys of Edits, in the first version that was edited
}

// Result is a content after the edits.
type Result struct {
	File *syntax.File
	// Changed has the edits that had an effect.
	Changed []Edit
	// LeftBehind has the keys of the source that the copies use as placeholders, and that the result lacks.
	// They get only a [Warning], because the application may have them from another file.
	LeftBehind []string
	// BelowList has the edits that have added a property below a list; see [Error.Objection].
	BelowList []*Error
}

// Apply makes the edits in their order. Its error is a [*Error], a [*ChangedError], or that of ctx or of [Batch.Seal].
//
// A later call, with a newer version, succeeds only if all named keys are as they were in the first call. So a
// repetition never overwrites what somebody else has done to one of these keys.
func (b *Batch) Apply(ctx context.Context, target Content) (Result, error) {
	return b.apply(ctx, target, func(*syntax.File) error { return nil })
}

// apply is Apply with a check of each intermediate result.
func (b *Batch) apply(ctx context.Context, target Content, check func(*syntax.File) error) (Result, error) {
	w := &workspace{batch: b, target: target}
	if err := w.readTarget(); err != nil {
		return Result{}, err
	}
	if err := w.readSource(); err != nil {
		return Result{}, err
	}
	if err := b.checkUnchanged(ctx, w); err != nil {
		return Result{}, err
	}
	var changed []Edit
	var belowList []*Error
	for i, e := range b.Edits {
		if err := w.prepare(ctx, e.Op); err != nil {
			return Result{}, err
		}
		after, err := b.edit(e, w.file, w.source)
		if err != nil && len(changed) > 0 {
			err = cmp.Or(b.refusalFor(e, target, w.source), err)
		}
		if err == nil {
			err = check(after)
		}
		if err != nil {
			return Result{}, &Error{e, err}
		}
		if e.IsSealed && e.Value != "" { // an empty value has nothing to hide
			if after, _, err = after.Seal(e.Key, b.Seal); err != nil {
				return Result{}, err
			}
		}
		if after != w.file && e.Op != Delete {
			if err := w.file.CheckNotBelowList(e.Key); err != nil {
				belowList = append(belowList, &Error{e, err})
			}
		}
		if after != w.file {
			changed = append(changed, e)
		}
		w.file = after
		if b.Progress != nil {
			b.Progress(i + 1)
		}
	}
	if err := checkUnused(ctx, w, keysOf(changed, Delete)); err != nil {
		return Result{}, err
	}
	missing, err := leftBehind(ctx, w, keysOf(changed, Copy))
	return Result{w.file, changed, missing, belowList}, err
}

// edit returns file itself if there is nothing to change.
func (b *Batch) edit(e Edit, file, source *syntax.File) (*syntax.File, error) {
	if e.Op != Delete {
		if err := file.CheckNotBelowList(e.Key); err != nil && (e.Op == Set || !errors.Is(err, syntax.ErrBelowList)) {
			return nil, err
		}
	}
	switch e.Op {
	case Set:
		return file.Set(e.Key, e.Value)
	case Add:
		return file.Add(e.Key, e.Value)
	case Delete:
		return file.Delete(e.Key)
	case Copy:
		return file.Copy(source, e.Key)
	}
	return nil, fmt.Errorf("%.64q is not a kind of edit", e.Op)
}

// refusalFor returns the error of e as the only edit, or nil. Unlike an error after other edits, it names the lines of the
// stored content. That content is parsed again, because keeping it would take memory in all requests that succeed.
func (b *Batch) refusalFor(e Edit, target Content, source *syntax.File) error {
	stored, err := target.Read()
	if err == nil {
		_, err = b.edit(e, stored, source)
	}
	return err
}

func keysOf(edits []Edit, op Op) (keys []string) {
	for _, e := range edits {
		if e.Op == op {
			keys = append(keys, e.Key)
		}
	}
	return keys
}

// checkUnused refuses deletions of keys that the result still uses. It runs last, so that a key can go together with its users.
func checkUnused(ctx context.Context, w *workspace, deleted []string) error {
	for _, key := range deleted {
		if err := w.yield(ctx); err != nil {
			return err
		}
		if err := w.file.CheckUnused(key); err != nil {
			return &Error{Edit{Op: Delete, Key: key}, err}
		}
	}
	return nil
}

// leftBehind returns [Result.LeftBehind].
func leftBehind(ctx context.Context, w *workspace, copied []string) ([]string, error) {
	if len(copied) == 0 {
		return nil, nil
	}
	if err := w.prepare(ctx, Copy); err != nil {
		return nil, err
	}
	return w.file.LeftBehind(w.source, copied), nil
}

// Warning returns the text for [Result.LeftBehind].
func Warning(leftBehind []string) phrase.Phrase {
	const most = 10
	keys := strings.Join(leftBehind[:min(len(leftBehind), most)], ", ")
	if len(leftBehind) > most {
		keys += ", …"
	}
	return phrase.New("keys-left-behind",
		"the copy uses placeholders for keys that the target lacks: %{keys}.500s. Add them, unless the application has them from elsewhere",
		"复制的值通过占位符引用了目标中没有的键：{keys}。除非应用能从别处获得这些键，否则请添加。", keys)
}

// Describe returns a message for the history, such as "set pool.size; copied cache.ttl from ORIGIN". It names no values.
func Describe(edits []Edit, origin string) string {
	const most = 5 // keys of each kind
	names := map[Op][]string{}
	for _, e := range edits {
		if e.Op == Add {
			e.Op = Set
		}
		names[e.Op] = append(names[e.Op], e.Key)
	}
	var clauses []string
	for _, kind := range []struct {
		op            Op
		before, after string
	}{{Set, "set ", ""}, {Delete, "deleted ", ""}, {Copy, "copied ", " from " + origin}} {
		keys := names[kind.op]
		list := strings.Join(keys[:min(len(keys), most)], ", ")
		if len(keys) > most {
			list += fmt.Sprintf(" and %d more", len(keys)-most)
		}
		if len(keys) > 0 {
			clauses = append(clauses, kind.before+list+kind.after)
		}
	}
	return strings.Join(clauses, "; ")
}
