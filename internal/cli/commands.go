package cli

import (
	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/internal/cli/access"
	"github.com/rollcall-registry/rollcall/internal/cli/backup"
	"github.com/rollcall-registry/rollcall/internal/cli/bench"
	"github.com/rollcall-registry/rollcall/internal/cli/cluster"
	"github.com/rollcall-registry/rollcall/internal/cli/config"
	"github.com/rollcall-registry/rollcall/internal/cli/migrate"
	"github.com/rollcall-registry/rollcall/internal/cli/namespaces"
	"github.com/rollcall-registry/rollcall/internal/cli/serve"
	"github.com/rollcall-registry/rollcall/internal/cli/services"
	"github.com/rollcall-registry/rollcall/internal/cli/sites"
)

// commandGroup is a section of `rollcall --help`.
type commandGroup struct {
	title    string
	commands []*cobra.Command
}

// programGroup also has the commands help and completion.
const programGroup = "This program"

// commandGroups returns all commands. A server gets only its own, because it would keep the others in memory.
func commandGroups(p *Process) ([]commandGroup, error) {
	server, err := serve.Command(p)
	if err != nil {
		return nil, err
	}
	if len(p.Args) > 0 && p.Args[0] == server.Name() {
		return []commandGroup{{programGroup, []*cobra.Command{server}}}, nil
	}
	return []commandGroup{
		{"Run and check servers", []*cobra.Command{
			server,
			cluster.StatusCommand(p),
			cluster.ProblemsCommand(p),
			cluster.ReadyCommand(p),
			cluster.DoctorCommand(p),
			cluster.MembersCommand(p),
			cluster.SettingsCommand(p),
			sites.Command(p),
			cluster.SwitchesCommand(p),
			cluster.NotifyCommand(p),
			bench.Command(p, versionText()),
		}},
		{"Look at the registry", []*cobra.Command{
			services.ApplicationsCommand(p),
			services.ServicesCommand(p),
			services.ServiceCommand(p),
			services.ListCommand(p),
			services.InstancesCommand(p),
			services.WatchCommand(p),
			services.WhyCommand(p),
			services.HistoryCommand(p),
			services.PastCommand(p),
			services.ClientsCommand(p),
			services.CallsCommand(p),
			namespaces.Command(p),
		}},
		{"Change instances", []*cobra.Command{
			services.RegisterCommand(p),
			services.DeregisterCommand(p),
			services.DrainCommand(p),
			services.UndrainCommand(p),
			services.WeightCommand(p),
			services.EnableCommand(p),
			services.DisableCommand(p),
			services.LabelCommand(p),
			services.ResetCommand(p),
		}},
		{"Configurations", []*cobra.Command{config.Command(p)}},
		{"Access", []*cobra.Command{
			access.LoginCommand(p),
			access.LogoutCommand(p),
			access.UsersCommand(p),
			access.RolesCommand(p),
			access.PermissionsCommand(p),
			access.TokensCommand(p),
			access.KeysCommand(p),
			access.CertificatesCommand(p),
		}},
		{"Save and move data", []*cobra.Command{
			backup.BackupCommand(p),
			backup.ListCommand(p),
			backup.RestoreCommand(p),
			backup.ExportCommand(p),
			migrate.ImportCommand(p),
			migrate.MirrorCommand(p),
		}},
		{programGroup, []*cobra.Command{versionCommand()}},
	}, nil
}
