// Package archive reads and writes the ZIP files in which Nacos exports configurations.
//
// Each configuration is an entry GROUP/DATAID. The current format describes them in the entry
// .metadata.yml. The old one has .meta.yml, which holds only application names and is optional.
// Neither carries namespaces, gray versions or history.
//
// [Read] also accepts archives that people have unpacked and packed again: with an enclosing
// folder, files of macOS and Windows, backslashes, GBK names, or text saved as UTF-16.
package archive

import (
	"archive/zip"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Format is the kind of an archive's metadata.
type Format uint8

// The formats.
const (
	// Current has all attributes. All Nacos versions since 1.4.2 read it.
	Current Format = iota
	// Old has only the application. Nacos 3 does not read it.
	Old
)

// metadataName returns the name of the entry with the metadata.
func (f Format) metadataName() string {
	if f == Old {
		return ".meta.yml"
	}
	return ".metadata.yml"
}

// Config is one configuration in an archive.
type Config struct {
	Group, DataID, Content string
	// Type comes from the metadata, or else from the ending of DataID. It is empty if neither
	// tells, so that an import keeps the stored type.
	Type, App, Description string
	// Tags are separated by commas. Nacos reads them from version 3 on, and ignores them before.
	Tags string
	// Use, Effect and Schema have keys in the metadata that Nacos ignores, like all that it does not know.
	Use, Effect, Schema string
	// DataKey is the encryptedDataKey of the content. It has such a key too, and is also in the comment of the
	// entry, because the old metadata has no place for it.
	DataKey string
	// Exported says which version this is. It has such a key too, and is empty in the archives of Nacos and of its routes.
	Exported Note
	// encryptedMD5 identifies the content to which DataKey belongs, until [Read] has checked it.
	encryptedMD5 string
}

// dataKeyPrefix begins the comment of an entry whose content has a data key.
const dataKeyPrefix = "encryptedDataKey="

// FromVersion returns what an archive holds of a version.
func FromVersion(key catalog.Key, v *catalog.Version) Config {
	a := v.Attributes().Exported()
	return Config{
		Group: key.Group, DataID: key.DataID, Content: v.Content, DataKey: v.DataKey,
		Type: a.Type, App: a.App, Description: a.Description, Tags: a.Tags, Use: a.Use, Effect: a.Effect, Schema: a.Schema,
	}
}

// Change returns the publish of c in a namespace. Attributes that c lacks keep their values.
func (c Config) Change(namespace string) catalog.Change {
	given := func(s string) *string {
		if s == "" {
			return nil
		}
		return &s
	}
	return catalog.Change{
		Key:     catalog.Key{Namespace: namespace, Group: c.Group, DataID: c.DataID},
		Content: c.Content,
		DataKey: c.DataKey,
		Patch: catalog.Patch{
			Type: given(c.Type), App: given(c.App), Description: given(c.Description), Tags: given(c.Tags),
			Use: given(c.Use), Effect: given(c.Effect), Schema: given(c.Schema),
		},
	}
}

func (c Config) entryName() string { return c.Group + "/" + c.DataID }

// CanHave reports whether an archive can have a configuration. The names "." and ".." are valid in
// Nacos, but an entry with them would be unpacked in another folder.
func CanHave(group, dataID string) bool {
	return group != "." && group != ".." && dataID != "." && dataID != ".."
}

// FromConfigs returns the entries for the normal versions of configurations. Unless exportID is empty, they note their
// versions. If [Write] will leave some out, note says which and why.
func FromConfigs(found []*catalog.Config, exportID string) (list []Config, note string) {
	var leftOut []catalog.Key
	list = make([]Config, 0, len(found))
	for _, c := range found {
		entry := FromVersion(c.Key, c.Current)
		if exportID != "" {
			entry.Exported = Note{ID: exportID, Namespace: c.Key.Namespace, Created: c.Created, Version: c.Current.Number}
		}
		list = append(list, entry)
		if !CanHave(c.Key.Group, c.Key.DataID) {
			leftOut = append(leftOut, c.Key)
		}
	}
	if len(leftOut) > 0 {
		note = fmt.Sprintf("%d configurations, such as %s, were left out, because . and .. cannot be names in a ZIP file", len(leftOut), leftOut[0])
	}
	return list, note
}

// WriteMemory returns the memory that an export of the normal versions of a list needs. Names and
// attributes stay in memory until the end of the archive; contents are not copied.
func WriteMemory(list []*catalog.Config) int64 {
	const compressorBytes = 2 << 20
	size := int64(compressorBytes)
	for _, c := range list {
		a := c.Current.Attributes()
		texts := len(c.Key.Group) + len(c.Key.DataID) + len(a.App) + len(a.Description) + len(a.Tags) + len(a.Use) + len(a.Effect) + len(a.Exported().Schema)
		size += entryBytes + 2*nameCopies*int64(texts+len(c.Current.DataKey)+noteBytes+len(c.Key.Namespace))
	}
	return size
}

// leftOutName is the entry that lists what an archive cannot have. An import reports it as not recognized.
const leftOutName = "MISSING-CONFIGURATIONS.txt"

// Write writes an archive. Its entries get the time modified. A configuration for which [CanHave] is false is only
// named, in a text file.
func Write(w io.Writer, format Format, all []Config, modified time.Time) error {
	list := make([]Config, 0, len(all))
	var leftOut []string
	for _, c := range all {
		if CanHave(c.Group, c.DataID) {
			list = append(list, c)
		} else {
			leftOut = append(leftOut, c.entryName())
		}
	}
	z := zip.NewWriter(w)
	add := func(name, content, dataKey string) error {
		header := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: modified}
		if dataKey != "" {
			header.Comment = dataKeyPrefix + dataKey
		}
		entry, err := z.CreateHeader(header)
		for err == nil && content != "" { // in pieces, because the entry copies a string
			piece := content[:min(len(content), 64<<10)]
			content = content[len(piece):]
			_, err = io.WriteString(entry, piece)
		}
		return err
	}
	for _, c := range list {
		if err := add(c.entryName(), c.Content, c.DataKey); err != nil {
			return err
		}
	}
	if len(leftOut) > 0 {
		text := "These configurations are missing, because . and .. cannot be names in a ZIP file:\n" + strings.Join(leftOut, "\n") + "\n"
		if err := add(leftOutName, text, ""); err != nil {
			return err
		}
	}
	if metadata := encodeMetadata(format, list); metadata != "" {
		if err := add(format.metadataName(), metadata, ""); err != nil {
			return err
		}
	}
	return z.Close()
}
