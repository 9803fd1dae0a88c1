package server

import (
	"log/slog"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
)

// newConfigs returns the store of configurations. Its versions get the time of the cluster.
func newConfigs(cfg configs.Config, clock *health.Clock, logger *slog.Logger) *configs.Store {
	return configs.New(cfg, configs.Options{
		Now:    func() time.Time { return time.UnixMilli(clock.Now().Wall) },
		Logger: logger,
	})
}
