package backups

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/backups/location"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// write makes a backup with the given number, checks it, and completes it with its manifest.
func (s *Scheduler) write(ctx context.Context, p *place, number int64, origin Origin) (entry, manifest, error) {
	made := s.now().UTC().Truncate(time.Millisecond)
	e := entry{backupID: backupID{time: made, cluster: s.lineID(p), number: number}, suffix: p.suffix()}
	m, err := s.writeFiles(ctx, p, e, origin)
	if err != nil {
		// Repeated attempts must not fill the location. If this fails too, the file goes after the next
		// good backup.
		ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
		defer cancel()
		_ = p.store.Remove(ctx, e.file())
	}
	e.size = m.Bytes
	if err == nil {
		e.modified, _ = modifiedAt(ctx, p.store, e.file()) // without the time, the next visit reads the backup again
	}
	return e, m, err
}

// cleanupTimeout limits how long the removal of a failed backup delays the report of the failure.
const cleanupTimeout = 5 * time.Second

func (s *Scheduler) writeFiles(ctx context.Context, p *place, e entry, origin Origin) (manifest, error) {
	m := manifest{
		Site: p.Site, Recipients: RecipientHints(p.Recipients), RestoredFrom: origin, Clustered: s.deps.Others != nil,
		Host: s.deps.Host(), Earlier: p.Line.Earlier, Replaces: p.Line.Replaces, PartedFrom: p.Line.partedFrom(),
	}
	hash := sha256.New()
	var size byteCounter
	err := p.store.Put(ctx, e.file(), func(file io.Writer) error {
		return p.recipients.Encrypt(io.MultiWriter(file, hash, &size), func(plain io.Writer) (err error) {
			m.Digest, m.Contents, err = s.deps.Data.Backup(newPacedWriter(plain))
			return err
		})
	})
	if err != nil {
		return m, err
	}
	m.Untouched = s.untouched != "" && m.Digest == s.untouched
	m.Bytes = int64(size)
	m.SHA256 = hex.EncodeToString(hash.Sum(nil))
	if err := readBack(ctx, p.store, e, m); err != nil {
		return m, fmt.Errorf("check %s after writing it: %w", e.file(), err)
	}
	return m, p.store.Put(ctx, e.fileName(manifestSuffix), func(file io.Writer) error {
		encoder := json.NewEncoder(file)
		encoder.SetIndent("", "  ")
		return encoder.Encode(m)
	})
}

// modifiedAt returns when the leader's newest backup was last written.
func modifiedAt(ctx context.Context, store location.Reader, name string) (time.Time, error) {
	files, err := store.List(ctx, name)
	if err != nil {
		return time.Time{}, err
	}
	i := slices.IndexFunc(files, func(f location.File) bool { return f.Name == name })
	if i < 0 {
		return time.Time{}, phrase.Errorf("backup-missing", "%{location}s does not have the leader's newest backup",
			"{location} 中没有 Leader 最新的备份。", store)
	}
	return files[i].Modified, nil
}

// readBack compares the stored bytes with those that were written. The server has no private key,
// so it cannot look further into an encrypted backup.
func readBack(ctx context.Context, store location.Reader, e entry, m manifest) error {
	file, err := store.Get(ctx, e.file())
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = io.Copy(newPacedWriter(io.Discard), newVerifier(file, m))
	return err
}

// A backup pauses after each burst of work. Requests then wait at most for one burst, even on a server
// with one processor.
const (
	burstTime = 500 * time.Microsecond
	pauseTime = time.Millisecond
)

// pacedWriter pauses its caller between bursts.
type pacedWriter struct {
	w     io.Writer
	began time.Time // of the present burst
}

func newPacedWriter(w io.Writer) *pacedWriter { return &pacedWriter{w: w, began: time.Now()} }

func (p *pacedWriter) Write(data []byte) (int, error) {
	if time.Since(p.began) >= burstTime {
		time.Sleep(pauseTime)
		p.began = time.Now()
	}
	return p.w.Write(data)
}

// byteCounter counts the bytes that are written to it.
type byteCounter int64

func (c *byteCounter) Write(p []byte) (int, error) {
	*c += byteCounter(len(p))
	return len(p), nil
}

// removeOld removes this cluster's expired and incomplete backups. written has just been checked, and
// before is what the location had until then.
func (s *Scheduler) removeOld(ctx context.Context, store location.Store, before listing, written entry) error {
	// A higher number belongs to a later leader, which may be writing now. A plain file among encrypted
	// backups is a copy that somebody has decrypted.
	isLeftover := func(name string) bool {
		id, suffix, ok := parseName(name)
		return ok && id.cluster == written.cluster && id.number <= written.number && (suffix == written.suffix || suffix == manifestSuffix)
	}
	var names []string
	for _, e := range expired(append(slices.Clone(before.clusters[written.cluster]), written)) {
		names = append(names, e.fileName(manifestSuffix), e.file())
	}
	for _, name := range before.incomplete {
		if isLeftover(name) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if err := store.Remove(ctx, name); err != nil {
			return err
		}
	}
	// Not every store can list unfinished uploads, and not every key may.
	if err := store.RemoveUnfinished(ctx, isLeftover); err != nil && !errors.Is(err, context.Canceled) {
		s.log.Debug("cannot delete unfinished backups", "err", err)
	}
	return nil
}
