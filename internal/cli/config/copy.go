package config

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

func copyCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "copy NAME [NEWNAME]",
		Aliases: []string{"clone", "cp"},
		Short:   "Copy a configuration to another name, group or namespace",
		Long: `Copy the content and all attributes of a configuration. Gray releases and old versions are not
copied. NEWNAME is DATAID, GROUP/DATAID or NAMESPACE/GROUP/DATAID. Omitted parts default to those of
the original. If the new name exists, the command fails unless you add --overwrite.`,
		Example: `  rollcall config copy orders.yaml refunds.yaml
  rollcall config copy orders.yaml --to-group SHOP
  rollcall config copy -n test orders.yaml --to-namespace prod --overwrite --dry-run`,
		Args: program.Args(1, 2),
	}
	f := addChangeFlags(cmd).addForce(cmd)
	var to opsv1.ConfigKey
	cmd.Flags().StringVar(&to.Namespace, "to-namespace", "", "The `ID` or display name of the target namespace.")
	cmd.Flags().StringVar(&to.Group, "to-group", "", "The `group` of the copy.")
	argcheck.Target(cmd.Flags(), "to-namespace", "to-group")
	overwrite := cmd.Flags().Bool("overwrite", false, "Overwrite the target configuration if it exists.")
	return keyCommand(p, cmd, func(ctx context.Context, s *session, from opsv1.ConfigKey, rest []string) error {
		target, err := s.copyTarget(ctx, from, to, rest)
		if err != nil {
			return err
		}
		return s.copyConfig(ctx, f, from, target, *overwrite)
	})
}

// copyTarget returns the key of a copy. flags has the values of --to-namespace and --to-group, and
// operands has NEWNAME if it was given.
func (s *session) copyTarget(ctx context.Context, from, flags opsv1.ConfigKey, operands []string) (target opsv1.ConfigKey, err error) {
	if flags.Namespace, err = s.ResolveNamespace(ctx, flags.Namespace); err != nil {
		return target, err
	}
	target = opsv1.ConfigKey{Namespace: cmp.Or(flags.Namespace, from.Namespace), Group: cmp.Or(flags.Group, from.Group), DataID: from.DataID}
	if len(operands) > 0 {
		name := operands[0]
		parts := strings.Split(strings.Replace(name, "@@", "/", 1), "/")
		fields := []*string{&target.Namespace, &target.Group, &target.DataID}
		if len(parts) > len(fields) || parts[0] == "" || parts[0] == "." || parts[0] == ".." {
			return target, program.Usagef("%q is not a valid name; use DATAID, GROUP/DATAID or NAMESPACE/GROUP/DATAID", name)
		}
		for i, field := range fields[len(fields)-len(parts):] {
			*field = parts[i]
		}
		if len(parts) == len(fields) {
			if target.Namespace, err = s.ResolveNamespace(ctx, target.Namespace); err != nil {
				return target, err
			}
		}
		if flags.Namespace != "" && flags.Namespace != target.Namespace || flags.Group != "" && flags.Group != target.Group {
			return target, program.Usagef("%q conflicts with --to-namespace or --to-group; specify the target namespace and group only once", name)
		}
	}
	if target == from {
		return target, program.Usagef("the copy would have the same name as the original; give NEWNAME, --to-group or --to-namespace")
	}
	if err := configs.CheckKey(catalog.Key(target)); err != nil {
		return target, &program.UsageError{Err: err}
	}
	return target, nil
}

// copyConfig publishes the normal version of from as target.
func (s *session) copyConfig(ctx context.Context, f *changeFlags, from, target opsv1.ConfigKey, overwrite bool) error {
	original, err := s.get(ctx, from)
	if err != nil {
		return s.withNamesakes(ctx, err)
	}
	if original.MD5 == "" {
		return fmt.Errorf("%s was deleted; to restore it, run `%s`", s.name(from), s.hint("rollback", from, nil))
	}
	if original.DataKey != "" && !isEncrypted(target.DataID, "") {
		return fmt.Errorf("%s is encrypted, and clients decrypt only data IDs that begin with cipher-; keep that prefix in the new name", s.name(from))
	}
	current, err := s.lookUp(ctx, target)
	if err != nil {
		return err
	}
	exists := current.MD5 != ""
	if exists && !overwrite {
		return fmt.Errorf("%s already exists; add --overwrite to replace it, or --overwrite --dry-run to see the difference", s.name(target))
	}
	if !exists {
		if err := s.checkNamespace(ctx, target.Namespace); err != nil {
			return err
		}
	}
	d := draftOfCopy(original, target)
	d.file = s.name(from)
	d.ifUnchanged = true
	if !s.nacos {
		d.IfVersion = new(int64(0))
		if exists {
			d.IfVersion = &current.Version
		}
	}
	f.message = cmp.Or(f.message, s.copyMessage(from))
	namespace := s.Namespace
	s.Namespace = target.Namespace // the server checks the permission for the namespace of the request
	done, err := s.publish(ctx, f, d, current)
	s.Namespace = namespace
	if err != nil {
		return err
	}
	for i := range original.Releases {
		s.note("note: the gray release %s of %s is not copied", table.Printable(original.Releases[i].Gray.Name), s.name(from))
	}
	s.noteReleases(current)
	return s.finish(ctx, f, done)
}

// copyMessage returns the default message of a copy. Nacos stores no messages.
func (s *session) copyMessage(from opsv1.ConfigKey) string {
	if s.nacos {
		return ""
	}
	return "copied from " + from.String()
}

// draftOfCopy returns a change that gives target the content and all attributes of original.
func draftOfCopy(original *opsv1.Config, target opsv1.ConfigKey) *draft {
	d := &draft{ConfigChange: opsv1.ConfigChange{
		ConfigKey: target, Content: original.Content, DataKey: original.DataKey,
		App: &original.App, Description: &original.Description, Tags: &original.Tags,
		Use: &original.Use, Effect: &original.Effect, Schema: &original.Schema,
	}}
	if original.Type != "" {
		d.Type = &original.Type
	}
	return d
}
