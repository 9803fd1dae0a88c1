// Package keyedit applies several edits of keys to a YAML or properties content, all or none, and repeats them after
// a conflict. The commands and the operator API share it. Package syntax makes each edit, and the caller reads and
// publishes the versions.
//
// A [Batch] serves one request, and is not safe for concurrent use. Errors name keys and lines, but no values.
package keyedit

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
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
}

// Content is a version of a configuration, with the attributes that decide how its keys are read.
type Content struct {
	DataID, Type, DataKey, Text string
}

// Read parses the content. It returns [syntax.ErrNoKeys] for formats other than YAML and properties.
func (c Content) Read() (*syntax.File, error) {
	if syntax.HasKeys(c.Type, c.DataID) && (c.DataKey != "" || catalog.Key{DataID: c.DataID}.IsCipher()) {
		return nil, phrase.New("keys-encrypted", "the content is encrypted, so its keys cannot be read", "内容已加密，无法读取其中的键")
	}
	return syntax.ReadKeys(c.Type, c.DataID, c.Text)
}

// Refusal is the error for an edit that cannot be made.
type Refusal struct {
	Edit Edit
	Err  error
}

// Error returns the reason, which names the key.
func (r *Refusal) Error() string { return r.Err.Error() }

// Unwrap returns Err.
func (r *Refusal) Unwrap() error { return r.Err }

// Batch is the edits of one request.
type Batch struct {
	Edits  []Edit  // at least one
	Source Content // of the copies
	// Progress, if it is not nil, gets the number of edits that are done.
	Progress func(done int)

	first []syntax.Fingerprint // of the keys of Edits, in the first version that was edited
}

// Result is a content after the edits.
type Result struct {
	File *syntax.File
	// Changed has the edits that had an effect.
	Changed []Edit
}

// Apply makes the edits in their order. Its error is a [*Refusal], a [*ChangedError], or that of ctx.
//
// A later call, with a newer version, succeeds only if all named keys are as they were in the first call. So a
// repetition never overwrites what somebody else has done to one of these keys.
func (b *Batch) Apply(ctx context.Context, target Content) (Result, error) {
	return b.apply(ctx, target, func(*syntax.File) error { return nil })
}

// apply is Apply with a check of each intermediate result.
func (b *Batch) apply(ctx context.Context, target Content, check func(*syntax.File) error) (Result, error) {
	file, source, err := b.read(target)
	if err != nil {
		return Result{}, err
	}
	if err := b.checkUnchanged(file); err != nil {
		return Result{}, err
	}
	var changed []Edit
	for i, e := range b.Edits {
		if ctx.Err() != nil { // one edit can take a second, because it parses the whole result
			return Result{}, context.Cause(ctx)
		}
		after, err := e.apply(file, source)
		if err != nil && len(changed) > 0 {
			err = cmp.Or(e.refusalFor(target, source), err)
		}
		if err == nil {
			err = check(after)
		}
		if err != nil {
			return Result{}, &Refusal{e, err}
		}
		if after != file {
			changed = append(changed, e)
		}
		file = after
		if b.Progress != nil {
			b.Progress(i + 1)
		}
	}
	return Result{file, changed}, checkUnused(ctx, file, changed)
}

// read parses the target, and the source if there is one.
func (b *Batch) read(target Content) (file, source *syntax.File, err error) {
	first := b.Edits[0]
	if file, err = target.Read(); err != nil {
		return nil, nil, &Refusal{first, phrase.Errorf("keys-unreadable", "cannot change the key %{key}.300q: %{cause}w", "无法修改键“{key}”：{cause}", first.Key, err)}
	}
	if b.Source == (Content{}) {
		return file, new(syntax.File), nil
	}
	if source, err = b.Source.Read(); err != nil {
		return nil, nil, &Refusal{first, phrase.Errorf("keys-source-unreadable", "cannot read the source: %{cause}w", "无法读取来源：{cause}", err)}
	}
	return file, source, nil
}

// apply returns file itself if there is nothing to change.
func (e Edit) apply(file, source *syntax.File) (*syntax.File, error) {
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
func (e Edit) refusalFor(target Content, source *syntax.File) error {
	stored, err := target.Read()
	if err == nil {
		_, err = e.apply(stored, source)
	}
	return err
}

// checkUnused refuses deletions of keys that the result still uses. It runs last, so that a key can go together with its users.
func checkUnused(ctx context.Context, result *syntax.File, edits []Edit) error {
	for _, e := range edits {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if e.Op != Delete {
			continue
		}
		if err := result.CheckUnused(e.Key); err != nil {
			return &Refusal{e, err}
		}
	}
	return nil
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
