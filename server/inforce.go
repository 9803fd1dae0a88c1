package server

import (
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/activesettings"
	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/sites"
	"github.com/rollcall-registry/rollcall/internal/storage/audit"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// settingsInForce gives the components the settings of the log's record, in their own types.
type settingsInForce struct {
	*activesettings.State
	current atomic.Pointer[leaderSettings]
}

// leaderSettings are the settings of one revision of the record.
type leaderSettings struct {
	sites   sites.Settings
	backups backups.Settings
}

// A restore keeps the record.
var _ state.AdaptingFSM = (*activesettings.State)(nil)

func newSettingsInForce(own Config, notes *audit.Recorder) *settingsInForce {
	s := &settingsInForce{State: activesettings.NewState(activesettings.Local{
		Own: own.leaderValues(), Defaults: DefaultConfig().leaderValues(), Show: showSetting, Noted: notes.SettingChanged,
	})}
	convert := func() {
		cfg := own.withLeaderValues(s.Values())
		line := backups.DecodeLine(s.Line())
		s.current.Store(&leaderSettings{
			sites:   cfg.Sites.Settings(cfg.Auth.AdminUser),
			backups: backups.Settings{Config: cfg.Backups, Site: cfg.Sites.Name, AllowPlain: s.AllowsPlain(), Line: line},
		})
	}
	convert()
	s.Watch(convert)
	return s
}

func (s *settingsInForce) ofSites() sites.Settings     { return s.current.Load().sites }
func (s *settingsInForce) ofBackups() backups.Settings { return s.current.Load().backups }
func (s *settingsInForce) targetNames() []string       { return s.Values()[activesettings.Targets] }
func (s *settingsInForce) siteName() string            { return s.ofSites().Name }

// namedSite returns the name of the site, or "" if it has the default one.
func (s *settingsInForce) namedSite() string {
	name := s.siteName()
	if name == sites.DefaultConfig().SiteName() {
		return ""
	}
	return name
}

// newKeeper returns the keeper of the settings in force.
func (s *Server) newKeeper(c *cores) *activesettings.Keeper {
	return activesettings.NewKeeper(activesettings.Deps{
		State: c.inForce.State, Log: c.log, Leadership: c.log, ID: c.dir.ID(), Others: c.others(), Expected: s.cfg.Cluster.Expect,
		Generation: s.generationSetting(c), Now: func() int64 { return c.clock.Now().Wall }, Logger: s.logger,
	})
}

// taskLog is the log for the tasks of the leader, which act on the settings in force.
type taskLog struct {
	*state.Log
	keeper *activesettings.Keeper
}

// IsLeader is [activesettings.Keeper.MayLead].
func (l taskLog) IsLeader() bool { return l.keeper.MayLead() }

func (c *cores) taskLog() taskLog { return taskLog{c.log, c.keeper} }

// settingsOfMember returns a function that describes the settings of this member for the others.
func (s *Server) settingsOfMember(c *cores) func() cluster.Settings {
	shared := s.cfg.sharedSettings()
	return func() cluster.Settings {
		differences, lasted := c.keeper.Differences()
		return cluster.Settings{Compared: shared, NotInForce: differences, Lasted: lasted}
	}
}
