package archive

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// MaxSize is the size of the largest archive that servers accept, in bytes.
const MaxSize = 64 << 20

// Errors of [Read] wrap one of these.
var (
	ErrUnreadable = errors.New("the archive cannot be read")
	ErrMetadata   = errors.New("the archive's metadata is invalid")
	ErrEncoding   = errors.New("the archive has text that is not UTF-8")
	ErrTooLarge   = errors.New("the archive is too large")
)

// IsInvalid reports whether an error of [ReadContext] is about the archive, and not about the server.
func IsInvalid(err error) bool {
	return errors.Is(err, ErrUnreadable) || errors.Is(err, ErrMetadata) || errors.Is(err, ErrEncoding) || errors.Is(err, ErrTooLarge)
}

// Limits bound what [Read] unpacks. Fields that are 0 have the defaults of a server.
type Limits struct {
	// Content is the size of one configuration, in bytes. Larger entries are left out.
	Content int64
	// Total is the size of all unpacked entries, and Entries their number. An archive beyond
	// them is refused.
	Total   int64
	Entries int
}

// Archive is the result of [Read].
type Archive struct {
	Format Format
	// Configs are in the order of the metadata, or else of the entries. Their names are valid
	// and distinct, and their contents are UTF-8 and not blank.
	Configs []Config
	// Skipped names each file that is not in Configs, in their order, and then each item of the
	// metadata without a file.
	Skipped []Skipped
}

// Skipped is an entry that was left out.
type Skipped struct {
	Name, Reason string
	ReasonCode   phrase.Code
	// Harmless is set for files that macOS and Windows add.
	Harmless bool
}

// Names of the reasons that Nacos knows too; see [phrase.Code.Name].
const (
	ReasonPath     = "entry-path-invalid"
	ReasonUnlisted = "entry-unlisted"
	ReasonNoFile   = "entry-without-file"
)

// entry is a file in an archive.
type entry struct {
	*zip.File
	name string // in UTF-8, with slashes
}

// reader holds the state of one Read.
type reader struct {
	Archive
	limits   Limits
	unpacked int64
	places   map[string]int // of the entries by name, from 1
}

// Read unpacks an archive. It refuses the whole archive if a configuration could only be stored
// damaged. Errors and reasons name entries but do not quote configurations.
func Read(data []byte, limits Limits) (*Archive, error) {
	return ReadContext(context.Background(), data, limits)
}

// ReadContext is like [Read] for a request to a server. It reserves the memory for unpacking the
// archive and for storing its configurations, and so may also fail like [budget.Reserve].
func ReadContext(ctx context.Context, data []byte, limits Limits) (*Archive, error) {
	r := &reader{limits: Limits{
		Content: cmp.Or(limits.Content, configs.DefaultConfig().MaxContent),
		Total:   cmp.Or(limits.Total, configs.MaxWriteSize),
		Entries: cmp.Or(limits.Entries, configs.MaxChanges),
	}}
	files, err := r.list(ctx, data)
	if err != nil {
		return nil, err
	}
	root, metadata := findRoot(files)
	var text string
	if metadata != nil {
		if text, err = r.text(ctx, *metadata, maxMetadata); err != nil {
			return nil, err
		}
		text = strings.TrimPrefix(text, "\uFEFF")
	}
	found, byName := r.candidates(files, root, metadata)
	if metadata != nil && path.Base(metadata.name) == Current.metadataName() {
		if found, err = r.described(ctx, text, found, byName); err != nil {
			return nil, err
		}
	} else {
		r.Format = Old
		apps, err := decodeOld(text, found)
		if err != nil {
			return nil, err
		}
		for i := range found {
			found[i].App = apps[oldKey(found[i])]
			if typ := configs.TypeByEnding(found[i].DataID); typ != "text" {
				found[i].Type = typ
			}
		}
	}
	for _, c := range found {
		if err := r.add(ctx, c, byName[c.entryName()]); err != nil {
			return nil, err
		}
	}
	place := func(s Skipped) int { return cmp.Or(r.places[s.Name], math.MaxInt) }
	slices.SortStableFunc(r.Skipped, func(a, b Skipped) int { return cmp.Compare(place(a), place(b)) })
	return &r.Archive, nil
}

// maxMetadata limits the metadata entry, in bytes.
const maxMetadata = 32 << 20

func (r *reader) skip(name string, why phrase.Phrase) {
	r.Skipped = append(r.Skipped, Skipped{Name: name, Reason: why.Text, ReasonCode: why.Code})
}

// list returns the regular files, without those that operating systems add.
func (r *reader) list(ctx context.Context, data []byte) ([]entry, error) {
	// Count the directory's records first, because zip.NewReader allocates for each. The limit
	// leaves room for the metadata.
	entries := bytes.Count(data, []byte("PK\x01\x02"))
	if entries > r.limits.Entries+1 {
		return nil, phrase.Errorf("archive-too-many-entries", "%w: it has %{n}d entries, and the limit is %{limit}d; split it",
			"压缩包有 {n} 个文件，最多 {limit} 个，请拆分。", ErrTooLarge, entries, r.limits.Entries)
	}
	directory := nameCopies*int64(len(data)) + entryBytes*int64(entries)
	if err := budget.Reserve(ctx, directory); err != nil {
		return nil, err
	}
	z, err := zip.NewReader(yieldingReader{ctx, bytes.NewReader(data)}, int64(len(data)))
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return nil, phrase.Errorf("archive-not-zip", "%w: it is not a ZIP file, or it is incomplete", "这不是 ZIP 文件，或文件不完整。", ErrUnreadable)
	}
	unpacked, err := r.declaredSize(z, len(data))
	if err != nil {
		return nil, err
	}
	if err := budget.Reserve(ctx, max(directory, configs.WriteMemory(entries, unpacked)+unpacked)); err != nil {
		return nil, err
	}
	var files []entry
	r.places = make(map[string]int, len(z.File))
	for i, f := range z.File {
		name, ok := decodeName(f.Name)
		if !ok {
			return nil, fmt.Errorf("%w: the name %.300q is neither UTF-8 nor GBK; pack it with UTF-8 names", ErrEncoding, f.Name)
		}
		r.places[name] = i + 1
		switch parts := strings.Split(name, "/"); {
		case strings.HasSuffix(name, "/") || f.Mode().IsDir():
		case IsSystemFile(name):
			why := phrase.New("entry-of-system", "the operating system added it", "操作系统生成的文件")
			r.Skipped = append(r.Skipped, Skipped{Name: name, Reason: why.Text, ReasonCode: why.Code, Harmless: true})
		case parts[0] == "" || slices.Contains(parts, ".."):
			r.skip(name, phrase.New("entry-outside", "its path points outside the archive", "路径指向压缩包之外"))
		case !f.Mode().IsRegular():
			r.skip(name, phrase.New("entry-not-file", "it is not a regular file", "不是普通文件"))
		default:
			files = append(files, entry{f, path.Clean(name)})
		}
	}
	return files, nil
}

// yieldingReader lets others compute while an entry is unpacked. Even a short file can have millions of empty blocks.
type yieldingReader struct {
	ctx  context.Context //nolint:containedctx // package zip passes none
	data io.ReaderAt
}

// ReadAt implements [io.ReaderAt].
func (r yieldingReader) ReadAt(p []byte, offset int64) (int, error) {
	if err := budget.Yield(r.ctx, nil, nil); err != nil {
		return 0, err
	}
	return r.data.ReadAt(p, offset)
}

// The memory of an archive's directory: that of each entry, and copies of the names and comments.
const (
	entryBytes = 1 << 10
	nameCopies = 4
)

// declaredSize returns how many bytes the entries and their comments unpack to at most. It refuses
// entries that share their data, because unpacking them takes time without a limit.
func (r *reader) declaredSize(z *zip.Reader, archiveSize int) (size int64, err error) {
	left := uint64(archiveSize)
	for _, f := range z.File {
		if f.CompressedSize64 > left {
			return 0, fmt.Errorf("%w: its entries overlap, or it is incomplete", ErrUnreadable)
		}
		left -= f.CompressedSize64
		if f.UncompressedSize64 <= uint64(max(r.limits.Content, maxMetadata)) { // larger ones are not unpacked
			size += int64(f.UncompressedSize64) + int64(len(f.Comment))
		}
	}
	return min(size, r.limits.Total), nil
}

// decodeName returns a name in UTF-8 and with slashes. Tools omit the UTF-8 flag, so it is
// ignored. Windows in Chinese writes GBK, whose second bytes can look like backslashes.
func decodeName(name string) (string, bool) {
	if !utf8.ValidString(name) {
		var err error
		name, err = simplifiedchinese.GB18030.NewDecoder().String(name)
		if err != nil || strings.ContainsRune(name, utf8.RuneError) {
			return "", false
		}
	}
	return strings.ReplaceAll(name, `\`, "/"), true
}

// IsSystemFile reports whether an entry is one that macOS or Windows adds.
func IsSystemFile(name string) bool {
	parts := strings.Split(name, "/")
	base := parts[len(parts)-1]
	return slices.Contains(parts, "__MACOSX") || strings.HasPrefix(base, "._") || base == ".DS_Store" || base == "Thumbs.db" || base == "desktop.ini"
}

// findRoot returns the folder that holds the groups, as a prefix of names, and the metadata
// entry if there is one. Without it, the root is the folder two levels above most files.
func findRoot(files []entry) (root string, metadata *entry) {
	for _, format := range []Format{Current, Old} {
		for i, f := range files {
			if dir, base := path.Split(f.name); base == format.metadataName() && (metadata == nil || len(dir) < len(root)) {
				root = dir
				metadata = &files[i]
			}
		}
	}
	if metadata != nil {
		return root, metadata
	}
	votes := map[string]int{}
	for _, f := range files {
		if group := path.Dir(f.name); group != "." {
			dir, _ := path.Split(group)
			votes[dir]++
			if votes[dir] > votes[root] || votes[dir] == votes[root] && len(dir) < len(root) {
				root = dir
			}
		}
	}
	return root, nil
}

// candidates returns the files whose paths name configurations, also by their entry names.
func (r *reader) candidates(files []entry, root string, metadata *entry) (found []Config, byName map[string]entry) {
	byName = map[string]entry{}
	for _, f := range files {
		name, inside := strings.CutPrefix(f.name, root)
		group, dataID, _ := strings.Cut(name, "/")
		switch err := configs.CheckKey(catalog.Key{Group: group, DataID: dataID}); {
		case metadata != nil && f.File == metadata.File:
		case !inside || strings.Count(name, "/") != 1:
			r.skip(f.name, phrase.New("entry-path-invalid", "its path is not GROUP/DATAID", "路径不是“分组/Data ID”的形式"))
		case err != nil:
			r.skip(f.name, phrase.Of(err))
		case byName[name].File != nil:
			r.skip(f.name, phrase.New("entry-twice", "an earlier entry has the same name", "与前面的文件同名"))
		default:
			byName[name] = f
			found = append(found, Config{Group: group, DataID: dataID})
		}
	}
	return found, byName
}

// described returns the configurations that have both a file and an item in the metadata.
func (r *reader) described(ctx context.Context, metadata string, found []Config, byName map[string]entry) ([]Config, error) {
	values := syntax.Items(metadata)
	if values > syntax.MaxItems+15*len(found) {
		return nil, fmt.Errorf("%w: it is too large for an archive of %d entries", ErrMetadata, len(found))
	}
	// The parser's memory is free again before the contents are unpacked.
	if err := budget.Reserve(ctx, syntax.Memory(values, len(metadata))); err != nil {
		return nil, err
	}
	var items []Config
	err := budget.Compute(ctx, budget.Cost{Input: int64(len(metadata))}, func() (err error) {
		items, err = decodeCurrent(metadata)
		return err
	})
	if err != nil {
		return nil, err
	}
	var both []Config
	listed := map[string]bool{}
	for _, c := range items {
		switch name := c.entryName(); {
		case listed[name]:
			r.skip(name, phrase.New("entry-listed-twice", ".metadata.yml lists it twice; the first entry is used",
				".metadata.yml 两次列出该文件，以第一项为准"))
		case byName[name].File == nil:
			r.skip(name, phrase.New("entry-without-file", ".metadata.yml lists it, but there is no such file",
				".metadata.yml 列出了该文件，但文件不存在"))
		default:
			listed[name] = true
			both = append(both, c)
		}
	}
	for _, c := range found {
		if name := c.entryName(); !listed[name] {
			r.skip(byName[name].name, phrase.New("entry-unlisted", ".metadata.yml does not list it", ".metadata.yml 中没有列出该文件"))
		}
	}
	return both, nil
}

// add unpacks the content of c.
func (r *reader) add(ctx context.Context, c Config, f entry) (err error) {
	if f.UncompressedSize64 > uint64(r.limits.Content) {
		r.skip(f.name, phrase.New("entry-too-large", "it has %{n}d bytes, and the limit is %{limit}d",
			"有 {n} 字节，最多 {limit} 字节", f.UncompressedSize64, r.limits.Content))
		return nil
	}
	if c.Content, err = r.text(ctx, f, r.limits.Content); err != nil {
		return err
	}
	if key, ok := strings.CutPrefix(f.Comment, dataKeyPrefix); ok {
		c.DataKey = cmp.Or(c.DataKey, key)
	}
	if c.DataKey != "" && c.encryptedMD5 != "" && c.encryptedMD5 != catalog.Sum(c.Content).String() {
		return fmt.Errorf("%w: %.300q was exported as cipher text and has changed since, so its data key no longer fits. "+
			"To store clear text, remove its encryptedDataKey from %s", ErrMetadata, f.name, Current.metadataName())
	}
	c.encryptedMD5 = ""
	if strings.TrimSpace(c.Content) == "" {
		r.skip(f.name, phrase.New("entry-empty", "it is empty", "内容为空"))
	} else {
		r.Configs = append(r.Configs, c)
	}
	return nil
}

// text unpacks an entry. Package zip refuses one that is longer than it declares.
func (r *reader) text(ctx context.Context, f entry, limit int64) (string, error) {
	if f.UncompressedSize64 > uint64(limit) {
		return "", fmt.Errorf("%w: %.300q has %d bytes, and the limit is %d", ErrTooLarge, f.name, f.UncompressedSize64, limit)
	}
	r.unpacked += int64(f.UncompressedSize64)
	if r.unpacked > r.limits.Total {
		return "", phrase.Errorf("archive-too-large", "%w: it unpacks to more than %{limit}d bytes; split it",
			"解压后超过 {limit} 字节，请拆分。", ErrTooLarge, r.limits.Total)
	}
	if f.Flags&1 != 0 {
		return "", phrase.Errorf("archive-encrypted", "%w: %{name}.300q is encrypted; pack it without a password",
			"{name} 已加密，请不带密码重新打包。", ErrUnreadable, f.name)
	}
	var text string
	err := budget.Compute(ctx, budget.Cost{Input: int64(f.UncompressedSize64 + f.CompressedSize64)}, func() (err error) {
		text, err = f.unpack()
		return err
	})
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return "", err
	}
	if strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff") {
		converted, err := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().String(text)
		if err == nil && !strings.ContainsAny(converted, "\uFFFD\x00") {
			return converted, nil
		}
	}
	number := 0
	for line := range strings.Lines(text) {
		number++
		if !utf8.ValidString(line) {
			return "", phrase.Errorf("archive-not-utf8", "%w: line %{line}d of %{name}.300q; save the file as UTF-8",
				"{name} 的第 {line} 行不是 UTF-8 编码，请将文件另存为 UTF-8。", ErrEncoding, number, f.name)
		}
	}
	return text, nil
}

// unpack returns the bytes of an entry whose size was checked.
func (f entry) unpack() (string, error) {
	var text strings.Builder
	text.Grow(int(f.UncompressedSize64))
	source, err := f.Open()
	if err == nil {
		_, err = io.CopyBuffer(&text, source, make([]byte, min(f.UncompressedSize64+1, 32<<10)))
		_ = source.Close()
	}
	if err != nil {
		return "", fmt.Errorf("%w: %.300q: %w", ErrUnreadable, f.name, err)
	}
	return text.String(), nil
}
