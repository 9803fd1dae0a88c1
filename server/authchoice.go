package server

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// ErrAuthNotChosen is the refusal of data that has no users, while [AuthConfig] has its default. The clients of
// such data have needed no login so far, so the default would lock them out.
var ErrAuthNotChosen = errors.New("the data directory has data but no users, so the setting auth is required. " +
	"Set it to off if nobody should log in, to anonymous if only people should, or to on if applications should too")

// needsChoice reports whether the data directory must have users for a start with c. A first start creates
// them, also after an interruption or in a joining member, unless it has restored a backup.
func (c Config) needsChoice(dataDir string) bool {
	isDefault := c.Auth.Enabled && !c.Auth.Chosen && !c.Auth.Guard.Anonymous
	return isDefault && (!isFirstStart(dataDir) || !state.ReadFirstRestore(dataDir).Time.IsZero())
}

func requireUsers(accounts *auth.Directory) error {
	if len(accounts.Users()) > 0 {
		return nil
	}
	return fmt.Errorf("%w. In a Go program, set Auth.Chosen to true or Auth.Enabled to false", ErrAuthNotChosen)
}

// checkAuthChoice returns [ErrAuthNotChosen] if the loaded state calls for it.
func (s *Server) checkAuthChoice(c *components) error {
	if !s.cfg.needsChoice(c.dir.Path(".")) {
		return nil
	}
	return requireUsers(c.directory)
}

// peekAttempts is how often a check reads the files of a running server, which may change them meanwhile.
const peekAttempts = 5

// checkStoredAuthChoice is [Server.checkAuthChoice] for the files of a data directory. A server may be running,
// as during the upgrade of a package.
func (c Config) checkStoredAuthChoice() error {
	logDir := filepath.Join(c.DataDir, raftDir)
	isNew, err := consensus.IsNew(logDir)
	if err != nil || isNew || !c.needsChoice(c.DataDir) {
		return err
	}
	isMember, err := consensus.IsMember(logDir)
	if err != nil {
		return err
	}
	for range peekAttempts {
		d := newDomains(c, health.NewClock(c.Health, slog.New(slog.DiscardHandler)), isMember)
		// A follower gets users from its primary site. The other domains could double the memory that the server needs.
		err = consensus.Peek(logDir, d.table.Only("accounts", "sites", "settings"))
		if err == nil || len(d.directory.Users()) > 0 {
			return requireUsers(d.directory)
		}
	}
	return fmt.Errorf("cannot tell whether %s has users; if it has none, a start needs the setting auth. Set it to on, anonymous or off: %w", c.DataDir, err)
}
