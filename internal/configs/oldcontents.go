package configs

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// The history of a deleted configuration outlives its namespace. A new namespace with the same ID may belong to another team.

// oldContents returns the deleted configurations of a namespace whose history has a content. It returns none while people
// keep other configurations there, because the namespace is then in use, and only lacks its entry in the list.
func (s *Store) oldContents(namespace string) (deleted []*catalog.Config) {
	for _, c := range s.catalog.List(namespace, "") {
		switch {
		case c.Key.WrittenByFramework():
		case c.Exists():
			return nil
		case slices.ContainsFunc(c.Versions, (*catalog.Version).HasContent):
			deleted = append(deleted, c)
		}
	}
	return deleted
}

// ObjectToNamespace returns the objections to the creation of a namespace. It does not sync.
func (s *Store) ObjectToNamespace(namespace string) []confirm.Objection {
	deleted := s.oldContents(namespace)
	if len(deleted) == 0 {
		return nil
	}
	last := slices.MaxFunc(deleted, func(a, b *catalog.Config) int { return cmp.Compare(a.Newest().ID, b.Newest().ID) })
	return []confirm.Objection{{Kind: confirm.OldContents, Subject: fmt.Sprintf("%s@%d", namespace, last.Newest().ID), Why: phrase.New("namespace-has-history",
		"the history of %{namespace}s still has the contents of deleted configurations (%{n}d), such as %{name}s, and the readers of the new namespace will see them",
		"{namespace} 的历史中还有 {n} 个已删除配置的内容（如 {name}），能读新命名空间的人都会看到。", namespace, len(deleted), last.Key.DataID)}}
}

// EraseOldContents erases what [Store.ObjectToNamespace] names. The caller checks that the author is an administrator.
func (s *Store) EraseOldContents(ctx context.Context, namespace string, author catalog.Author) error {
	deleted := s.oldContents(namespace)
	if len(deleted) == 0 {
		return nil
	}
	if err := s.CheckHold(); err != nil { // the restore that ends a hold would bring the contents back
		return err
	}
	for _, c := range deleted {
		e := catalog.Erase{Author: author, Key: c.Key}
		for _, v := range c.Versions {
			if v.HasContent() {
				e.Versions = append(e.Versions, v.Number)
			}
		}
		if err := s.RepeatErasure(ctx, e); err != nil {
			return err
		}
	}
	return nil
}
