package server

import (
	"github.com/rollcall-registry/rollcall/internal/activesettings"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/deleted"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/naming/replica"
	"github.com/rollcall-registry/rollcall/internal/notify"
	"github.com/rollcall-registry/rollcall/internal/problem/renders"
	"github.com/rollcall-registry/rollcall/internal/problem/triage"
	"github.com/rollcall-registry/rollcall/internal/sites"
	"github.com/rollcall-registry/rollcall/internal/storage/audit"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// domains holds the state of each domain, and the table that connects them to the log.
type domains struct {
	table state.Table
	// events gets the changes of the registry. audit gets the changes of the other domains. Both drop
	// changes until the log has been replayed.
	events       *naming.EventRelay
	audit        *audit.Recorder
	store        *registry.Store
	deleted      *deleted.State
	replicaState *replica.State // nil on a standalone server
	directory    *auth.Directory
	firstAdmin   *auth.FirstAdmin
	configState  *configs.State
	notifyState  *notify.State
	triageState  *triage.State
	mustRun      *triage.Marks
	renderState  *renders.State
	siteState    *sites.State
	inForce      *settingsInForce
}

// newDomains returns the empty state of a standalone server or a member of a cluster. A new domain
// needs one row in the table.
func newDomains(cfg Config, clock *health.Clock, clustered bool) domains {
	events := &naming.EventRelay{}
	d := domains{events: events, audit: audit.New(clock), store: registry.NewStore(cfg.Expiry, events), directory: auth.NewDirectory()}
	var services state.FSM = naming.NewStateMachine(d.store, clock)
	if clustered {
		d.replicaState = replica.NewState(d.store, clock)
		services = d.replicaState
	}
	d.deleted = deleted.NewState(services.Apply)
	d.configState = configs.NewState(cfg.Configs)
	d.configState.Subscribe(configs.Subscriber{Changed: d.audit.ConfigsChanged, Erased: d.audit.ConfigsChanged})
	d.inForce = newSettingsInForce(cfg, d.audit)
	copied := sites.Domains{Configs: d.configState, Accounts: d.directory, Registry: d.store, AccountsCopied: d.audit.AccountsCopied}
	if clustered {
		copied.ApplyInCluster = d.replicaState.ApplyPart
	}
	d.siteState = sites.NewState(cfg.Sites, d.inForce.ofSites, copied)
	d.inForce.Watch(d.siteState.SettingsChanged)
	d.firstAdmin = &auth.FirstAdmin{}
	site := func() auth.Site {
		return auth.Site{Name: d.inForce.siteName(), Primary: d.siteState.Primary(), IsUnnamed: cfg.Sites.Name == "" && d.inForce.namedSite() == ""}
	}
	accounts := auth.StateMachine{Directory: d.directory, Site: site, Changed: func(c auth.Change) {
		d.firstAdmin.Observe(c)
		d.audit.AccountChanged(c)
		d.siteState.DataChanged()
	}}
	d.notifyState = notify.NewState()
	d.triageState = triage.NewState(d.audit.ProblemDecided)
	d.mustRun = triage.NewMarks(d.audit.ProblemDecided)
	d.renderState = &renders.State{}
	d.table = state.Table{
		{Section: "sites", Prefix: sites.CommandPrefix, Commands: sites.CommandNames(), Secret: true, FSM: d.siteState},
		{Section: "accounts", Prefix: auth.CommandPrefix, Commands: auth.CommandNames(), Secret: true, FSM: accounts},
		{Section: "sealing-keys", Prefix: configs.KeyringPrefix, Commands: []string{configs.AddKeysCommand}, Secret: true, FSM: d.configState.Keyring()},
		{Section: "configs", Prefix: catalog.CommandPrefix, Commands: catalog.CommandNames(), EmptyBackup: catalog.EmptyBackup, FSM: d.configState},
		{Section: "notify", Prefix: notify.CommandPrefix, Commands: notify.CommandNames(), Bookkeeping: true, FSM: d.notifyState},
		{Section: "settings", Prefix: activesettings.CommandPrefix, Commands: activesettings.CommandNames(), Secret: true, Bookkeeping: true, FSM: d.inForce.State},
		{Section: "triage", Prefix: triage.CommandPrefix, Commands: triage.CommandNames(), Bookkeeping: true, FSM: d.triageState},
		{Section: "must-run", Prefix: triage.MarkPrefix, Commands: triage.MarkCommandNames(), FSM: d.mustRun},
		{Section: "deleted", Prefix: deleted.CommandPrefix, Commands: deleted.CommandNames(), Secret: true, Bookkeeping: true, FSM: d.deleted},
		{Section: "renders", Prefix: renders.CommandPrefix, Commands: renders.CommandNames(), Bookkeeping: true, FSM: d.renderState},
		{Commands: registry.CommandNames(), NameOf: registry.CommandName, FSM: services},
	}
	return d
}

// A restore stores the revocations together with the accounts.
var (
	_ state.AdaptingFSM   = auth.StateMachine{}
	_ state.PausingFSM    = auth.StateMachine{}
	_ state.ComparableFSM = auth.StateMachine{}
)

// A restore repeats the erasures.
var (
	_ state.AdaptingFSM = (*configs.State)(nil)
	_ state.PausingFSM  = (*configs.State)(nil)
)

// A restore keeps the later deletions.
var _ state.AdaptingFSM = (*deleted.State)(nil)

// A restore only adds sealing keys.
var (
	_ state.AdaptingFSM = (*configs.Keyring)(nil)
	_ state.PausingFSM  = (*configs.Keyring)(nil)
)

// Members compare the registry without revisions and health.
var _ state.ComparableFSM = (*replica.State)(nil)
