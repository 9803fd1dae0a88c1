package config

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs/sqldump"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// readImport returns the configurations of a dump or a ZIP file.
func (s *session) readImport(ctx context.Context, file string, o sqldump.Options) (*batch, error) {
	type content struct {
		dump    *sqldump.Dump
		archive []byte
	}
	found, err := readInput(ctx, s, file, func(in io.Reader) (c content, err error) {
		dump, other, err := sqldump.Open(file, in)
		c.archive = other
		if err == nil && dump != nil {
			c.dump, err = sqldump.Read(dump, o)
		}
		if err != nil {
			return c, explainDump(file, err)
		}
		return c, nil
	})
	switch {
	case err != nil:
		return nil, err
	case found.dump == nil:
		return s.archiveBatch(found.archive, file)
	}
	b, err := s.dumpBatch(found.dump, file)
	if err != nil {
		return nil, err
	}
	// A default namespace was not chosen for this dump, so it neither moves nor selects rows. Nor may the import leave it.
	used := b.usedNamespaces()
	if s.Namespace != "" && s.Namespace != remote.AllNamespaces && !slices.Equal(used, []string{s.Namespace}) {
		return nil, program.Usagef("%s has configurations for %s, but ROLLCALL_NAMESPACE or client.yaml selects the namespace %s. "+
			"Add -n '*' to keep the dump's namespaces, or -n %[3]s to import only into that one",
			fileName(file), table.Printable(someOf(used)), table.Printable(s.Namespace))
	}
	return b, nil
}

// readImportedFolder is like [session.readFolder], but objects to each dump in the folder.
func (s *session) readImportedFolder(ctx context.Context, dir string) (*batch, error) {
	b, err := s.readFolder(ctx, dir)
	if err != nil {
		return nil, err
	}
	for _, d := range b.drafts {
		if err := sqldump.CheckConfig(d.file, d.Content); err != nil {
			s.object(confirm.DumpInFolder, subjectOf(d.ConfigKey), "%v", err)
		}
	}
	return b, nil
}

// explainDump adds to the error for a file the flag that accepts the file.
func explainDump(file string, err error) error {
	text := fmt.Sprintf("%s: %s; nothing was imported", fileName(file), table.Printable(err.Error()))
	if twins, ok := errors.AsType[*sqldump.TwinsError](err); ok {
		lines := []string{text + ". Choose the rows with --prefer empty or --prefer public:"}
		for _, pair := range twins.Pairs {
			lines = append(lines, table.Printable(pair))
		}
		text = strings.Join(lines, "\n")
	}
	return errors.New(text)
}

// dumpBatch returns the configurations of a MySQL dump, in their namespaces.
func (s *session) dumpBatch(dump *sqldump.Dump, file string) (*batch, error) {
	for _, note := range dump.Notes {
		s.note("warning: %s", note)
	}
	if dump.Incomplete != nil {
		subject := fmt.Sprintf("%s@%d", filepath.Base(file), len(dump.Configs))
		s.object(confirm.TruncatedDump, subject, "%s: %v; dump the database again", fileName(file), dump.Incomplete)
		if s.consent.Accepted().Covers(s.found[len(s.found)-1]) {
			s.note("warning: %v", dump.Incomplete)
		}
	}
	b := &batch{namespaces: dump.Namespaces}
	for _, skipped := range dump.Skipped {
		b.leftOut = append(b.leftOut, opsv1.LeftOut{Name: skipped.Name, Reason: skipped.Reason})
	}
	for _, c := range dump.Configs {
		p := c.Patch
		name := fmt.Sprintf("%s (line %d) %s", file, c.Line, c.Key.DataID)
		b.drafts = append(b.drafts, &draft{file: table.Printable(name), ConfigChange: opsv1.ConfigChange{
			ConfigKey: opsv1.ConfigKey(c.Key), Content: c.Content, DataKey: c.DataKey,
			Type: p.Type, App: p.App, Description: p.Description, Tags: p.Tags, Use: p.Use, Effect: p.Effect, Schema: p.Schema,
		}})
	}
	return b, s.finishReading(b, file)
}

// usedNamespaces returns the sorted namespaces of the drafts.
func (b *batch) usedNamespaces() []string {
	used := map[string]bool{}
	for _, d := range b.drafts {
		used[d.Namespace] = true
	}
	return slices.Sorted(maps.Keys(used))
}

// currentFor returns the configurations in all namespaces of a batch. It refuses an empty namespace
// that is probably mistyped, unless the batch itself describes it.
func (s *session) currentFor(ctx context.Context, b *batch) (snapshot, error) {
	all := snapshot{}
	for _, id := range b.usedNamespaces() {
		// The session itself must ask, because it learns from the answer whether the server is Nacos.
		own := s.Namespace
		s.Namespace = id
		current, err := s.currentByKey(ctx, true)
		s.Namespace = own
		if err != nil {
			return nil, err
		}
		described := slices.ContainsFunc(b.namespaces, func(n sqldump.Namespace) bool { return n.ID == id })
		if len(current) == 0 && !described {
			if err := s.checkNamespace(ctx, id); err != nil {
				return nil, err
			}
		}
		maps.Copy(all, current)
	}
	return all, nil
}

// checkNamespaces refuses a dump whose namespaces would inherit what deleted ones have left.
func (s *session) checkNamespaces(ctx context.Context, namespaces []sqldump.Namespace) error {
	for _, n := range namespaces {
		var preview opsv1.Consequences
		_ = s.Get(ctx, "/consequences/namespace", remote.Query("of", "create", "namespace", n.ID), &preview) // Nacos has no such route, and others may not ask
		if preview.Needs != "" || len(preview.Objections) > 0 {
			s.PrintNotices(preview.Notices)
			return fmt.Errorf("nothing was imported, because a deleted namespace has left something under the ID %s; first run `%s`",
				n.ID, program.CommandLine("namespaces add", nil, n.ID))
		}
	}
	return nil
}

// createNamespaces adds the namespaces of an imported dump to the server's list. Their configurations
// are served without that, so a refusal is only a note.
func (s *session) createNamespaces(ctx context.Context, namespaces []sqldump.Namespace) {
	if len(namespaces) == 0 {
		return
	}
	listed, _ := s.Namespaces(ctx) // without the list, the server refuses those that exist
	for _, n := range namespaces {
		if slices.ContainsFunc(listed, func(l remote.Namespace) bool { return l.ID == n.ID }) {
			continue
		}
		err := s.Nacos().CreateNamespace(ctx, admin.Namespace{ID: n.ID, Name: n.Name, Description: n.Description})
		refused, answered := errors.AsType[*remote.StatusError](err)
		switch {
		case err == nil:
			s.note("created namespace %s (%s)", n.ID, n.Name)
		case answered && refused.Status == http.StatusForbidden:
			s.note("note: the namespace %s was not created: %v; an administrator can run `%s`", n.ID, err, program.CommandLine("namespaces add", []string{"--name", n.Name}, n.ID))
		default:
			s.note("note: the namespace %s could not be added to the namespace list: %v. Clients can still read its configurations", n.ID, err)
		}
	}
}
