package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/folder"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// withConsent is [remote.Consent.Change]. A command that changes nothing accepts nothing.
func (s *session) withConsent(change func(confirm.Accepted) error) error {
	if s.consent == nil {
		return change(nil)
	}
	return s.consent.Change(change)
}

// object adds an objection that only the command can find.
func (s *session) object(kind confirm.Kind, subject, format string, args ...any) {
	s.found = append(s.found, confirm.Objection{Kind: kind, Subject: subject, Why: phrase.Plain(fmt.Sprintf(format, args...))})
}

// subjectOf returns the name of a key in objections.
func subjectOf(key opsv1.ConfigKey) string { return catalog.Key(key).String() }

// checkHere returns an error unless the user accepts the objections that the command finds without the server. A dry run
// only records them.
func (s *session) checkHere(dryRun bool, current snapshot, drafts ...*draft) error {
	found := slices.Concat(s.found, s.mistakesOf(current, drafts))
	if dryRun {
		s.previewed = found
		return nil
	}
	return s.withConsent(func(accepted confirm.Accepted) error { return confirm.Check(found, accepted) })
}

// mistakesOf returns an objection for each draft that would store a new content which does not parse.
func (s *session) mistakesOf(current snapshot, drafts []*draft) (found []confirm.Objection) {
	for _, d := range drafts {
		c := current.of(d.ConfigKey)
		typ := *cmp.Or(d.Type, &c.Type)
		unchanged := c.MD5 == catalog.Sum(d.Content).String() && typ == c.Type
		if unchanged || d.KeepExisting && c.MD5 != "" || isEncrypted(d.DataID, d.DataKey) {
			continue
		}
		if why, ok := d.mistake(typ); ok {
			found = append(found, confirm.Objection{Kind: confirm.Syntax, Subject: subjectOf(d.ConfigKey), Why: why})
		}
	}
	return found
}

// mistake describes the syntax error of d as compilers do, so that editors and pipelines find its place.
func (d *draft) mistake(typ string) (why phrase.Phrase, ok bool) {
	bad, ok := errors.AsType[*syntax.Error](syntax.Check(typ, d.DataID, d.Content))
	if !ok {
		return why, false
	}
	return phrase.Plain(fmt.Sprintf("%s:%d:%d: invalid %s: %s", d.file, bad.Line, bad.Column, bad.Format, table.Printable(bad.Reason.Text))), true
}

// withFiles adds the names of the files to a server's objections against their syntax.
func (s *session) withFiles(found []confirm.Objection, drafts []*draft) []confirm.Objection {
	if !slices.ContainsFunc(found, func(o confirm.Objection) bool { return o.Kind == confirm.Syntax }) {
		return found
	}
	bySubject := make(map[string]*draft, len(drafts))
	for _, d := range drafts {
		if !d.Delete {
			bySubject[subjectOf(d.ConfigKey)] = d
		}
	}
	for i, o := range found {
		d := bySubject[o.Subject]
		if o.Kind != confirm.Syntax || d == nil {
			continue
		}
		why, ok := d.mistake(*cmp.Or(d.Type, &d.storedType))
		if !ok {
			why = phrase.Plain(d.file + ": " + o.Why.Text)
		}
		found[i].Why = why
	}
	return found
}

// reportPreview reports the objections of a dry run, and returns an error if the change would be refused. For `config diff`,
// only a file that does not parse is an error, because its merge request is not to blame for a hotfix.
func (s *session) reportPreview(f *changeFlags) error {
	switch {
	case !f.dryRun:
		return nil
	case s.consent != nil:
		s.consent.Preview(s.previewed)
		if len(s.consent.Accepted().Open(s.previewed)) > 0 {
			return program.ErrReported
		}
		return nil
	}
	var mistakes []confirm.Objection
	for _, o := range s.previewed {
		if o.Kind == confirm.Syntax {
			mistakes = append(mistakes, o)
		} else {
			s.note("warning: %s", o.Why.Text)
		}
	}
	return errorOf(mistakes)
}

// wireObjections returns objections as --json prints them.
func wireObjections(found []confirm.Objection) (list []opsv1.Objection) {
	for _, o := range found {
		list = append(list, opsv1.Objection{Kind: string(o.Kind), Subject: o.Subject, Accept: o.Acceptance(), Text: o.Why.Text})
	}
	return list
}

// errorOf returns the reasons of objections for a command that can accept none, or nil.
func errorOf(found []confirm.Objection) error {
	var errs []error
	for _, o := range found {
		errs = append(errs, errors.New(o.Why.Text))
	}
	return folder.JoinErrors(errs)
}

// hasObjection reports whether err is a refusal with an objection of a kind.
func hasObjection(err error, kind confirm.Kind) bool {
	objected, ok := errors.AsType[*remote.ObjectedError](err)
	return ok && slices.ContainsFunc(objected.Objections, func(o confirm.Objection) bool { return o.Kind == kind })
}

// isFieldUnknown reports whether the server has refused a request for a field that it does not know.
func isFieldUnknown(err error) bool {
	status, _ := remote.ConfigProblem(err)
	return status == http.StatusBadRequest && strings.Contains(err.Error(), "json: unknown field")
}

// toEarlierRelease rewrites a request for a member of v1.4, which has guards of its own. It returns false for an import
// that overwrites the configurations of its export, which that release would not guard.
func toEarlierRelease(r *opsv1.ConfigApply) bool {
	acceptsAll := func(kind confirm.Kind) bool { return slices.Contains(r.Accept, string(kind)) }
	r.Force, r.Overwrite = acceptsAll(confirm.Syntax), acceptsAll(confirm.Hotfix)
	r.Accept = nil
	for i := range r.Changes {
		c := &r.Changes[i]
		replaces := r.Source == "" && !c.KeepExisting && c.IfVersion == nil
		if c.Exported != nil && c.Exported.Namespace == c.Namespace && replaces && !r.Overwrite {
			return false
		}
		c.Exported = nil
		if c.From != nil && len(c.From.Keys) > 0 {
			c.From = nil
		}
	}
	return true
}
