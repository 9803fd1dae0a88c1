package server

import (
	"context"
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/initial"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// importConfigs gives a new server the configurations of Config.ImportConfigs.
func (s *Server) importConfigs(ctx context.Context, c *components) error {
	if len(s.cfg.Sites.Follow) > 0 {
		// After an import, a follower would serve the outdated imported contents and wait for a confirmation.
		if len(s.cfg.ImportConfigs) > 0 {
			s.logger.Info("import-configs is ignored, because this site gets its configurations from the primary site")
		}
		return nil
	}
	createNamespace := func(ctx context.Context, n initial.Namespace) error {
		if _, listed := c.store.NamespaceByID(n.ID); listed {
			return nil
		}
		cause := command.Cause{Kind: command.CauseStart, Op: "import-configs"}
		err := c.core.ImportNamespace(ctx, cause, registry.Namespace{ID: n.ID, Name: n.Name, Description: &n.Description})
		if _, listed := c.store.NamespaceByID(n.ID); listed {
			return nil // another member may have been first
		}
		return err
	}
	importer := initial.Importer{Store: c.configs, CreateNamespace: createNamespace, Log: s.logger}
	wasNew := c.configs.IsNew()
	if err := importer.Import(ctx, s.cfg.ImportConfigs); err != nil {
		return fmt.Errorf("import-configs: %w", err)
	}
	if wasNew && !c.configs.IsNew() {
		s.warnIfTemporary(c.dir, "the import of configurations")
	}
	return nil
}
