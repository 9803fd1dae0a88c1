package config

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/folder"
	"github.com/rollcall-registry/rollcall/internal/configs/sqldump"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

func exportCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export DIR|FILE.zip",
		Short: "Write the configurations of a namespace to a folder or a ZIP file",
		Long: `Export the current configurations of a namespace as files DIR/GROUP/DATAID, or as a ZIP file in the
format of Nacos. Attributes are written to .metadata.yml, and version numbers to .exported.json. The
files contain all passwords that are not sealed. Old versions, gray releases and the keys of sealed
values are not exported. To save everything, use "rollcall backup".

Dubbo's run-time metadata is skipped, because importing it later would overwrite newer metadata.`,
		Example: `  rollcall config export -n prod ./prod
  rollcall config export -s nacos.internal:8848 -g SHOP shop.zip`,
		Args: program.Args(1, 1),
	}
	overwrite := cmd.Flags().Bool("overwrite", false, "Replace existing files that differ.")
	open := cmd.Flags().Bool("open", false, "Write sealed values in clear text, for Nacos or another Rollcall. This needs the permission secret/.")
	frameworkData := cmd.Flags().Bool("framework-data", false, "Also export the data that Dubbo writes at run time.")
	return command(p, cmd, func(ctx context.Context, s *session, args []string) error {
		path := args[0]
		if path == "-" {
			return program.Usagef("config export: specify a folder or a ZIP file; `rollcall config get` prints one configuration")
		}
		current, err := s.currentByKey(ctx, true)
		if err != nil {
			return err
		}
		list := current.sorted()
		if written := selected(list, isFrameworkData); len(written) > 0 && !*frameworkData {
			s.note("note: left out %s that Dubbo writes at run time: %s. --framework-data exports them too", count(len(written), "configuration"), s.names(written))
			list = slices.DeleteFunc(list, isFrameworkData)
		}
		if len(list) == 0 {
			s.NoteNamespace(ctx)
			return s.errEmptyNamespace()
		}
		if gray := selected(list, func(c *opsv1.Config) bool { return len(c.Releases) > 0 }); len(gray) > 0 {
			s.note("note: the gray releases of %s are not exported", s.names(gray))
		}
		for i := 0; *open && i < len(list); i++ {
			if err := s.open(ctx, list[i]); err != nil {
				return err
			}
		}
		if strings.EqualFold(filepath.Ext(path), ".zip") {
			list = s.withoutDotNames(list)
			err = s.exportArchive(path, list, *overwrite)
		} else {
			err = s.exportFolder(ctx, path, list, *overwrite)
		}
		if err != nil {
			return err
		}
		return s.print(map[string]any{"namespace": s.NamespaceID(), "path": path, "configs": len(list)},
			fmt.Sprintf("exported %s of namespace %s to %s\n", count(len(list), "configuration"), s.NamespaceID(), table.Printable(path)))
	})
}

func (s *session) errEmptyNamespace() error {
	return fmt.Errorf("namespace %s has no configurations that match, or you may not read them", s.NamespaceID())
}

func selected(list []*opsv1.Config, keep func(*opsv1.Config) bool) []*opsv1.Config {
	return slices.DeleteFunc(slices.Clone(list), func(c *opsv1.Config) bool { return !keep(c) })
}

// given returns nil for the empty text.
func given(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

// exportedSchema returns the attribute schema of c for a file or a copy; see [catalog.Attributes.Exported].
func exportedSchema(c *opsv1.Config) string {
	return catalog.Attributes(c.ConfigAttributes).Exported().Schema
}

func (s *session) exportFolder(ctx context.Context, dir string, list []*opsv1.Config, overwrite bool) error {
	files := make([]folder.File, len(list))
	for i, c := range list {
		files[i] = folder.File{Name: folder.Name{Group: c.Group, DataID: c.DataID}, Content: c.Content, Attributes: folder.Attributes{
			App: given(c.App), Description: given(c.Description), Tags: given(c.Tags), Use: given(c.Use), Effect: given(c.Effect),
			Schema: given(exportedSchema(c)), DataKey: c.DataKey,
		}}
		if c.Type != configs.TypeByEnding(c.DataID) && configs.IsType(c.Type) {
			files[i].Type = &c.Type
		}
		if err := configs.CheckKey(catalog.Key(c.ConfigKey)); err != nil {
			return fmt.Errorf("cannot export %s as a file: %w", s.name(c.ConfigKey), err)
		}
	}
	others, err := folder.Write(ctx, dir, files, overwrite, s.progress("wrote %d files"))
	if errors.Is(err, folder.ErrDiffers) {
		return fmt.Errorf("nothing was exported, because these files have different content. Compare them with `config diff`, or replace them with --overwrite:\n%w", err)
	}
	var names []string
	for _, name := range others {
		if s.group == "" || s.group == name.Group {
			names = append(names, name.String())
		}
	}
	if len(names) > 0 {
		s.note("note: %s also has %s that the server does not have: %s", dir, count(len(names), "configuration"), someOf(names))
	}
	if err != nil {
		return err
	}
	return s.recordExport(dir, list)
}

// withoutDotNames removes the configurations that no ZIP file can have, and names them.
func (s *session) withoutDotNames(list []*opsv1.Config) []*opsv1.Config {
	isUnfit := func(c *opsv1.Config) bool { return !archive.CanHave(c.Group, c.DataID) }
	if unfit := selected(list, isUnfit); len(unfit) > 0 {
		s.note(`note: skipped %s, because a ZIP file cannot contain the names "." and ".."; export to a folder instead`, s.names(unfit))
	}
	return slices.DeleteFunc(list, isUnfit)
}

func (s *session) exportArchive(file string, list []*opsv1.Config, overwrite bool) error {
	if isFile(file) && !overwrite {
		return fmt.Errorf("%s exists; add --overwrite to replace it", fileName(file))
	}
	id := archive.NewExportID()
	entries := make([]archive.Config, len(list))
	for i, c := range list {
		entries[i] = archive.Config{
			Group: c.Group, DataID: c.DataID, Content: c.Content, DataKey: c.DataKey, Exported: s.noteOf(c, id),
			Type: c.Type, App: c.App, Description: c.Description, Tags: c.Tags, Use: c.Use, Effect: c.Effect, Schema: exportedSchema(c),
		}
	}
	var b bytes.Buffer
	if err := archive.Write(&b, archive.Current, entries, time.Now()); err != nil {
		return err
	}
	return program.ReplaceFile(file, &b)
}

func importCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import DIR|FILE.zip|FILE.sql",
		Short: "Import configurations from a folder, a ZIP file or a MySQL dump of Nacos",
		Long: `Import configurations from a folder, or from a ZIP file written by Nacos or "config export". If a
configuration already exists with different content, you must choose --overwrite or --skip-existing.
On Rollcall, the import is atomic. Unlike "config apply", an import does not make the folder the
owner of the configurations. With --group, the files may also be directly in DIR, as in a mounted
ConfigMap. To copy from a running registry, use "rollcall import".

An export of Rollcall undoes no hotfix: the import fails for a key that has changed since that export
or its last import, unless the file has its new value, and for a configuration that was deleted since.

The command also reads a dump of Nacos's MySQL database, which may be compressed with gzip or ZIP.
By default, all namespaces are imported, and --namespace selects one of them. If the dump has only
one namespace, --namespace sets the target namespace instead. A dump that appears truncated is
rejected.`,
		Example: `  rollcall config import nacos_config.sql
  rollcall config import -n prod --dry-run nacos_config_export.zip
  rollcall config import -n staging --overwrite ./prod`,
		Args: program.Args(1, 1),
	}
	f := &importFlags{changeFlags: addChangeFlags(cmd)}
	cmd.Flags().BoolVar(&f.overwrite, "overwrite", false, "Update configurations that exist.")
	cmd.Flags().BoolVar(&f.overwriteNewer, "overwrite-newer", false, "Like --overwrite.")
	cmd.Flags().BoolVar(&f.skipExisting, "skip-existing", false, "Keep configurations that exist.")
	cmd.Flags().StringVar(&f.prefer, "prefer", "", "If a dump has two conflicting rows for a configuration, use the row with this `tenant_id`: \"empty\" or \"public\".")
	return command(p, cmd, func(ctx context.Context, s *session, args []string) error {
		f.overwrite = f.overwrite || f.overwriteNewer
		f.hasNamespace = cmd.Flags().Changed(remote.FlagNamespace)
		if f.overwrite && f.skipExisting {
			return program.Usagef("--overwrite cannot be combined with --skip-existing")
		}
		b, err := s.readSource(ctx, args[0], f)
		if err != nil {
			return err
		}
		return s.importBatch(ctx, b, f)
	})
}

type importFlags struct {
	*changeFlags
	overwrite, overwriteNewer, skipExisting bool
	prefer                                  string
	hasNamespace                            bool // whether the command line has --namespace
}

// readSource reads the folder, ZIP file or dump to import.
func (s *session) readSource(ctx context.Context, path string, f *importFlags) (*batch, error) {
	side := sqldump.Side(f.prefer)
	if side != "" && side != sqldump.EmptySide && side != sqldump.PublicSide {
		return nil, program.Usagef(`--prefer must be "empty" or "public", got %q`, side)
	}
	if isDir(path) {
		return s.readImportedFolder(ctx, path)
	}
	if argcheck.KindOf(path) == argcheck.BackupFile {
		return nil, program.Usagef("config import: %q is a backup of a whole server; to restore it, run `%s`", path, program.CommandLine("restore", nil, path))
	}
	o := sqldump.Options{Group: s.group, Prefer: side, AcceptIncomplete: true}
	if f.hasNamespace && s.Namespace != remote.AllNamespaces {
		o.Namespace = s.Namespace
	}
	return s.readImport(ctx, path, o)
}

// protectExisting objects to the drafts whose configurations have other content, and makes all fail if that happens
// meanwhile. It also serves Nacos, which cannot object.
func (s *session) protectExisting(drafts []*draft, current snapshot) {
	for _, d := range drafts {
		c := current.of(d.ConfigKey)
		d.ifUnchanged = true
		if !s.nacos {
			d.IfVersion = &c.Version
		}
		if c.MD5 != "" && c.Content != d.Content {
			s.found = append(s.found, configs.ObjectToExisting(catalog.Key(c.ConfigKey), c.Version))
		}
	}
}

func (s *session) importBatch(ctx context.Context, b *batch, f *importFlags) error {
	// The user of a dump may have no rights in the default namespace.
	if used := b.usedNamespaces(); !slices.Contains(used, s.NamespaceID()) {
		s.Namespace = used[0]
	}
	current, err := s.currentFor(ctx, b)
	if err != nil {
		return err
	}
	for _, d := range b.drafts {
		d.KeepExisting = f.skipExisting
	}
	if !f.skipExisting && !f.overwrite {
		s.protectExisting(b.drafts, current)
	}
	if err := b.check(current); err != nil {
		return err
	}
	if err := s.checkNamespaces(ctx, b.namespaces); err != nil {
		return err
	}
	var done opsv1.ConfigOutcomes
	if !s.nacos {
		done, err = s.write(ctx, f.request(), b.drafts...)
	} else if err = s.checkHere(f.dryRun, current, b.drafts...); err == nil {
		done.Outcomes, err = s.nacosPublishAll(ctx, f.changeFlags, b.drafts, current)
	}
	if hasObjection(err, confirm.Existing) {
		return fmt.Errorf("%w\nFor all configurations that exist, choose --overwrite or --skip-existing. Add --dry-run for a preview", err)
	}
	if err != nil {
		return err
	}
	if !f.dryRun {
		s.createNamespaces(ctx, b.namespaces)
	}
	return s.finishAll(ctx, f.changeFlags, done.Outcomes, b.leftOut)
}

// archiveBatch returns the configurations of a ZIP file.
func (s *session) archiveBatch(data []byte, file string) (*batch, error) {
	if bytes.HasPrefix(data, []byte(`{"`)) {
		return nil, fmt.Errorf("%s looks like JSON from `rollcall export`, which cannot be imported. Create an importable file with `rollcall config export`. "+
			"To publish this file as one configuration, use `rollcall config publish`", fileName(file))
	}
	found, err := archive.Read(data, archive.Limits{Content: configs.MaxWriteSize})
	if err != nil {
		return nil, fmt.Errorf("%s: %s", fileName(file), table.Printable(err.Error()))
	}
	b := new(batch)
	for _, skipped := range found.Skipped {
		b.leftOut = append(b.leftOut, opsv1.LeftOut{Name: skipped.Name, Reason: skipped.Reason, Harmless: skipped.Harmless})
	}
	for _, c := range found.Configs {
		s.add(b, &draft{file: fileName(file) + ":" + c.Group + "/" + c.DataID, ConfigChange: opsv1.ConfigChange{
			ConfigKey: opsv1.ConfigKey{Group: c.Group, DataID: c.DataID}, Content: c.Content, DataKey: c.DataKey, Exported: wireNote(c.Exported),
			Type: given(c.Type), App: given(c.App), Description: given(c.Description), Tags: given(c.Tags),
			Use: given(c.Use), Effect: given(c.Effect), Schema: given(c.Schema),
		}})
	}
	return b, s.finishReading(b, file)
}
