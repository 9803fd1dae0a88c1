package configs

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// CheckNamespaceDeletion returns an error with the code NamespaceNotEmpty if a namespace has
// configurations or gray releases. The routes of Nacos do not ask: they delete such a namespace and
// keep its configurations, as Nacos does. If this member cannot tell, the error is that of
// [Store.Search].
func (s *Store) CheckNamespaceDeletion(ctx context.Context, namespace string) error {
	if (catalog.Key{Namespace: namespace}).Canonical().Namespace == catalog.DefaultNamespace {
		return nil // it cannot be deleted anyway
	}
	found, err := s.Search(ctx, Query{Namespace: namespace, GrayOnly: true})
	if err != nil {
		return err
	}
	if len(found.Configs) == 0 {
		return nil
	}
	return command.Refusal(command.NamespaceNotEmpty, "namespace", namespace,
		phrase.New("namespace-has-configs", "the namespace %{namespace}s has configurations (%{n}d), such as %s; delete them first",
			"命名空间 {namespace} 还有 {n} 个配置，请先删除。", namespace, len(found.Configs), found.Configs[0].Key.DataID))
}
