// Package folder stores the configurations of a namespace as files GROUP/DATAID, for example in
// git. Contents are kept byte for byte. Nothing outside the folder is read or written, whatever
// the names and symbolic links say. The package has no state and does not talk to servers.
package folder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// File is a configuration in a folder.
type File struct {
	Name
	// Path is set by [Read]. It includes the folder.
	Path    string
	Content string
	// Attributes come from [MetadataFile].
	Attributes
	// Exported is the note that [MetadataFile] has in an unpacked archive. [ReadVersions] has those of other exports.
	Exported archive.Note
	// encryptedMD5 identifies the content to which DataKey belongs. It is empty if [MetadataFile] does not say.
	encryptedMD5 string
}

// Folder is the result of [Read].
type Folder struct {
	Files []File
	// LeftOut has the entries that are no configurations.
	LeftOut []opsv1.LeftOut
}

// ReasonNoGroup is the reason for leaving out a file beside the folders of groups. Its advice is for the config commands.
const ReasonNoGroup = "it is not in a group folder, such as DEFAULT_GROUP. To read files without group folders, use -g GROUP"

const (
	// maxDepth is more than the longest group and data ID need.
	maxDepth = 32
	// maxErrors limits the errors that [JoinErrors] lists.
	maxErrors = 20
)

// reader holds the state of one [Read].
type reader struct {
	Folder
	root     *os.Root
	progress func(files int)
	errs     []error
	entries  int
	room     int64 // bytes that may still be read
	paths    map[Name]string
	// flatGroup is the group of the files directly in the folder. It is empty if the folder has a
	// folder for each group.
	flatGroup string
}

// Read reads all configurations in dir, and calls progress after each. If files cannot be stored
// as they are, the error lists them.
//
// If group is not empty and dir has no folder for it, the files directly in dir belong to that
// group. Many repositories and every mounted ConfigMap look like this.
func Read(ctx context.Context, dir, group string, progress func(files int)) (*Folder, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	if group != "" && hasFolderFor(root, group) {
		group = ""
	}
	r, err := scan(ctx, root, group, progress)
	if err != nil {
		return nil, err
	}
	if err := checkDataKeys(r.Files); err != nil {
		return nil, err
	}
	return &r.Folder, nil
}

// hasFolderFor reports whether root has the folder of a group, in either spelling of [Paths].
func hasFolderFor(root *os.Root, group string) bool {
	first := split(group)[0]
	for _, caseless := range []bool{false, true} {
		if info, err := root.Stat(escape(first, caseless)); err == nil && info.IsDir() {
			return true
		}
	}
	return false
}

func scan(ctx context.Context, root *os.Root, flatGroup string, progress func(files int)) (*reader, error) {
	r := &reader{root: root, progress: progress, room: configs.MaxWriteSize, paths: map[Name]string{}, flatGroup: flatGroup}
	if err := r.walk(ctx, ".", flatGroup != ""); err != nil {
		return nil, err
	}
	r.addMetadata()
	return r, JoinErrors(r.errs)
}

// JoinErrors joins the errors of several files. It lists the first ones and counts the others.
func JoinErrors(all []error) error {
	if len(all) <= maxErrors {
		return errors.Join(all...)
	}
	return fmt.Errorf("%d files have problems; the first are:\n%w", len(all), errors.Join(all[:maxErrors]...))
}

// shown returns the path of an entry for messages.
func (r *reader) shown(entry string) string {
	name := filepath.Join(r.root.Name(), filepath.FromSlash(entry))
	if quoted := fmt.Sprintf("%q", entry); quoted[1:len(quoted)-1] != entry {
		return fmt.Sprintf("%q", name)
	}
	return name
}

func (r *reader) refuse(entry, format string, args ...any) {
	r.errs = append(r.errs, fmt.Errorf("%s: %s", r.shown(entry), fmt.Sprintf(format, args...)))
}

func (r *reader) leaveOut(entry, reason string, harmless bool) {
	r.LeftOut = append(r.LeftOut, opsv1.LeftOut{Name: r.shown(entry), Reason: reason, Harmless: harmless})
}

// walk reads the entries of dir. inGroup says whether the path has a complete group.
func (r *reader) walk(ctx context.Context, dir string, inGroup bool) error {
	entries, err := fs.ReadDir(r.root.FS(), dir)
	if err != nil {
		r.refuse(dir, "%v", cause(err))
	}
	spellings := map[string]string{}
	for _, e := range entries {
		r.entries++
		if r.entries > 2*configs.MaxChanges || r.room < 0 {
			return r.tooLarge()
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		name := e.Name()
		entry := path.Join(dir, name)
		if r.skip(entry) {
			continue
		}
		info, err := r.root.Stat(entry)
		if r.isMisplaced(entry, info, inGroup) {
			continue
		}
		if other := spellings[fold(name)]; other != "" {
			r.refuse(entry, "it differs from %q only in case, so macOS and Windows treat both as one file. To keep both, rename %q to %s",
				other, other, escape(other, true))
		}
		spellings[fold(name)] = name
		switch {
		case err != nil && e.Type()&fs.ModeSymlink != 0:
			r.refuse(entry, "a symbolic link must be relative and lead to a file within the folder (%v)", cause(err))
		case err != nil:
			r.refuse(entry, "%v", cause(err))
		default:
			if err := r.readEntry(ctx, entry, info, inGroup); err != nil {
				return err
			}
		}
	}
	if r.room < 0 {
		return r.tooLarge()
	}
	return nil
}

// isMisplaced reports whether an entry is at a place that has no configurations, and notes that it is left out.
// info is nil if the entry cannot be read.
func (r *reader) isMisplaced(entry string, info fs.FileInfo, inGroup bool) bool {
	isDir := info != nil && info.IsDir()
	switch atTop := !inGroup || path.Dir(entry) == "."; {
	case atTop && !isDir && isProse(path.Base(entry)):
		r.leaveOut(entry, "it is documentation", true)
	case !inGroup && !isDir && info != nil:
		r.leaveOut(entry, ReasonNoGroup, false)
	case inGroup && atTop && isDir:
		r.leaveOut(entry, "it is the folder of a group that you did not select", false)
	default:
		return false
	}
	return true
}

// readEntry reads a file, or the entries of a folder.
func (r *reader) readEntry(ctx context.Context, entry string, info fs.FileInfo, inGroup bool) error {
	switch more := strings.HasSuffix(entry, continued); {
	case info.Mode().IsRegular():
		r.readFile(entry)
	case !info.IsDir():
		r.refuse(entry, "it is not a regular file")
	case inGroup && !more || strings.Count(entry, "/") > maxDepth:
		r.refuse(entry, "a group's folder cannot contain subfolders. Specify the folder of one namespace, which contains files as GROUP/DATAID")
	default:
		return r.walk(ctx, entry, inGroup || !more)
	}
	return nil
}

func (r *reader) tooLarge() error {
	return fmt.Errorf("%s has more than %d configurations or %d MiB, which is the limit for one change; split it", r.root.Name(), configs.MaxChanges, configs.MaxWriteSize>>20)
}

// skip reports whether an entry is ignored because of its name.
func (r *reader) skip(entry string) bool {
	switch name := path.Base(entry); {
	case entry == MetadataFile, entry == VersionsFile, entry == gitAttributes:
	case strings.HasPrefix(name, "."):
		isFromTool := strings.HasPrefix(name, ".git") || strings.HasPrefix(name, "._") || name == ".DS_Store"
		harmless := isFromTool || path.Dir(entry) == "." && name != ".meta.yml"
		r.leaveOut(entry, "it is hidden; to include a name that begins with a dot, write the dot as %2E", harmless)
	case isLitter(name):
		r.leaveOut(entry, "it is a backup or a temporary file", false)
	default:
		return false
	}
	return true
}

// isProse reports whether a file is documentation, as repositories have it.
func isProse(name string) bool {
	name = fold(name)
	return path.Ext(name) == ".md" || strings.HasPrefix(name, "readme") || strings.HasPrefix(name, "license") || name == "codeowners"
}

// nameOf returns the name of the configuration in a file.
func (r *reader) nameOf(entry string) (Name, error) {
	if r.flatGroup == "" {
		return NameOf(entry)
	}
	return NameOf(path.Join(url.PathEscape(r.flatGroup), entry))
}

func (r *reader) readFile(entry string) {
	name, err := r.nameOf(entry)
	if err == nil {
		err = configs.CheckKey(catalog.Key{Group: name.Group, DataID: name.DataID})
	}
	if err != nil {
		r.refuse(entry, "%v", err)
		return
	}
	if other := r.paths[name]; other != "" {
		r.refuse(entry, "it names the same configuration as %s", r.shown(other))
		return
	}
	r.paths[name] = entry
	content, err := r.content(entry)
	if err != nil {
		r.refuse(entry, "%v", cause(err))
		return
	}
	r.Files = append(r.Files, File{Name: name, Path: r.shown(entry), Content: content})
	r.progress(len(r.Files))
}

func (r *reader) content(entry string) (string, error) {
	f, err := r.root.Open(entry)
	if err != nil {
		return "", err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, r.room+1))
	r.room -= int64(len(content))
	return string(content), err
}

// cause returns an error without its operation and path.
func cause(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return failed.Err
	}
	return err
}
