package backups

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backups/location"
)

// The parts of file names.
const (
	namePrefix      = "rollcall-"
	nameTime        = "20060102T150405.000Z"
	plainSuffix     = ".backup"
	encryptedSuffix = ".backup.age"
	manifestSuffix  = ".json"
)

var namePattern = regexp.MustCompile(`^rollcall-(\d{8}T\d{6}\.\d{3}Z)-([\w-]+)-([1-9]\d{0,17})(\.backup|\.backup\.age|\.json)$`)

// backupID is what the names of a backup's files have in common.
type backupID struct {
	time    time.Time // in UTC, without a monotonic reading, so that IDs can be compared
	cluster string
	number  int64
}

func (id backupID) fileName(suffix string) string {
	return fmt.Sprintf("%s%s-%s-%d%s", namePrefix, id.time.Format(nameTime), id.cluster, id.number, suffix)
}

// parseName reverses [backupID.fileName]. ok is false for all other names.
func parseName(name string) (id backupID, suffix string, ok bool) {
	match := namePattern.FindStringSubmatch(name)
	if match == nil {
		return id, "", false
	}
	made, timeErr := time.Parse(nameTime, match[1])
	number, numberErr := strconv.ParseInt(match[3], 10, 64)
	return backupID{time: made, cluster: match[2], number: number}, match[4], timeErr == nil && numberErr == nil
}

// entry is a backup that has both of its files.
type entry struct {
	backupID
	suffix   string
	size     int64
	modified time.Time
}

func (e entry) file() string { return e.fileName(e.suffix) }

// listing is what a location contains.
type listing struct {
	// clusters has the backups of each cluster, oldest first.
	clusters map[string][]entry
	// incomplete has the files that lack their counterpart.
	incomplete []string
	// lastNumbers has the highest number of each cluster, including incomplete backups.
	lastNumbers map[string]int64
}

func readListing(ctx context.Context, store location.Reader) (listing, error) {
	files, err := store.List(ctx, namePrefix)
	if err != nil {
		return listing{}, err
	}
	exists := make(map[string]bool, len(files))
	for _, file := range files {
		exists[file.Name] = true
	}
	l := listing{clusters: map[string][]entry{}, lastNumbers: map[string]int64{}}
	for _, file := range files {
		id, suffix, ok := parseName(file.Name)
		if !ok {
			continue
		}
		l.lastNumbers[id.cluster] = max(l.lastNumbers[id.cluster], id.number)
		hasEncrypted := exists[id.fileName(encryptedSuffix)]
		switch {
		case suffix == plainSuffix && hasEncrypted: // a copy that somebody has decrypted
		case suffix != manifestSuffix && exists[id.fileName(manifestSuffix)]:
			l.clusters[id.cluster] = append(l.clusters[id.cluster], entry{backupID: id, suffix: suffix, size: file.Size, modified: file.Modified})
		case suffix != manifestSuffix, !hasEncrypted && !exists[id.fileName(plainSuffix)]:
			l.incomplete = append(l.incomplete, file.Name)
		}
	}
	for _, entries := range l.clusters {
		slices.SortFunc(entries, func(a, b entry) int { return cmp.Or(cmp.Compare(a.number, b.number), a.time.Compare(b.time)) })
	}
	return l, nil
}

// newest returns the newest backup of a cluster.
func (l listing) newest(cluster string) (newest entry, found bool) {
	entries := l.clusters[cluster]
	if len(entries) == 0 {
		return entry{}, false
	}
	return entries[len(entries)-1], true
}

// manifest describes a backup to readers without its key.
type manifest struct {
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"` // of the stored file
	// Digest identifies the state in the backup; see [Data].
	Digest       string               `json:"digest"`
	Site         string               `json:"site,omitempty"`
	Recipients   []string             `json:"recipients,omitempty"`
	Contents     opsv1.BackupContents `json:"contents"`
	RestoredFrom Origin               `json:"restoredFrom,omitzero"`
	// Clustered is true if a member of a cluster wrote the backup.
	Clustered bool `json:"clustered,omitempty"`
	// Host names the server that wrote the backup.
	Host string `json:"host,omitempty"`
	// Untouched is true if nothing was changed since the first start of that server.
	Untouched bool `json:"untouched,omitempty"`
	// Earlier and Replaces are those of the [Line]. PartedFrom is the line that another copy of the data has gone on with.
	Earlier    []string         `json:"earlier,omitempty"`
	Replaces   map[string]int64 `json:"replaces,omitempty"`
	PartedFrom string           `json:"partedFrom,omitempty"`
}

// Origin says that a cluster was started from a backup of another one.
type Origin struct {
	// Cluster made the backup, and Time is when it was restored.
	Cluster string    `json:"cluster"`
	Time    time.Time `json:"time"`
	// Made is when the backup was made. It is zero if an earlier version has restored it.
	Made time.Time `json:"made,omitzero"`
	// Digest identifies the state right after the restore. It is empty if an earlier version has restored it.
	Digest string `json:"digest,omitempty"`
	// Encrypted is true if the backup was encrypted.
	Encrypted bool `json:"encrypted,omitempty"`
}

// maxManifest is the largest manifest that is read, in bytes.
const maxManifest = 1 << 20

// errDamaged is wrapped by the errors for files that can be read, but are not what was written.
var errDamaged = errors.New("is damaged")

// readManifest returns the manifest of a backup, and checks the size of the backup against it.
func readManifest(ctx context.Context, store location.Reader, e entry) (m manifest, err error) {
	name := e.fileName(manifestSuffix)
	file, err := store.Get(ctx, name)
	if err != nil {
		return m, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxManifest))
	if err != nil {
		return m, fmt.Errorf("read %s: %w", name, err)
	}
	if json.Unmarshal(text, &m) != nil || m.SHA256 == "" {
		return manifest{}, fmt.Errorf("the manifest %s %w", name, errDamaged)
	}
	if m.Bytes != e.size {
		return m, fmt.Errorf("the file %w: it has %d bytes instead of %d", errDamaged, e.size, m.Bytes)
	}
	return m, nil
}

func describe(e entry, m manifest) opsv1.StoredBackup {
	return opsv1.StoredBackup{
		File: e.file(), Time: e.time.UnixMilli(), Bytes: e.size, Encrypted: e.suffix == encryptedSuffix,
		Cluster: e.cluster, Site: m.Site, Host: label(m.Host), RestoredFrom: m.RestoredFrom.Cluster, Contents: m.Contents,
	}
}

// parallelReads is the number of manifests that [List] reads at the same time.
const parallelReads = 8

// List returns the backups of all clusters in a location, oldest first.
func List(ctx context.Context, store location.Reader) (opsv1.StoredBackups, error) {
	return list(ctx, store, func(entry, manifest) error { return nil })
}

// Verify is like [List], but reads each backup and compares it with its checksum. With an identity
// file, it also decrypts the encrypted ones. A backup for another key is no fault if the identity decrypts a
// later one, as after a rotation.
func Verify(ctx context.Context, store location.Reader, identityFile string) (opsv1.StoredBackups, error) {
	if identityFile != "" {
		if _, err := readIdentities(identityFile); err != nil {
			return opsv1.StoredBackups{}, err
		}
	}
	result, err := list(ctx, store, func(e entry, m manifest) error {
		if err := readBack(ctx, store, e, m); err != nil || identityFile == "" || e.suffix != encryptedSuffix {
			return err
		}
		file, err := store.Get(ctx, e.file())
		if err != nil {
			return err
		}
		defer file.Close()
		plain, err := decrypt(bufio.NewReader(file), identityFile)
		if err == nil {
			_, err = io.Copy(io.Discard, plain)
		}
		return err
	})
	result.Verified = true
	if identityFile != "" {
		excuseEarlierKeys(result.Backups)
	}
	return result, err
}

// excuseEarlierKeys removes the errors of the backups for other keys that precede a decrypted one. The other
// backups for other keys are faults.
func excuseEarlierKeys(list []opsv1.StoredBackup) {
	decrypted := false
	for i := range slices.Backward(list) {
		b := &list[i]
		decrypted = decrypted || b.Encrypted && b.Error == ""
		b.EarlierKey = b.EarlierKey && decrypted
		if b.EarlierKey {
			b.Error = ""
		}
	}
}

// list implements [List]. check is called for each backup with a good manifest.
func list(ctx context.Context, store location.Reader, check func(entry, manifest) error) (opsv1.StoredBackups, error) {
	result := opsv1.StoredBackups{Location: store.String()}
	l, err := readListing(ctx, store)
	if err != nil {
		return result, err
	}
	var entries []entry
	for _, cluster := range l.clustersByAge() {
		entries = append(entries, l.clusters[cluster]...)
	}
	result.Backups = make([]opsv1.StoredBackup, len(entries))
	var reads errgroup.Group
	reads.SetLimit(parallelReads)
	for i, e := range entries {
		reads.Go(func() error {
			m, err := readManifest(ctx, store, e)
			if err == nil {
				err = check(e, m)
			}
			result.Backups[i] = describe(e, m)
			if err != nil {
				result.Backups[i].Error = err.Error()
				result.Backups[i].EarlierKey = errors.Is(err, errOtherKey)
			}
			return ctx.Err()
		})
	}
	return result, reads.Wait()
}

// clustersByAge returns the clusters in the order of their newest backups.
func (l listing) clustersByAge() []string {
	var clusters []string
	for cluster := range l.clusters {
		clusters = append(clusters, cluster)
	}
	slices.SortFunc(clusters, func(a, b string) int {
		newestA, _ := l.newest(a)
		newestB, _ := l.newest(b)
		return cmp.Or(newestA.time.Compare(newestB.time), cmp.Compare(a, b))
	})
	return clusters
}
