package folder

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/textfile"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
)

// MetadataFile has the attributes of the configurations that need any. It has the name and the
// form of the file in the archives of Nacos, so an unpacked archive is a valid folder.
const MetadataFile = ".metadata.yml"

// Attributes are what a configuration has besides its content. nil means not given.
type Attributes struct {
	Type        *string `yaml:"type,omitempty"`
	App         *string `yaml:"appName,omitempty"`
	Description *string `yaml:"desc,omitempty"`
	Tags        *string `yaml:"configTags,omitempty"`
	Use         *string `yaml:"use,omitempty"`
	Effect      *string `yaml:"effect,omitempty"`
	Schema      *string `yaml:"schema,omitempty"`
	DataKey     string  `yaml:"encryptedDataKey,omitempty"`
}

type metadataEntry struct {
	Group        string `yaml:"group"`
	DataID       string `yaml:"dataId"`
	Attributes   `yaml:",inline"`
	EncryptedMD5 string `yaml:"encryptedContentMd5,omitempty"`
	Exported     string `yaml:"exported,omitempty"` // only in an unpacked archive; see [archive.Note]
}

type metadata struct {
	Entries []metadataEntry `yaml:"metadata"`
}

// readMetadata returns no entries if the file does not exist.
func (r *reader) readMetadata() ([]metadataEntry, error) {
	info, err := r.root.Stat(MetadataFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, cause(err)
	case !info.Mode().IsRegular() || info.Size() > r.room:
		return nil, errors.New("it is too large, or not a regular file")
	}
	raw, err := r.content(MetadataFile)
	if err != nil {
		return nil, cause(err)
	}
	text, err := textfile.ReadFrom(strings.NewReader(raw), MetadataFile, configs.MaxWriteSize>>20)
	if err != nil {
		return nil, cause(err)
	}
	var m metadata
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&m); err != nil && !errors.Is(err, io.EOF) {
		if explained, ok := errors.AsType[*syntax.Error](syntax.Check("yaml", MetadataFile, string(text))); ok {
			return nil, explained
		}
		text := strings.NewReplacer("yaml: ", "", "unmarshal errors:", "", " in type folder.metadataEntry", "", " in type folder.metadata", "").Replace(err.Error())
		return nil, errors.New(strings.Join(strings.Fields(text), " "))
	}
	return m.Entries, nil
}

// addMetadata gives the files their attributes.
func (r *reader) addMetadata() {
	entries, err := r.readMetadata()
	if err != nil {
		r.refuse(MetadataFile, "%v", err)
	}
	byName := make(map[Name]metadataEntry, len(entries))
	for _, e := range entries {
		name := Name{e.Group, e.DataID}
		if _, twice := byName[name]; twice {
			r.refuse(MetadataFile, "it has two entries for %q", name)
		}
		byName[name] = e
		if r.paths[name] == "" {
			entry := fmt.Sprintf("the entry for %q in %s", name, r.shown(MetadataFile))
			r.LeftOut = append(r.LeftOut, opsv1.LeftOut{Name: entry, Reason: "the configuration's file does not exist, so you can remove the entry"})
		}
	}
	for i := range r.Files {
		f := &r.Files[i]
		f.Attributes = byName[f.Name].Attributes
		f.encryptedMD5 = byName[f.Name].EncryptedMD5
		if f.Exported, err = archive.ParseNote(byName[f.Name].Exported); err != nil {
			r.refuse(MetadataFile, "%v", err)
		}
	}
}

// checkDataKeys returns an error for the encrypted files that were edited after their export.
func checkDataKeys(files []File) error {
	var errs []error
	for i := range files {
		f := &files[i]
		if f.DataKey != "" && f.encryptedMD5 != "" && f.encryptedMD5 != catalog.Sum(f.Content).String() {
			errs = append(errs, fmt.Errorf("%s: the file was exported as cipher text and has changed since, so its data key no longer fits. "+
				"Publish the change with an SDK that has the encryption plugin, and run `rollcall config export --overwrite`. "+
				"To store clear text instead, remove the file's encryptedDataKey from %s", f.Path, MetadataFile))
		}
	}
	return JoinErrors(errs)
}

// encodeMetadata returns the content of [MetadataFile], or "" if no file has attributes.
func encodeMetadata(files []File) (string, error) {
	var m metadata
	for i := range files {
		if f := &files[i]; f.Attributes != (Attributes{}) {
			m.Entries = append(m.Entries, metadataEntry{Group: f.Group, DataID: f.DataID, Attributes: f.Attributes, EncryptedMD5: f.encryptedMD5})
		}
	}
	if len(m.Entries) == 0 {
		return "", nil
	}
	var b bytes.Buffer
	encoder := yaml.NewEncoder(&b)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(m), encoder.Close())
	return b.String(), err
}
