package v1

import (
	"log/slog"
	"slices"
	"strings"
)

// LogLevels changes log levels while the server runs.
type LogLevels interface {
	// SetLevel sets the lowest level that the named logger writes. An unknown name has
	// no effect. SetLevel must not block or keep name.
	SetLevel(logger string, level slog.Level)
}

// OneLevel is the [LogLevels] of a process whose loggers share one level. The name of any
// logger of Nacos sets that level.
type OneLevel struct{ Var *slog.LevelVar }

// SetLevel implements [LogLevels].
func (l OneLevel) SetLevel(logger string, level slog.Level) {
	if slices.Contains([]string{
		// Source: Nacos naming.misc.Loggers, core.utils.Loggers and config.server.utils.LogUtil.
		"root", "naming-push", "naming-raft", "naming-distro", "naming-event", "naming-rt", "naming-main",
		"naming-srvlog", "naming-performance", "naming-check", "core-auth", "core", "core-raft", "core-distro", "core-cluster",
		"config-server", "config-fatal", "config-pull", "config-dump", "config-memory", "config-client-request", "config-trace", "config-notify",
	}, strings.ToLower(logger)) {
		l.Var.Set(level)
	}
}
