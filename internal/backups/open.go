package backups

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/backups/location"
)

// Source names a backup to restore.
type Source struct {
	// Location is a file, a folder, or the URL of a bucket or of a file in it.
	Location string
	// Until and Cluster choose among the backups in a folder or bucket. The default is the newest.
	Until   time.Time
	Cluster string
	// IdentityFile has the private key for an encrypted backup.
	IdentityFile string
	// Getenv provides the environment variables of AWS.
	Getenv func(string) string
}

// Backup is an open backup. Its reader returns the decrypted content, and an error instead of
// [io.EOF] if the file differs from its manifest.
type Backup struct {
	io.Reader
	// Name is the path or URL of the file.
	Name string
	// Size is the length of a plain local file, in bytes. It is -1 for all other backups.
	Size int64
	// Encrypted is true if the file is encrypted.
	Encrypted bool

	file  io.Closer
	store location.Store // nil for a local file
}

// Line returns the ID of the line to which the backup belongs, or "" if its name is not that of a scheduled one.
func (b *Backup) Line() string {
	id, _, _ := parseName(path.Base(filepath.ToSlash(b.Name))) // zero for other names
	return id.cluster
}

// Close closes the file.
func (b *Backup) Close() error {
	err := b.file.Close()
	if b.store != nil {
		b.store.Close()
	}
	return err
}

var errChoiceOfFile = errors.New("the restore source is a single file. A time or a cluster ID can only select a backup from a folder or bucket")

// Open finds a backup and opens it.
func Open(ctx context.Context, s Source) (*Backup, error) {
	backup, err := s.openStored(ctx)
	if err != nil {
		return nil, err
	}
	return backup.decrypted(s.IdentityFile)
}

// OpenStream is like [Open] for a stream, such as standard input. It does not use s.Location.
func OpenStream(r io.Reader, name string, s Source) (*Backup, error) {
	if s.chooses() {
		return nil, errChoiceOfFile
	}
	backup := &Backup{Reader: r, Name: name, file: io.NopCloser(r)}
	return backup.decrypted(s.IdentityFile)
}

func (b *Backup) decrypted(identityFile string) (*Backup, error) {
	stored := bufio.NewReader(b.Reader)
	plain, err := decrypt(stored, identityFile)
	if err != nil {
		_ = b.Close() // it was only read
		return nil, fmt.Errorf("%s: %w", b.Name, err)
	}
	b.Reader = plain
	b.Size = -1
	b.Encrypted = plain != stored
	if !b.Encrypted {
		b.Size = sizeOf(b.file)
	}
	return b, nil
}

// sizeOf returns the length of a regular local file, or -1.
func sizeOf(file io.Closer) int64 {
	local, ok := file.(*os.File)
	if !ok {
		return -1
	}
	info, err := local.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return -1
	}
	return info.Size()
}

func (s Source) chooses() bool { return s.Cluster != "" || !s.Until.IsZero() }

// openStored opens the backup without decrypting it.
func (s Source) openStored(ctx context.Context) (*Backup, error) {
	if !location.IsURL(s.Location) {
		info, err := os.Stat(s.Location)
		if err != nil || !info.IsDir() {
			return s.openFile()
		}
	}
	directory, name := splitURL(s.Location)
	store, err := location.Open(directory, s.Getenv)
	if err != nil {
		return nil, err
	}
	backup, err := s.openIn(ctx, store, name)
	if err != nil {
		store.Close()
	}
	return backup, err
}

func (s Source) openFile() (*Backup, error) {
	file, err := os.Open(s.Location)
	if err != nil {
		return nil, err
	}
	if s.chooses() {
		_ = file.Close() // it was not read
		return nil, errChoiceOfFile
	}
	return &Backup{Reader: file, Name: s.Location, file: file}, nil
}

// NamesFile reports whether a [Source.Location] is one backup instead of a folder or bucket.
func NamesFile(text string) bool {
	if location.IsURL(text) {
		_, name := splitURL(text)
		return name != ""
	}
	info, err := os.Stat(text)
	return err == nil && !info.IsDir()
}

// splitURL separates the name of a backup from the URL of its bucket. name is empty if text does not
// name a file in a bucket.
func splitURL(text string) (directory, name string) {
	base, options, hasOptions := strings.Cut(text, "?")
	directory, name = path.Split(base)
	isFile := strings.HasSuffix(name, plainSuffix) || strings.HasSuffix(name, ".age")
	if !location.IsURL(text) || !isFile || strings.HasSuffix(directory, "//") {
		return text, ""
	}
	if hasOptions {
		directory += "?" + options
	}
	return directory, name
}

// openIn opens the named file of a store, or chooses a backup if name is empty.
func (s Source) openIn(ctx context.Context, store location.Store, name string) (*Backup, error) {
	if name != "" {
		if s.chooses() {
			return nil, errChoiceOfFile
		}
		file, err := store.Get(ctx, name)
		if err != nil {
			return nil, err
		}
		return &Backup{Reader: file, Name: pathIn(store, name), file: file, store: store}, nil
	}
	chosen, err := choose(ctx, store, s.Cluster, s.Until)
	if err != nil {
		return nil, err
	}
	m, err := readManifest(ctx, store, chosen)
	if err != nil {
		return nil, fmt.Errorf("%s: %w; `rollcall backups` lists the earlier backups", pathIn(store, chosen.file()), err)
	}
	file, err := store.Get(ctx, chosen.file())
	if err != nil {
		return nil, err
	}
	return &Backup{Reader: newVerifier(file, m), Name: pathIn(store, chosen.file()), file: file, store: store}, nil
}

func pathIn(store location.Reader, name string) string {
	return strings.TrimSuffix(store.String(), "/") + "/" + name
}

var errChecksum = fmt.Errorf("the file %w: its SHA-256 checksum does not match", errDamaged)

// verifier reads a stored file, and returns an error at its end if it differs from the manifest.
type verifier struct {
	file io.Reader
	hash hash.Hash
	want string
}

func newVerifier(file io.Reader, m manifest) *verifier {
	// One more byte is enough to notice that the file is too long.
	return &verifier{file: io.LimitReader(file, m.Bytes+1), hash: sha256.New(), want: m.SHA256}
}

func (v *verifier) Read(p []byte) (int, error) {
	n, err := v.file.Read(p)
	v.hash.Write(p[:n])
	if errors.Is(err, io.EOF) && hex.EncodeToString(v.hash.Sum(nil)) != v.want {
		return n, errChecksum
	}
	return n, err
}
