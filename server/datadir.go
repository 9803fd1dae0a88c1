package server

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/rollcall-registry/rollcall/internal/storage/audit"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// openDataDir opens the data directory. If it cannot be written, a standalone server gets a temporary copy.
func (s *Server) openDataDir() (*datadir.Dir, error) {
	dir, err := datadir.Open(s.cfg.DataDir, s.logger)
	if s.cfg.isForMember() {
		return dir, adviseMember(err)
	}
	if readOnly, ok := errors.AsType[*datadir.ReadOnlyError](err); ok {
		return s.openCopy(readOnly.Err)
	}
	return dir, err
}

func (s *Server) openCopy(cause error) (*datadir.Dir, error) {
	return datadir.OpenCopy(s.cfg.DataDir, cause, s.logger, append(audit.Dirs(auditDir), historyDir, pushesDir)...)
}

// isForMember reports whether the settings or the data directory are those of a member of a cluster.
func (c Config) isForMember() bool {
	isMember, _ := consensus.IsMember(filepath.Join(c.DataDir, raftDir)) // opening the log reports an error
	return isMember || c.Cluster.Enabled()
}

// adviseMember adds to a [*datadir.ReadOnlyError] why a member cannot go on. It returns other errors unchanged.
func adviseMember(err error) error {
	if _, ok := errors.AsType[*datadir.ReadOnlyError](err); !ok {
		return err
	}
	return fmt.Errorf("a member of a cluster needs a writable data directory, because the other members rely on what it stores. Nothing was changed: %w", err)
}

// checkMemberDir returns the error with which a member would refuse a read-only data directory.
func (c Config) checkMemberDir() error {
	report, _ := datadir.Check(c.DataDir) // [Check] reports an error
	if report.ReadOnly == nil || report.InUse || !c.isForMember() {
		return nil
	}
	return adviseMember(&datadir.ReadOnlyError{Err: report.ReadOnly})
}

// warnIfTemporary warns if a change of the start is only in a temporary copy. The server starts anyway, because
// containers often keep the settings that cause such a change.
func (s *Server) warnIfTemporary(dir *datadir.Dir, change string) {
	if dir.ReadOnly() == nil {
		return
	}
	s.logger.Warn("a change is only in the temporary copy of the data directory, and is lost when the server stops. "+
		"To keep it, restart with the same settings once the directory can be written", "change", change)
}
