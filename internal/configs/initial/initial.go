// Package initial gives a new server its first configurations, from MySQL dumps, ZIP files and folders.
package initial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/folder"
	"github.com/rollcall-registry/rollcall/internal/configs/sqldump"
)

// Namespace is a namespace that the imported files use or describe.
type Namespace = sqldump.Namespace

// Importer stores the first configurations.
type Importer struct {
	Store *configs.Store
	// CreateNamespace adds a namespace to the list, unless the list has it.
	CreateNamespace func(context.Context, Namespace) error
	Log             *slog.Logger
}

// A new cluster refuses writes for a moment, until its members know each other.
const (
	attempts     = 60
	attemptPause = time.Second
)

// Import stores the configurations of all sources in one atomic change, if the store has never had a
// configuration. Otherwise it does not read the sources. A source is a path, or NAMESPACE=PATH.
//
// All members of a new cluster may call Import at the same time: the first change creates the
// configurations, and the others keep them.
func (i Importer) Import(ctx context.Context, sources []string) error {
	if len(sources) == 0 || !i.Store.IsNew() {
		return nil
	}
	all := &set{log: i.Log, sourceOf: map[catalog.Key]string{}}
	for _, source := range sources {
		if err := all.read(ctx, source); err != nil {
			return fmt.Errorf("%s: %w", source, err)
		}
	}
	for attempt := 1; ; attempt++ {
		err := i.store(ctx, all)
		refusal, refused := errors.AsType[*command.Error](err)
		if !refused || refusal.Code != command.Unavailable || attempt == attempts {
			return err
		}
		if !sleep.For(ctx, attemptPause) {
			return ctx.Err()
		}
	}
}

// store creates the namespaces first, so that a server that is stopped halfway repeats both steps.
func (i Importer) store(ctx context.Context, all *set) error {
	request := configs.Request{Changes: all.changes, Author: catalog.Author{API: "import-configs"}, Message: "imported at the first start", DryRun: true}
	if _, err := i.Store.Write(ctx, request); err != nil {
		if key, ok := configs.RefusedKey(err); ok {
			return fmt.Errorf("%s: %w", key, err)
		}
		return err
	}
	if !i.Store.IsNew() { // the dry run has synced this member with its cluster
		return nil
	}
	for _, n := range all.namespaces {
		if err := i.CreateNamespace(ctx, n); err != nil {
			return fmt.Errorf("create the namespace %q: %w", n.ID, err)
		}
	}
	request.DryRun = false
	outcomes, err := i.Store.Write(ctx, request)
	if err != nil {
		return err
	}
	for _, change := range request.Changes {
		if change.Warning != "" {
			i.Log.Warn("an imported configuration has a syntax warning", "config", change.Key.String(), "warning", change.Warning)
		}
	}
	i.Log.Info("imported the initial configurations", "count", len(outcomes))
	return nil
}

// set has what the sources contain.
type set struct {
	log        *slog.Logger
	changes    []catalog.Change
	namespaces []Namespace
	sourceOf   map[catalog.Key]string
}

var namespacePrefix = regexp.MustCompile(`^([\w-]+)=(.+)$`)

// read adds the configurations of a source.
func (s *set) read(ctx context.Context, source string) error {
	var namespace string
	path := source
	if parts := namespacePrefix.FindStringSubmatch(source); parts != nil {
		namespace = parts[1]
		path = parts[2]
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	var changes []catalog.Change
	if info.IsDir() {
		changes, err = s.readFolder(ctx, path, namespace)
	} else {
		changes, err = s.readFile(path, namespace)
	}
	if err != nil {
		return err
	}
	if len(changes) == 0 {
		return errors.New("it has no configurations; expected files such as DEFAULT_GROUP/orders.yaml")
	}
	if slices.ContainsFunc(changes, func(c catalog.Change) bool { return configs.IsAIGroup(c.Key.Group) }) {
		s.log.Warn("the initial configurations have a warning", "source", path, "note", configs.AIWarning)
	}
	if slices.ContainsFunc(changes, func(c catalog.Change) bool { return c.Key.Group == catalog.MCPIndexGroup }) {
		s.log.Info("the initial configurations have MCP servers", "source", path, "note", configs.MCPNote)
	}
	if cmp.Or(namespace, catalog.DefaultNamespace) != catalog.DefaultNamespace {
		s.namespaces = append(s.namespaces, Namespace{ID: namespace, Name: namespace})
	}
	for _, change := range changes {
		change.Key = change.Key.Canonical()
		change.KeepExisting = true
		switch typ := change.Patch.Type; { // as for `rollcall config import`
		case typ == nil:
			change.Patch.Type = new(configs.TypeByEnding(change.Key.DataID))
		case *typ == "yml":
			change.Patch.Type = new("yaml")
		}
		if other, twice := s.sourceOf[change.Key]; twice {
			return fmt.Errorf("%q is also in %s; remove it from one of them", change.Key, other)
		}
		s.sourceOf[change.Key] = source
		s.changes = append(s.changes, change)
	}
	return nil
}

func (s *set) leftOut(path, name, reason string) {
	s.log.Warn("some of the initial configurations were skipped", "source", path, "name", name, "reason", reason)
}

func (s *set) readFolder(ctx context.Context, dir, namespace string) (changes []catalog.Change, err error) {
	found, err := folder.Read(ctx, dir, "", func(int) {})
	if err == nil && len(found.Files) == 0 { // a mounted ConfigMap has no folders for groups
		found, err = folder.Read(ctx, dir, "DEFAULT_GROUP", func(int) {})
	}
	if err != nil {
		return nil, err
	}
	for _, entry := range found.LeftOut {
		if entry.Reason == folder.ReasonNoGroup { // a server has no flag for the group
			entry.Reason = adviceForLooseFile(entry.Name)
		}
		if !entry.Harmless {
			s.leftOut(dir, entry.Name, entry.Reason)
		}
	}
	for _, f := range found.Files {
		if err := sqldump.CheckConfig(f.Path, f.Content); err != nil {
			return nil, err
		}
		changes = append(changes, catalog.Change{
			Key: catalog.Key{Namespace: namespace, Group: f.Group, DataID: f.DataID}, Content: f.Content, DataKey: f.DataKey,
			Patch: catalog.Patch{Type: f.Type, App: f.App, Description: f.Description, Tags: f.Tags, Use: f.Use, Effect: f.Effect, Schema: f.Schema},
		})
	}
	return changes, nil
}

// isBundle reports whether a file has the name of a dump or an export, which contain many configurations.
func isBundle(name string) bool {
	return slices.Contains([]string{".sql", ".gz", ".zip"}, strings.ToLower(filepath.Ext(name)))
}

// adviceForLooseFile says why a file beside the folders of groups is skipped, and what to do.
func adviceForLooseFile(name string) string {
	advice := "move it into a folder such as DEFAULT_GROUP"
	if isBundle(name) {
		advice += ". If it is a dump or an export, name the file itself in import-configs"
	}
	return "it is not in a group folder; " + advice + ". " + importsOnce
}

// importsOnce explains why a corrected source has no effect.
const importsOnce = "Once the server has stored a configuration, it ignores import-configs: use `rollcall config import` then, or an empty data directory"

func (s *set) readFile(path, namespace string) ([]catalog.Change, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	dump, data, err := sqldump.Open(path, f)
	switch {
	case err != nil:
		return nil, err
	case dump != nil:
		return s.readDump(dump, path, namespace)
	default:
		return s.readArchive(data, path, namespace)
	}
}

// readDump has no way to accept a doubtful dump, because a server never repeats its import.
func (s *set) readDump(r io.Reader, path, namespace string) (changes []catalog.Change, err error) {
	dump, err := sqldump.Read(r, sqldump.Options{Namespace: namespace})
	if _, ok := errors.AsType[*sqldump.IncompleteError](err); ok {
		return nil, fmt.Errorf("%w. Dump the database again. If the file has all the data that you need, add the missing closing statement instead", err)
	}
	if twins, ok := errors.AsType[*sqldump.TwinsError](err); ok {
		return nil, fmt.Errorf("%w. Start without this source, then choose which rows to keep with `rollcall config import --prefer`:\n%s", err, strings.Join(twins.Pairs, "\n"))
	}
	if err != nil {
		return nil, err
	}
	for _, note := range dump.Notes {
		s.log.Warn("the SQL dump with the initial configurations has a warning", "source", path, "note", note)
	}
	for _, skipped := range dump.Skipped {
		s.leftOut(path, skipped.Name, skipped.Reason)
	}
	s.namespaces = append(s.namespaces, dump.Namespaces...)
	for _, c := range dump.Configs {
		changes = append(changes, c.Change)
	}
	return changes, nil
}

func (s *set) readArchive(data []byte, path, namespace string) (changes []catalog.Change, err error) {
	found, err := archive.Read(data, archive.Limits{Content: configs.MaxWriteSize})
	if err != nil {
		return nil, err
	}
	for _, skipped := range found.Skipped {
		if !skipped.Harmless {
			s.leftOut(path, skipped.Name, skipped.Reason)
		}
	}
	for _, c := range found.Configs {
		changes = append(changes, c.Change(namespace))
	}
	return changes, nil
}
