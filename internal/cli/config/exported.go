package config

import (
	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/configs/folder"
)

// noteOf returns what an export notes of a configuration. Nacos has no versions.
func (s *session) noteOf(c *opsv1.Config, exportID string) archive.Note {
	if s.nacos {
		return archive.Note{}
	}
	return archive.Note{ID: exportID, Namespace: c.Namespace, Created: c.Created, Version: c.Version}
}

// wireNote returns nil for the zero value.
func wireNote(note archive.Note) *opsv1.ConfigExport {
	if note == (archive.Note{}) {
		return nil
	}
	return new(opsv1.ConfigExport(note))
}

// recordExport notes the versions of an export in its folder.
func (s *session) recordExport(dir string, list []*opsv1.Config) error {
	if s.nacos {
		return nil
	}
	id := archive.NewExportID()
	versions := make(map[string]archive.Note, len(list))
	for _, c := range list {
		versions[exportedName(c.ConfigKey)] = s.noteOf(c, id)
	}
	return folder.AddVersions(dir, versions)
}

func exportedName(key opsv1.ConfigKey) string { return key.Group + "/" + key.DataID }

// readNotes gives the drafts of a folder the versions that exports have noted there.
func (b *batch) readNotes(dir string) error {
	versions, err := folder.ReadVersions(dir)
	for _, d := range b.drafts {
		if note, ok := versions[exportedName(d.ConfigKey)]; ok {
			d.Exported = wireNote(note)
		}
	}
	return err
}
