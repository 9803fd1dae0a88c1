package config

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/folder"
)

func applyCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "apply DIR",
		Short: "Publish the files of a folder, in one atomic change",
		Long: `Publish all files DIR/GROUP/DATAID in one atomic change. "config export" writes a folder in this
layout. With --group, the files may also be directly in DIR, as in a mounted ConfigMap. Unchanged
files create no version. Dubbo's run-time metadata is overwritten only with --framework-data.

The apply is refused if it would undo a hotfix: a key that has changed since that file was last
applied or exported, and whose new value the file lacks. Copy the hotfix into the file. After a
rollback, a file that corrects one of the undone keys passes.

Hidden files, files outside a group's folder and editor backups (~, #...#, .bak, .orig, .rej, .swp,
.swo, .tmp) are skipped. They are listed, except for git's own files and documentation. Relative
symbolic links within the folder are followed. Other links, subfolders of a group, and names that
differ only in case are refused.

The server records which folder owns each configuration. If you remove a file, --prune deletes its
configuration only if the folder owns it. Applying a file makes the folder the owner if the
configuration is new, or came from another folder, "rollcall import" or a mirror. To also take over
configurations that were published by hand or by an SDK, add --adopt. A takeover creates a version,
but notifies no client, and the former owner no longer prunes the configuration.

Without --source, a folder is identified by the path of the git remote "origin" and its path in the
repository. Outside git, it is identified by the host name and its path.

With --steps, changed files are rolled out gradually, as with "config rollout", each to its own
listeners. If the clients of any configuration fail, all changes are rolled back. New and deleted
files take effect after the last step, in one atomic change.

--dry-run needs only read permission.`,
		Example: `  rollcall config apply -n prod --adopt ./prod               # once, after an export
  rollcall config apply -n prod --dry-run --prune ./prod
  rollcall config apply -n prod --prune --wait -m "$(git log -1 --format='%h %s')" ./prod
  rollcall config apply -n prod --prune --steps 10%,50% --check-url 'http://{ip}:{port}/actuator/health' ./prod`,
		Args:              program.Args(1, 1),
		ValidArgsFunction: completeFolder,
	}
	f := addChangeFlags(cmd)
	options := addFolderFlags(cmd)
	cmd.Flags().BoolVar(&options.prune, "prune", false, "Delete configurations whose files were removed. Applies only to configurations that the folder owns.")
	steps := addStepFlags(cmd, "")
	return command(p, cmd, func(ctx context.Context, s *session, args []string) (err error) {
		if options.stepper, err = s.optionalStepper(cmd, f, steps); err != nil {
			return err
		}
		return s.applyFolder(ctx, args[0], options, f)
	})
}

// folderFlags are the flags that say how a folder is applied.
type folderFlags struct {
	source                      string
	prune, adopt, frameworkData bool
	stepper                     *stepper // nil without steps
}

// addFolderFlags adds the flags that apply and diff share.
func addFolderFlags(cmd *cobra.Command) *folderFlags {
	f := new(folderFlags)
	cmd.Flags().StringVar(&f.source, "source", "", "The `label` that identifies the folder for --prune (default: the git repository and the folder's path in it).")
	argcheck.Target(cmd.Flags(), "source")
	cmd.Flags().BoolVar(&f.adopt, "adopt", false, "Make the folder the owner of all configurations that it contains, so that --prune can delete them later.")
	cmd.Flags().BoolVar(&f.frameworkData, "framework-data", false, "Also overwrite the data that Dubbo writes at run time.")
	return f
}

// applyFolder publishes the files of dir, or with f.dryRun shows what that would change.
func (s *session) applyFolder(ctx context.Context, dir string, options *folderFlags, f *changeFlags) error {
	b, err := s.readFolder(ctx, dir)
	if err != nil {
		return err
	}
	r, err := s.folderRequest(dir, options, f)
	if err != nil {
		return err
	}
	current, err := s.currentByKey(ctx, false)
	if err != nil {
		return err
	}
	if s.nacos && !f.dryRun {
		return fmt.Errorf("%s is Nacos, which does not support atomic changes; to publish the files one by one, run `%s`", s.Server(), s.Hint("config import", []string{"--overwrite"}, dir))
	}
	if len(current) == 0 {
		if err := s.checkNamespace(ctx, s.Namespace); err != nil {
			return err
		}
	}
	s.protectFrameworkData(b, current, options.frameworkData)
	r.Adopt = options.adopt
	if err := b.check(current); err != nil {
		return err
	}
	if f.dryRun {
		s.noteOwnership(b, current, r)
		return s.review(ctx, r, b, current)
	}
	var done opsv1.ConfigOutcomes
	if options.stepper != nil {
		done, err = options.stepper.applyInSteps(ctx, r, b, current)
	} else {
		done, err = s.write(ctx, r, b.drafts...)
	}
	if err != nil {
		return err
	}
	s.noteOwnership(b, current, r)
	for i := range done.Outcomes {
		if o := &done.Outcomes[i]; o.Change == opsv1.ConfigUpdated {
			s.noteReleases(current.of(o.ConfigKey))
		}
	}
	return s.finishAll(ctx, f, b.withoutProtected(done.Outcomes), b.leftOut)
}

// folderRequest returns the options of the apply of dir.
func (s *session) folderRequest(dir string, options *folderFlags, f *changeFlags) (r *opsv1.ConfigApply, err error) {
	r = f.request()
	r.Prune = options.prune
	if r.Prune {
		r.PruneGroup = s.group
	}
	r.Source = options.source
	if r.Source == "" {
		r.Source, err = folder.Source(dir)
	}
	return r, err
}

// protectFrameworkData keeps the drafts from replacing what frameworks have written, and says so.
// With overwrite, it gives them the condition that the server requires for that instead.
func (s *session) protectFrameworkData(b *batch, current snapshot, overwrite bool) {
	var kept []*opsv1.Config
	b.protected = map[opsv1.ConfigKey]bool{}
	for _, d := range b.drafts {
		c := current.of(d.ConfigKey)
		switch {
		case !isFrameworkData(c) || c.MD5 == "":
		case overwrite:
			d.IfVersion = &c.Version
		default:
			d.KeepExisting = true
			b.protected[d.ConfigKey] = true
			kept = append(kept, c)
		}
	}
	if len(kept) > 0 {
		s.note("note: left out %s that Dubbo writes at run time: %s. Remove the files, or add --framework-data", count(len(kept), "configuration"), s.names(kept))
	}
}

func isFrameworkData(c *opsv1.Config) bool { return catalog.Key(c.ConfigKey).WrittenByFramework() }

// withoutProtected removes the outcomes of the drafts that were left out.
func (b *batch) withoutProtected(outcomes []opsv1.ConfigOutcome) []opsv1.ConfigOutcome {
	return slices.DeleteFunc(outcomes, func(o opsv1.ConfigOutcome) bool { return b.protected[o.ConfigKey] })
}

// ownerless returns the existing configurations of b that an adoption would take.
func (b *batch) ownerless(current snapshot) (found []*opsv1.Config) {
	for _, d := range b.drafts {
		if c := current.of(d.ConfigKey); c.MD5 != "" && c.Source == "" && !isFrameworkData(c) {
			found = append(found, c)
		}
	}
	return found
}

// noteOwnership says where the namespace differs from the folder after the request r, or will once
// a file is removed.
func (s *session) noteOwnership(b *batch, current snapshot, r *opsv1.ConfigApply) {
	own, others := b.missing(current, r.Source)
	if len(own) > 0 && !r.Prune {
		s.note("note: --prune would delete %s that the folder no longer contains: %s", count(len(own), "configuration"), s.names(own))
	}
	if len(others) > 0 {
		s.note("note: the server also has %s that the folder does not own: %s. --prune does not delete them", count(len(others), "configuration"), s.names(others))
	}
	if ownerless := b.ownerless(current); len(ownerless) > 0 && !r.Adopt && !s.nacos {
		s.note("note: the folder has files for %s that it does not own: %s. If you remove these files, --prune will not delete the configurations. To take ownership, apply once with --adopt",
			count(len(ownerless), "configuration"), s.names(ownerless))
	}
}
