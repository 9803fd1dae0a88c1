package confirm

// Kind is a class of objections. Scripts name it in their acceptances, so a released kind keeps its name and its meaning.
type Kind string

// Objections to changes of configurations.
const (
	// Hotfix: the change would undo what somebody else has changed since its base.
	Hotfix Kind = "hotfix"
)

// Objections to changes of accounts and namespaces.
const ()

// Objections to changes of instances, sites, settings and whole servers.
const (
	// LastInstance: a service would lose its last available instance. The subject is NAMESPACE/GROUP/SERVICE.
	LastInstance Kind = "last-instance"
	// StaleProxy: the program behind a `rollcall render` still calls a drained instance. The subject is IP:FILE.
	StaleProxy Kind = "stale-proxy"
	// VacantAddress: nothing is registered at the address of a restart, which may be mistyped.
	VacantAddress Kind = "vacant-address"
	// StoppingProcess: the process at the address of a restart has stopped during the wait, and so has lost its drain.
	StoppingProcess Kind = "stopping-process"
	// MissingChanges: a follower that is promoted may lack changes of its primary. The subject is PRIMARY/REASON.
	MissingChanges Kind = "missing-changes"
	// SiteData: a site that begins to follow would lose something of its own. The subject is WHAT/NAME.
	SiteData Kind = "site-data"
	// Setting: a setting would change in a way that a forgotten flag could cause. The subject is NAME=VALUE.
	Setting Kind = "setting"
	// BackupConflict: a server would keep its data although its backups contradict it. The subject is ID@NUMBER of a backup, or a lost folder.
	BackupConflict Kind = "backup-conflict"
	// ReplacedData: a restore would replace what a server has. The subject is the kind of data, such as configurations.
	ReplacedData Kind = "replaced-data"
	// MCPDeletion: a version of an MCP server would be deleted. The subject is NAME@VERSION.
	MCPDeletion Kind = "mcp-deletion"
)

// Objections about rollouts.
const ()

// Objections about sealed values.
const ()

// Kinds returns all kinds, in the order of their constants.
func Kinds() []Kind {
	return []Kind{
		// configurations
		Hotfix,

		// accounts and namespaces

		// instances, sites, settings and whole servers
		LastInstance, StaleProxy, VacantAddress, StoppingProcess, MissingChanges, SiteData, Setting, BackupConflict, ReplacedData, MCPDeletion,

		// rollouts

		// sealed values
	}
}
