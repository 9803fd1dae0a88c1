package remote

import "github.com/rollcall-registry/rollcall/internal/confirm"

// shorthand is a flag that accepts all objections of some kinds, on one command.
type shorthand struct {
	command, flag string
	kinds         []confirm.Kind
}

// shorthands returns the table from which [NewConsent] makes these flags and their help. Scripts use them, so they stay,
// but no message advises them, because they also accept what no refusal has named.
func shorthands() []shorthand {
	row := func(command, flag string, kinds ...confirm.Kind) shorthand { return shorthand{command, flag, kinds} }
	return []shorthand{
		// configurations
		row("config apply", "overwrite", confirm.Hotfix),
		row("config apply", "force", confirm.Syntax),
		row("config copy", "overwrite-newer", confirm.Hotfix),
		row("config copy", "force", confirm.Syntax, confirm.BelowList),
		row("config edit", "force", confirm.Syntax),
		row("config import", "overwrite-newer", confirm.Hotfix),
		row("config import", "force", confirm.Syntax, confirm.TruncatedDump, confirm.DumpInFolder),
		row("config promote", "force", confirm.Overtaken),
		row("config publish", "force", confirm.Syntax),
		row("config rollback", "yes", confirm.EmptiedNamespace, confirm.ListenedConfig, confirm.UnknownListeners),
		row("config rollout", "force", confirm.Syntax),
		row("config set-key", "force", confirm.EmptyValue, confirm.BelowList),

		// accounts and namespaces
		row("anonymous close", "force", confirm.AnonymousClients, confirm.UnknownClients),
		row("keys delete", "yes", confirm.CredentialInUse, confirm.UnknownClients),
		row("namespaces add", "keep-permissions", confirm.LeftOverPermission),
		row("permissions delete", "force", confirm.AnonymousClients, confirm.UnknownClients),
		row("roles add", "keep-permissions", confirm.LeftOverPermission),

		// instances, sites, settings and whole servers
		row("drain", "yes", confirm.LastInstance, confirm.StaleProxy, confirm.VacantAddress, confirm.StoppingProcess),
		row("disable", "yes", confirm.LastInstance),
		row("sites promote", "force", confirm.MissingChanges),
		row("sites follow", "yes", confirm.SiteData),
		row("settings apply", "yes", confirm.Setting, confirm.BackupConflict),
		row("restore", "yes", confirm.ReplacedData),
		row("mcp delete", "yes", confirm.MCPDeletion),

		// sealed values
		row("config erase", "yes", confirm.Erases),

		// rollouts
	}
}
