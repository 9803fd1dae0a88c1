package server

import (
	"context"
	"path/filepath"

	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// requiredCommand is the newest command of the log that [consensus.PreviousRelease] knows. The record of a stopped member
// has no protocol version, so its commands tell whether the member is too old. v1.1 knows the same commands as v1.2, so only
// its protocol version shows that it is too old, while it runs.
const requiredCommand = "mark-network"

// checkSkippedRelease returns an error if this member skips a release while others still run the old one. It
// runs before the data directory is migrated, so that the old release can start again.
func (s *Server) checkSkippedRelease(ctx context.Context) error {
	if !s.cfg.Cluster.Enabled() || !state.MaySkipRelease(s.cfg.DataDir, raftDir) {
		return nil
	}
	cluster, err := s.clusterConfig()
	if err != nil {
		return err
	}
	return consensus.CheckReleases(ctx, filepath.Join(s.cfg.DataDir, raftDir), cluster)
}
