package configs

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// SubjectAt returns the subject of an objection to a version. It has the namespace, because each one counts its own versions, and
// a script may use one acceptance for several. Nacos has no versions, which is the number 0.
func SubjectAt(key catalog.Key, version int64) string {
	if version == 0 {
		return key.String()
	}
	return fmt.Sprintf("%s@%d", key, version)
}

// objection is an objection to the change of one key.
type objection struct {
	confirm.Objection
	key    catalog.Key
	syntax error // from Options.CheckSyntax, or nil
}

// ObjectedError is the error for a submission with objections that its author has not accepted.
type ObjectedError struct {
	*confirm.Objections
	// Key is the subject of the first objection. Syntax is what Options.CheckSyntax has found, if that is its reason.
	Key    catalog.Key
	Syntax error
}

// Unwrap returns the objections.
func (e *ObjectedError) Unwrap() error { return e.Objections }

// checkObjections returns all objections as the answer lists them, and an [*ObjectedError] unless they are accepted.
func checkObjections(found []objection, accepted confirm.Accepted) (all []confirm.Objection, _ error) {
	for i := range found {
		all = append(all, found[i].Objection)
	}
	open := accepted.Open(all)
	if len(open) == 0 {
		return all, nil
	}
	first := found[slices.Index(all, open[0])]
	return all, &ObjectedError{Objections: &confirm.Objections{List: open}, Key: first.key, Syntax: first.syntax}
}

// objectionsTo returns what the changes of a submission would lose in the state b. Each change that was compared with its
// key gets that state as its condition.
func (s *Store) objectionsTo(ctx context.Context, sub *Submission, changes []catalog.Change, b basis) (found []objection, _ error) {
	err := budget.Steps(ctx, len(changes), func(i int) error {
		change := &changes[i]
		c := b[change.Key]
		if !sub.compares(i) {
			return nil
		}
		add := func(o confirm.Objection) { found = append(found, objection{Objection: o, key: change.Key}) }
		if change.Action == catalog.Promote {
			if release := endedRelease(c, change); release != nil && c.Overtaking(release) != nil {
				change.Overwrite = c.Current.Number
				add(confirm.Objection{Kind: confirm.Overtaken, Subject: SubjectAt(c.Key, change.Overwrite), Why: c.WhyOvertaken(release)})
			}
			return nil
		}
		s.require(change, c)
		if current := c.Live(""); sub.StopsAtExisting && current != nil && current.Content != change.Content {
			add(ObjectToExisting(c.Key, current.Number))
		}
		if !sub.keepsHotfixes(i) || change.KeepExisting && c.Live("") != nil {
			return nil
		}
		hotfix, err := s.findHotfix(ctx, sub, c, change)
		if hotfix != nil {
			add(objectToHotfix(sub, change, hotfix))
		}
		return err
	})
	return found, err
}

// compares reports whether the change with an index can meet an objection that depends on the state of its key.
func (sub *Submission) compares(i int) bool {
	change := &sub.Changes[i]
	return sub.StopsAtExisting || sub.keepsHotfixes(i) || change.Action == catalog.Promote && change.Overwrite == 0
}

// ObjectToExisting returns the objection to an import that would replace another content, which has a version.
func ObjectToExisting(key catalog.Key, version int64) confirm.Objection {
	return confirm.Objection{
		Kind: confirm.Existing, Subject: SubjectAt(key, version),
		Why: phrase.New("config-exists", "%{name}s exists already, with different content", "{name} 已存在。", key),
	}
}

// objectToHotfix names the keys, the version and its author, but no value.
func objectToHotfix(sub *Submission, change *catalog.Change, h *catalog.Hotfix) confirm.Objection {
	const mostKeys = 10
	keys := strings.Join(h.Keys[:min(len(h.Keys), mostKeys)], ", ")
	if len(h.Keys) > mostKeys {
		keys += ", …"
	}
	author := h.By.Author().Name()
	var cause phrase.Phrase
	switch {
	case !sub.Permissions.MayRead(change.Key):
		cause = phrase.New("hotfix-unreadable", "somebody has changed or deleted the configuration", "有人修改或删除了该配置")
	case h.By.Op == catalog.Deleted:
		cause = phrase.New("hotfix-deleted", "%{author}s has deleted the configuration", "{author} 删除了该配置", author)
	case h.RolledBack != nil && keys != "":
		cause = phrase.New("hotfix-rolled-back-keys", "%{author}s has rolled back version %{version}d; correct %{keys}.1000s first",
			"{author} 回滚了 v{version}，请先修正 {keys}", author, h.RolledBack.Number, keys)
	case h.RolledBack != nil:
		cause = phrase.New("hotfix-rolled-back", "%{author}s has rolled back version %{version}d; make sure that the new content mends it",
			"{author} 回滚了 v{version}，请确认新内容已修正该问题", author, h.RolledBack.Number)
	case keys != "":
		cause = phrase.New("hotfix-keys", "%{author}s has changed %{keys}.1000s", "{author} 修改了 {keys}", author, keys)
	default:
		cause = phrase.New("hotfix-content", "%{author}s has changed the content", "{author} 修改了内容", author)
	}
	o := confirm.Objection{Kind: confirm.Hotfix, Subject: SubjectAt(change.Key, h.Current.Number)}
	switch version := fmt.Sprintf("%s v%d", change.Key, h.By.Number); {
	case change.Provenance.From != nil:
		o.Why = phrase.New("copy-undoes", "the copy would undo %{versions}s, in which %{cause}s", "复制会撤销 {versions}：{cause}。", version, cause)
	case change.Provenance.Export != "":
		o.Why = phrase.New("import-undoes", "the import would undo %{versions}s, in which %{cause}s", "导入会撤销 {versions}：{cause}。", version, cause)
	default:
		o.Why = phrase.New("apply-undoes", "the apply would undo %{versions}s, in which %{cause}s", "应用目录会撤销 {versions}：{cause}。", version, cause)
	}
	return o
}

// FolderNotice returns the notice for a change by hand to a configuration that a folder applies. folder is its label, or
// empty if the folder does not own the configuration.
func FolderNotice(key catalog.Key, folder string) phrase.Phrase {
	name := strings.TrimPrefix(key.Group+"/"+key.DataID, "DEFAULT_GROUP/")
	if folder == "" {
		return phrase.New("folder-applies", "a folder applies %{name}s, so its `config apply` fails until the file has this change too",
			"{name} 由一个目录应用。在对应文件也包含本次修改之前，该目录的 `config apply` 会失败。", name)
	}
	return phrase.New("folder-owns", "the folder %{folder}s owns %{name}s, so its `config apply` fails until the file has this change too",
		"{name} 属于目录 {folder}。在对应文件也包含本次修改之前，该目录的 `config apply` 会失败。", folder, name)
}
