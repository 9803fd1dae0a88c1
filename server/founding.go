package server

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// foundsWithData reports whether a start would turn the directory of a standalone server into a new cluster.
func (c Config) foundsWithData() (bool, error) {
	if !c.Cluster.Enabled() {
		return false, nil
	}
	return consensus.IsStandalone(filepath.Join(c.DataDir, raftDir))
}

// describeFounding says what such a start does.
func (c Config) describeFounding() string {
	text := "The data directory is that of a standalone server, so the server founds a new cluster with this data."
	if len(c.Cluster.Join) > 0 {
		text += " It exits instead if a server in --join already belongs to a cluster. Only a server with an empty data directory can join."
	}
	return text
}

// checkSecondCluster returns an error if the server would found a cluster beside the one in its join list. It runs before
// the data directory is opened, so that a refusal changes nothing.
func (s *Server) checkSecondCluster(ctx context.Context) error {
	founds, err := s.cfg.foundsWithData()
	if err != nil || !founds || len(s.cfg.Cluster.Join) == 0 {
		return err
	}
	if report, err := datadir.Check(s.cfg.DataDir); err != nil || report.InUse {
		return err // [datadir.Open] refuses a directory that is in use
	}
	cluster, err := s.clusterConfig()
	if err != nil {
		return err
	}
	address, err := consensus.FindCluster(ctx, cluster)
	const risk = "a standalone server has used %s, so this server would found a new cluster instead of joining one. "
	if err != nil {
		return fmt.Errorf(risk+"It cannot check whether the servers in --join already have a cluster: %w", s.cfg.DataDir, err)
	}
	if address != "" {
		return fmt.Errorf(risk+"But %s in --join already belongs to a cluster. Nothing was changed. %s", s.cfg.DataDir, address, s.adviseOnOwnData())
	}
	return nil
}

// adviseOnOwnData says what the directory of a standalone server holds, and what to do with it.
func (s *Server) adviseOnOwnData() string {
	const compare = "Start this server without the cluster settings, and compare both sides with `rollcall export` before you choose which data to keep"
	d := newDomains(s.cfg, health.NewClock(s.cfg.Health, s.logger), false)
	if err := consensus.ReadStandalone(filepath.Join(s.cfg.DataDir, raftDir), d.table); err != nil {
		return fmt.Sprintf("The data in the directory cannot be counted: %v. %s", err, compare)
	}
	configs := d.configState.Usage().Configs
	instances := d.store.Counts().Persistent
	accounts := countAddedAccounts(d.directory, s.cfg.Auth.AdminUser)
	if configs == 0 && instances == 0 && accounts == 0 {
		return "The directory has no configurations, persistent instances or added accounts. To join, move its contents away and start again"
	}
	return fmt.Sprintf("The directory holds data (configurations: %d, persistent instances: %d, added accounts: %d). %s", configs, instances, accounts, compare)
}

// countAddedAccounts counts the users and credentials that a first start does not create.
func countAddedAccounts(d *auth.Directory, admin string) int {
	users := slices.DeleteFunc(d.Users(), func(name string) bool { return name == admin })
	return len(users) + len(d.MachineTokens()) + len(d.AccessKeys()) + len(d.Certificates())
}
