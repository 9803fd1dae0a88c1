package config

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs/sqldump"
	"github.com/rollcall-registry/rollcall/internal/tools/admin"
)

// looksLikeDump reports whether a file without the name of a dump, such as standard input, is one.
func looksLikeDump(data []byte) bool {
	return !bytes.HasPrefix(data, []byte("PK")) && bytes.Contains(data, []byte("config_info"))
}

func (s *session) readDumpFile(ctx context.Context, file string) (*batch, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	stop := context.AfterFunc(ctx, func() { _ = f.Close() }) // a dump with its history can have gigabytes
	defer stop()
	b, err := s.readDump(f, file)
	return b, cmp.Or(context.Cause(ctx), err)
}

// readDump returns the configurations of a MySQL dump, in their namespaces.
func (s *session) readDump(r io.Reader, file string) (*batch, error) {
	dump, err := sqldump.Read(r)
	if err == nil {
		err = dump.Select(s.Namespace)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %s; nothing was imported", fileName(file), table.Printable(err.Error()))
	}
	b := &batch{namespaces: dump.Namespaces}
	for _, skipped := range dump.Skipped {
		b.leftOut = append(b.leftOut, opsv1.LeftOut{Name: skipped.Name, Reason: skipped.Reason})
	}
	for _, c := range dump.Configs {
		if s.group != "" && s.group != c.Key.Group {
			continue
		}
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
		if err != nil {
			s.note("note: the namespace %s was not created: %v; an administrator can run `%s`", n.ID, err, program.CommandLine("namespaces add", []string{"--name", n.Name}, n.ID))
			continue
		}
		s.note("created namespace %s (%s)", n.ID, n.Name)
	}
}
