package server

import (
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
)

// Check reports whether a server with cfg could use its data directory, and describes the
// directory. It changes nothing. If a running server uses the directory, the durable log is
// not read.
func Check(cfg Config) (string, error) {
	if err := cfg.Validate(); err != nil {
		return "", err
	}
	if cfg.TLS.Enabled() {
		if _, err := certs.Load(cfg.TLS.Files, slog.New(slog.DiscardHandler)); err != nil {
			return "", err
		}
	}
	report, err := datadir.Check(cfg.DataDir)
	switch {
	case err != nil:
		return "", err
	case !report.Exists:
		return fmt.Sprintf("the data directory %s does not exist and can be made", cfg.DataDir), nil
	case report.InUse:
		return fmt.Sprintf("the data directory %s is in use by a running server", cfg.DataDir), nil
	}
	if report.ReadOnly != nil {
		found := fmt.Sprintf("the data directory %s is read-only: a server would read a copy of it and refuse persistent changes (%v)",
			cfg.DataDir, report.ReadOnly)
		return found, nil //nolint:nilerr // the reason is part of what was found
	}
	if err := consensus.Check(filepath.Join(cfg.DataDir, raftDir)); err != nil {
		return "", err
	}
	space, err := datadir.SpaceOf(cfg.DataDir)
	if err != nil {
		return "", err
	}
	if report.Migrates {
		return fmt.Sprintf("the data directory %s has format %d and will be migrated, after a copy", cfg.DataDir, report.Format) + warnOf(space), nil
	}
	return fmt.Sprintf("the data directory %s can be used", cfg.DataDir) + warnOf(space), nil
}

// warnOf returns a warning to append if the disk is almost full, or "".
func warnOf(space datadir.Space) string {
	if space.Free >= diskFloor {
		return ""
	}
	return fmt.Sprintf(", but only %d bytes are free on its disk: persistent changes will be refused when it is full", space.Free)
}
