package configops

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/keyedit"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/audited"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

const (
	// maxEdits limits the edits of one request, because each parses the whole content.
	maxEdits = 200
	// maxEditsBody limits their JSON, in bytes.
	maxEditsBody = 1 << 20

	exampleEdits = `{"edits": [{"op": "set", "key": "pool.size", "value": "40"}]}`
)

// keyEditing is one request of POST /config/keys.
type keyEditing struct {
	*API
	x         *httpd.Exchange
	target    catalog.Key
	options   *opsv1.ConfigApply
	ifVersion *int64
	batch     keyedit.Batch

	from        catalog.Key
	fromVersion *catalog.Version // nil without copies
}

// editKeys answers POST /config/keys. The caller must also be allowed to read the target and the source, before anything
// is looked up. Otherwise "unchanged" would confirm a guessed password, and a copy would reveal one.
func (a *API) editKeys(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	if !x.Require(auth.Read, keyTarget(x)) {
		return nil, nil
	}
	e := &keyEditing{API: a, x: x, target: p.key(), options: p.options(), ifVersion: p.ifVersion()}
	e.batch.Seal = a.sealer(x, e.target, e.options.DryRun)
	if p.rule() != (catalog.Rule{}) || p.text("gray") != "" || p.text("version") != "" {
		p.fail("POST /config/keys edits the current version for all clients, and accepts neither a gray release nor version; for a condition, use ifVersion")
	}
	if p.err != nil {
		return nil, p.err
	}
	return withBody(x, "the request", maxEditsBody, func(body string) (_ any, err error) {
		var from *opsv1.ContentSource
		if e.batch.Edits, from, err = decodeEdits(body); err != nil {
			return nil, err
		}
		if from != nil {
			t := e.target
			e.from = catalog.Key{Namespace: cmp.Or(from.Namespace, t.Namespace), Group: cmp.Or(from.Group, t.Group), DataID: cmp.Or(from.DataID, t.DataID)}.Canonical()
			if err := configs.CheckKey(e.from); err != nil {
				return nil, opswire.During("from", err)
			}
			if !x.Require(auth.Read, resource(e.from)) {
				return nil, nil
			}
		}
		return e.run(from)
	})
}

// decodeEdits reads a request. It returns a source exactly if there are copies.
func decodeEdits(body string) (edits []keyedit.Edit, from *opsv1.ContentSource, err error) {
	if n := arrayElements(body); n > maxEdits {
		return nil, nil, opswire.NewRefusal(400, phrase.New("too-many-edits", "the request has %{n}d edits, and the limit is %{limit}d",
			"本次修改了 {n} 个键，最多 {limit} 个。", n, maxEdits))
	}
	var request opsv1.ContentEdits
	if err := decodeBody(body, &request); err != nil {
		return nil, nil, refuse(400, "%v. A body looks like %s; parameters such as dryRun belong in the URL", err, exampleEdits)
	}
	seen := map[string]bool{}
	for i, wire := range request.Edits {
		e := keyedit.Edit{Op: keyedit.Op(wire.Op), Key: wire.Key, IsSealed: wire.Seal}
		switch hasValue := e.Op == keyedit.Set || e.Op == keyedit.Add; {
		case !hasValue && e.Op != keyedit.Delete && e.Op != keyedit.Copy:
			return nil, nil, refuse(400, "edits[%d].op: %.64q is not an operation; write set, add, delete or copy", i, wire.Op)
		case e.Key == "":
			return nil, nil, refuse(400, "edits[%d].key is missing", i)
		case seen[syntax.KeyID(e.Key)]:
			return nil, nil, opswire.NewRefusal(400, phrase.New("key-twice", "the key %{key}.300q is in the request twice, perhaps in another spelling",
				"键“{key}”在本次操作中出现了两次，写法可能不同。", e.Key))
		case hasValue && wire.Value == nil:
			return nil, nil, refuse(400, `edits[%d].value is missing; write a string, or "" for an empty value`, i)
		case !hasValue && (wire.Value != nil || wire.Seal):
			return nil, nil, refuse(400, "edits[%d]: %s takes no value", i, e.Op)
		case hasValue:
			e.Value = *wire.Value
		}
		seen[syntax.KeyID(e.Key)] = true
		edits = append(edits, e)
	}
	switch copies := slices.ContainsFunc(edits, func(e keyedit.Edit) bool { return e.Op == keyedit.Copy }); {
	case len(edits) == 0:
		return nil, nil, refuse(400, "the request has no edits; write, for example, %s", exampleEdits)
	case copies != (request.From != nil):
		return nil, nil, refuse(400, `the operation copy and the field from need each other; write, for example, "from": {"namespace": "test"}`)
	}
	return edits, request.From, nil
}

// run publishes the edits. from is nil without copies.
func (e *keyEditing) run(from *opsv1.ContentSource) (outcome opsv1.ConfigOutcome, err error) {
	if err := e.store.CheckCurrent(e.x.Context()); err != nil {
		return outcome, err
	}
	// Edits of another version might be refused, which would hide that the preview is outdated.
	if err := confirm.CheckPlan(e.options.IfPlan, configs.PlanOf(e.target, e.store.Peek(e.target))); err != nil {
		return outcome, err
	}
	if from != nil {
		if e.fromVersion, err = e.read(e.from, from.Version); err != nil {
			return outcome, err
		}
		e.batch.Source = contentOf(e.from, e.fromVersion)
	}
	if err := e.awaitAdmission(); err != nil {
		return outcome, err
	}
	mayRepeat := func(err error) bool { return e.ifVersion == nil && conflictOf(err) != nil }
	err = keyedit.Repeat(e.x.Context(), mayRepeat, func() (err error) {
		outcome, err = e.attempt()
		return err
	})
	if changed, ok := errors.AsType[*keyedit.ChangedError](err); ok {
		r := opswire.NewRefusal(409, changed)
		r.Body.Config = conflictOf(changed.Conflict)
		return outcome, r
	}
	return outcome, err
}

// awaitAdmission lets long edits wait for other long requests. That can take minutes, so each attempt reads the target again.
func (e *keyEditing) awaitAdmission() error {
	v, err := e.read(e.target, 0)
	if err != nil {
		return err
	}
	content := contentOf(e.target, v)
	if !e.batch.IsLong(content) {
		return nil
	}
	return budget.BeginLong(e.x.Context(), publishMemory(e.batch.Size(content)))
}

// conflictOf returns the details of a write that was refused because of another version, or nil.
func conflictOf(err error) *opsv1.ConfigProblem {
	if r, ok := errors.AsType[*opswire.Refusal](err); ok && r.Status == 409 && r.Body.Objections == nil && r.Body.Config != nil && r.Body.Config.Current != nil {
		return r.Body.Config
	}
	return nil
}

// read returns the version with a number, or for 0 the current normal one.
func (e *keyEditing) read(key catalog.Key, number int64) (*catalog.Version, error) {
	switch c, err := e.lookUp(e.x, key); {
	case err != nil:
		return nil, err
	case number != 0:
		return e.withKeys(e.x, c, number)
	case c.Current == nil:
		return nil, e.notFound(e.x, key)
	default:
		return c.Current, nil
	}
}

// attempt edits the current version, and publishes the result on the condition of that version.
func (e *keyEditing) attempt() (none opsv1.ConfigOutcome, err error) {
	v, err := e.read(e.target, 0)
	if err != nil {
		return none, err
	}
	if e.ifVersion != nil && *e.ifVersion != v.Number {
		// Edits of another version might be refused, which would hide the conflict.
		return none, e.explain(e.x, e.target.CheckVersion(v, *e.ifVersion))
	}
	content := contentOf(e.target, v)
	if err := budget.Reserve(e.x.Context(), publishMemory(e.batch.Size(content))); err != nil {
		return none, err
	}
	audited.Disclose(e.x, e.target, v)
	audited.Disclose(e.x, e.from, e.fromVersion)
	result, err := e.batch.Compute(e.x.Context(), content)
	if refusal, ok := errors.AsType[*keyedit.Error](err); ok {
		return none, e.refused(refusal)
	}
	if err != nil {
		return none, err
	}
	// The text can exceed the estimate, because each copy of an alias has the whole value.
	if err := budget.Reserve(e.x.Context(), publishMemory(int64(len(result.Text)))); err != nil {
		return none, err
	}
	options := *e.options
	options.Message = cmp.Or(options.Message, fmt.Sprintf("%.*s", configs.MaxMessage, keyedit.Describe(result.Changed, e.origin())))
	outcome, err := e.publish(&options, catalog.Change{Key: e.target, Content: result.Text, IfVersion: &v.Number, Provenance: e.provenance()}, result.BelowList)
	if err == nil && len(result.LeftBehind) > 0 {
		warn(&outcome, keyedit.Warning(result.LeftBehind))
	}
	return outcome, err
}

// publish stores the edited content, unless it has open objections. belowList has the reasons for some of them.
func (e *keyEditing) publish(options *opsv1.ConfigApply, change catalog.Change, belowList []*keyedit.Error) (none opsv1.ConfigOutcome, _ error) {
	var found []confirm.Objection
	for _, edit := range belowList {
		found = append(found, edit.Objection(e.target.String()))
	}
	open := acceptedBy(options).Open(found)
	options.DryRun = options.DryRun || len(open) > 0 // it finds the other objections
	answer, err := e.write(e.x, options, []catalog.Change{change})
	if others, ok := errors.AsType[*opswire.Refusal](err); len(open) > 0 && (err == nil || ok && others.Body.Objections != nil) {
		r := e.refused(belowList[slices.Index(found, open[0])])
		r.Body.Objections = opswire.Objections(open)
		if ok {
			r.Body.Objections = append(r.Body.Objections, others.Body.Objections...)
		}
		return none, r
	}
	if err != nil {
		return none, err
	}
	if options.DryRun {
		answer.Objections = append(opswire.Objections(found), answer.Objections...)
	}
	return onlyOutcome(&answer), nil
}

// provenance returns nil without copies.
func (e *keyEditing) provenance() *catalog.Provenance {
	if e.fromVersion == nil || e.fromVersion.Gray != nil {
		return nil
	}
	var keys []string
	for _, edit := range e.batch.Edits {
		if edit.Op == keyedit.Copy {
			keys = append(keys, edit.Key)
		}
	}
	return provenanceOfCopy(e.from, e.fromVersion.Number, keys)
}

// publishMemory returns the memory of a request that publishes a content of size bytes.
func publishMemory(size int64) int64 { return size + configs.WriteMemory(1, size) }

// refused returns the answer for an edit that is not possible, with what the caller can do instead.
func (e *keyEditing) refused(refusal *keyedit.Error) *opswire.Refusal {
	advice := "To make this change, edit the whole content"
	switch isAbsent := errors.Is(refusal, syntax.ErrAbsent) && !syntax.InList(refusal.Edit.Key); {
	case errors.Is(refusal, syntax.ErrBelowList) && refusal.Edit.Op != keyedit.Set:
		advice = "Check the name. If another program reads this key, accept the objection"
	case errors.Is(refusal, syntax.ErrBelowList):
		advice = "Check the name"
	case isAbsent && refusal.Edit.Op == keyedit.Set:
		advice = `Check the name, or use the operation "add"`
	case isAbsent:
		advice = "Check the name"
	}
	r := opswire.NewRefusal(422, phrase.Errorf("key-edit-refused", "%{name}s: %{cause}w. Nothing was changed. %s",
		"{name}：{cause}。未做任何修改，可改为编辑完整内容。", e.target, refusal.Err, advice))
	r.Body.Config = &opsv1.ConfigProblem{Key: new(opsv1.ConfigKey(e.target))}
	return r
}

// origin names the source of the copies, in the words of `rollcall config copy`.
func (e *keyEditing) origin() string {
	if e.fromVersion == nil {
		return ""
	}
	author := wireAuthor(e.fromVersion.Author())
	return fmt.Sprintf("%s, version %d by %s", e.from, e.fromVersion.Number, cmp.Or(author.User, author.StatedFrom, author.From, "-"))
}
