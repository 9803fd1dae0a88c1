package confirm

// Kind is a class of objections. Scripts name it in their acceptances, so a released kind keeps its name and its meaning.
type Kind string

// Objections to changes of configurations. Subjects name a configuration in full: NAME is NAMESPACE/GROUP/DATAID.
const (
	// Hotfix: the change would undo what somebody else has changed since its base.
	Hotfix Kind = "hotfix"
	// Syntax: a content does not parse as its type.
	Syntax Kind = "syntax"
	// Existing: an import would replace another content.
	Existing Kind = "existing"
	// Overtaken: a promotion would undo a version that was published during the gray release.
	Overtaken Kind = "overtaken"
	// EmptyValue: a command would set a key to the empty text, as it does if a variable is not set. The subject is NAME:KEY.
	EmptyValue Kind = "empty-value"
	// BelowList: a new property lies below a list, where Spring does not read it. The subject is NAME:KEY.
	BelowList Kind = "below-list"
	// TruncatedDump: a dump has broken off. The subject is FILE@N, where N counts its configurations.
	TruncatedDump Kind = "truncated-dump"
	// DumpInFolder: a dump or an archive would be imported as one configuration.
	DumpInFolder Kind = "dump-in-folder"
	// EmptiedNamespace: a rollback to a time would delete all configurations of a namespace. The subject is NAMESPACE@ID,
	// with the ID of their newest version.
	EmptiedNamespace Kind = "emptied-namespace"
	// ListenedConfig: a rollback to a time would delete a configuration that clients listen to.
	ListenedConfig Kind = "listened-config"
	// UnknownListeners: a rollback to a time would delete configurations, and not all listeners are known, as when a member
	// does not answer. The subject is like that of EmptiedNamespace.
	UnknownListeners Kind = "unknown-listeners"
)

// Objections to changes of accounts and namespaces.
const (
	// CreatedCredential: a token or an access key stays valid, although the administrator who has seen its secret leaves.
	// The subject is token:NAME, or the ID of the key.
	CreatedCredential Kind = "created-credential"
	// CredentialInUse: running clients use a token or an access key that would be deleted. Only previews have this
	// objection. It stops no script, because after a leak the thief is such a client. The subject is as above.
	CredentialInUse Kind = "credential-in-use"
	// AnonymousClients: running clients without a login would lose a permission. The subject is NAMESPACE/APPLICATION.
	AnonymousClients Kind = "anonymous-clients"
	// UnknownClients: a member or a site may have clients that would lose their access, and cannot name them. The subject
	// is member:ADDRESS, site:NAME, recent-start or uncounted.
	UnknownClients Kind = "unknown-clients"
	// LeftOverPermission: a permission for a deleted namespace, or of a role's former users, would apply again. The subject
	// is ROLE ACTION RESOURCE, with token:NAME in place of a role.
	LeftOverPermission Kind = "left-over-permission"
	// OldContents: the readers of a new namespace would find the contents of deleted configurations in its history. The
	// subject is NAMESPACE@ID, with the ID of the last deletion.
	OldContents Kind = "old-contents"
)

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
	// MCPDeletion: a version of an MCP server would be deleted. The subject is NAMESPACE/SERVER@VERSION.
	MCPDeletion Kind = "mcp-deletion"
)

// Objections about rollouts.
const (
	// UnwatchedMember: a member does not answer, or cannot tell whether its clients fail. The subject is its HOST:PORT.
	UnwatchedMember Kind = "unwatched-member"
	// UnwatchedSite: a follower site does not report on its clients. The subject is its name.
	UnwatchedSite Kind = "unwatched-site"
)

// Objections about sealed values.
const (
	// CannotOpen: clients that use a configuration lack the permission for a sealed value that it would get. The subject is
	// "NAME USER", or "member ADDRESS" for a member that does not answer.
	CannotOpen Kind = "cannot-open"
	// Unseals: a value that was sealed would be stored in clear text. The subject is NAME@VERSION:KEY, or NAME@VERSION in a format without keys.
	Unseals Kind = "unseals"
	// Seals: `config seal --all` would seal what the masks have found, in all versions. The subject is NAME@VERSION.
	Seals Kind = "seals"
	// Erases: `config erase` would remove a content for good. The subject is NAME@VERSION.
	Erases Kind = "erases"
)

// Kinds returns all kinds, in the order of their constants.
func Kinds() []Kind {
	return []Kind{
		// configurations
		Hotfix, Syntax, Existing, Overtaken, EmptyValue, BelowList, TruncatedDump, DumpInFolder, EmptiedNamespace, ListenedConfig, UnknownListeners,

		// accounts and namespaces
		CreatedCredential, CredentialInUse, AnonymousClients, UnknownClients, LeftOverPermission, OldContents,

		// instances, sites, settings and whole servers
		LastInstance, StaleProxy, VacantAddress, StoppingProcess, MissingChanges, SiteData, Setting, BackupConflict, ReplacedData, MCPDeletion,

		// rollouts
		UnwatchedMember, UnwatchedSite,

		// sealed values
		CannotOpen, Unseals, Seals, Erases,
	}
}
