package server

import (
	"log/slog"

	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// Check reports whether a server with cfg could use its data directory, and describes the
// directory. It changes nothing. If a running server uses the directory, the durable log is
// not read.
func Check(cfg Config) (string, error) {
	if err := cfg.Validate(); err != nil {
		return "", err
	}
	if _, _, err := cfg.TLS.load(slog.New(slog.DiscardHandler)); err != nil {
		return "", err
	}
	if err := cfg.Notify.CheckFiles(); err != nil {
		return "", err
	}
	return state.CheckDir(cfg.DataDir, raftDir)
}
