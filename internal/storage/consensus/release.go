package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// A member of a release before [peer.PreviousRelease] never shares a cluster with this server. No connection to it
// succeeds, so it neither votes for this member nor receives entries from it. Whichever of the two arrives second
// stops:
//
//   - This server stops if it finds such a member during its start, or if such a member is the leader.
//   - As the leader, this server refuses the report of such a member, which then stops.

// PreviousRelease is [peer.PreviousRelease].
const PreviousRelease = peer.PreviousRelease

// ErrTooOld is [peer.ErrTooOld].
var ErrTooOld = peer.ErrTooOld

// isTooOld reports whether m runs a release before [peer.PreviousRelease], judging by the commands that it has
// reported.
func (c *ClusterConfig) isTooOld(m Member) bool {
	return c != nil && c.RequiredCommand != "" && !slices.Contains(m.Commands, c.RequiredCommand)
}

// errReleaseTooOld is the error with which the leader refuses a member that is too old.
var errReleaseTooOld = errors.New(tooOld + ", whose members need " + peer.PreviousRelease +
	" or later: start the version that the other members run, with the same data directory")

// besideTooOld adds advice to err, a [peer.ErrTooOld]. This server stops with the result.
func besideTooOld(err error) error {
	return fmt.Errorf("%w; see \"Skip a release\" in docs/upgrade.md", err)
}

// checkRelease returns an error only if the member with the given ID is running and too old.
func (c *cluster) checkRelease(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	conn, err := c.dial(ctx, id)
	if err == nil {
		_ = conn.Close()
	}
	if errors.Is(err, peer.ErrTooOld) {
		return err
	}
	return nil
}

// checkRecordedReleases returns an error if a member that is recorded as too old still runs that release.
func (c *cluster) checkRecordedReleases(ctx context.Context) error {
	for _, m := range c.fsm.members.list() {
		if m.Removed || !c.cfg.Cluster.isTooOld(m) {
			continue
		}
		if err := c.checkRelease(ctx, m.ID); err != nil {
			return besideTooOld(err)
		}
	}
	return nil
}

// CheckReleases returns an error if a member that is too old runs in the cluster of the log in dir. It takes a
// few seconds, and changes neither dir nor the cluster. So it can run before the directory is migrated.
func CheckReleases(ctx context.Context, dir string, cfg *ClusterConfig) error {
	self, _, err := readIdentity(dir)
	if err != nil {
		return err
	}
	// Use a placeholder ID. With this member's ID, the others would take the call for a new start.
	visitor := peer.Identity{Cluster: self.Cluster, ID: "release-check", Address: self.Address}
	err = peer.FindTooOld(ctx, cfg.Listen, cfg.Join, peer.Config{
		Network: cfg.network(), Security: cfg.Security, Self: func() peer.Identity { return visitor },
	})
	if errors.Is(err, peer.ErrTooOld) {
		return besideTooOld(fmt.Errorf("%w. The data directory is unchanged, so the earlier release can start again", err))
	}
	return err
}
