package keyedit

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// workspace has the parsed files of one attempt.
type workspace struct {
	batch  *Batch
	target Content
	file   *syntax.File // the target with the edits so far
	source *syntax.File // nil until readSource
}

// readTarget sets w.file.
func (w *workspace) readTarget() (err error) {
	if w.file, err = w.target.Read(); err != nil {
		first := w.batch.Edits[0]
		return &Error{first, phrase.Errorf("keys-unreadable", "cannot change the key %{key}.300q: %{cause}w", "无法修改键“{key}”：{cause}", first.Key, err)}
	}
	return nil
}

// readSource sets w.source, which has no keys if the batch has no source.
func (w *workspace) readSource() (err error) {
	switch {
	case w.source != nil:
	case w.batch.Source == (Content{}):
		w.source = new(syntax.File)
	default:
		w.source, err = w.batch.Source.Read()
	}
	if err != nil {
		return &Error{w.batch.Edits[0], phrase.Errorf("keys-source-unreadable", "cannot read the source: %{cause}w", "无法读取来源：{cause}", err)}
	}
	return nil
}

// yield must precede each step that goes through a whole file, because one can take a second. It fails if ctx has ended.
// While other requests compute, only the texts stay in memory, so the caller must keep no [syntax.File].
func (w *workspace) yield(ctx context.Context) error {
	return budget.Yield(ctx, func() {
		w.target.Text = w.file.Content()
		w.file, w.source = nil, nil
	}, w.readTarget)
}

// prepare is yield before a step for an operation. Only copies pay for parsing the source again.
func (w *workspace) prepare(ctx context.Context, op Op) error {
	if err := w.yield(ctx); err != nil || op != Copy {
		return err
	}
	return w.readSource()
}
