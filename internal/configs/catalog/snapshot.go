package catalog

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"unique"

	"github.com/rollcall-registry/rollcall/internal/deletions"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// A snapshot has the oldest format that no program would misread.
const (
	plainFormat = 1
	// erasedFormat has erased versions. Earlier releases would take them for empty contents, and roll back to them.
	erasedFormat = 2
	// convertedFormat is that of data format 9; see [Convert].
	convertedFormat = 3
)

// usedWithoutKeys is the last ID of a catalog that has never had a key, but has staged parts or was
// restored. Unlike an unused catalog, it writes a snapshot, because a member that installs a
// snapshot without configurations would keep its own.
const usedWithoutKeys = 1

// EmptyBackup is what a backup has in place of a catalog that writes none. Restoring it removes all
// configurations, whereas a backup of a version without configurations says nothing about them.
const EmptyBackup = `{"catalog":{"format":1,"lastId":1,"keys":0}}` + "\n"

// record is a line of a snapshot. One field is set. The first line has Catalog. Each Config is
// followed by its versions, and the parts of an upload are in order.
type record struct {
	Catalog *catalogRecord `json:"catalog,omitempty"`
	Config  *configRecord  `json:"config,omitempty"`
	Version *versionRecord `json:"version,omitempty"`
	Part    *partRecord    `json:"part,omitempty"`
}

type catalogRecord struct {
	Format int   `json:"format"`
	LastID int64 `json:"lastId"`
	Keys   int   `json:"keys"`

	Lost     LostRollbacks  `json:"lost,omitzero"`
	Deleted  deletions.List `json:"deleted,omitempty"`
	Erasures erasures       `json:"erasures,omitempty"`
}

type configRecord struct {
	Key
	ID       int64  `json:"id"`
	Created  int64  `json:"created"`
	Source   string `json:"source,omitempty"`
	Followed bool   `json:"followed,omitempty"`
	Own      bool   `json:"own,omitempty"`
	Last     int64  `json:"last"`
	Versions int    `json:"versions"`
	Bases    *Bases `json:"bases,omitempty"`
	// Only the form [Whole] has the use of a revision. After a restore, it is observed anew.
	Unused   int64 `json:"unused,omitempty"`
	WasNamed bool  `json:"wasNamed,omitempty"`
}

type versionRecord struct {
	ID       int64 `json:"id"`
	ConfigID int64 `json:"configId"`
	Number   int64 `json:"number"`
	At       int64 `json:"at"`
	Op       Op    `json:"op"`
	Gray     *Rule `json:"gray,omitempty"`
	Attributes
	Author      Author      `json:"author,omitzero"`
	Message     string      `json:"message,omitempty"`
	MessageCode phrase.Code `json:"messageCode,omitempty"`
	Warning     string      `json:"warning,omitempty"`
	WarningCode phrase.Code `json:"warningCode,omitempty"`
	CopyOf      int64       `json:"copyOf,omitempty"`
	Erased      bool        `json:"erased,omitempty"`
	WasSealed   bool        `json:"wasSealed,omitempty"`
	DataKey     string      `json:"dataKey,omitempty"`
	Content     string      `json:"content,omitempty"`
}

func (v *Version) record() versionRecord {
	return versionRecord{
		ID: v.ID, ConfigID: v.ConfigID, Number: v.Number, At: v.At, Op: v.Op, Gray: v.Gray, Attributes: v.Attributes(), Author: v.Author(),
		Message: v.Message, MessageCode: v.MessageCode, Warning: v.Warning, WarningCode: v.WarningCode, CopyOf: v.CopyOf,
		Erased: v.IsErased(), WasSealed: v.wasSealed, DataKey: v.DataKey, Content: v.Content,
	}
}

// version is the inverse of [Version.record].
func (r *versionRecord) version() *Version {
	v := &Version{
		ID: r.ID, ConfigID: r.ConfigID, Number: r.Number, At: r.At, Op: r.Op, Gray: r.Gray, Message: r.Message, MessageCode: r.MessageCode,
		Warning: r.Warning, WarningCode: r.WarningCode, wasSealed: r.WasSealed,
		CopyOf: r.CopyOf, DataKey: r.DataKey, Content: r.Content, attributes: unique.Make(r.Attributes), author: unique.Make(r.Author),
	}
	if r.Op != Deleted && !r.Erased {
		v.MD5 = Sum(v.Content)
	}
	return v
}

type partRecord struct {
	Upload string `json:"upload"`
	Data   []byte `json:"data"`
}

// Form says what [Catalog.Snapshot] writes.
type Form uint8

// The forms.
const (
	// Whole is the complete state.
	Whole Form = iota
	// Backup leaves out the staged parts, since nobody would commit them after a restore.
	Backup
	// Digest is like Backup, with the MD5 in place of each content. It cannot be restored.
	Digest
)

// Snapshot captures the state and returns a function that writes it as lines of JSON. Equal
// states give equal bytes. Capturing copies one pointer for each key, and the function may run
// while commands are applied. Snapshot returns nil if nothing was ever stored.
func (c *Catalog) Snapshot(form Form) func(io.Writer) error {
	unlock := c.lockSorted()
	configs := configsOf(c.sorted)
	uploads := maps.Clone(c.uploads)
	first := catalogRecord{Format: plainFormat, LastID: c.lastID, Keys: len(configs), Lost: c.lost}
	converted := c.converted
	first.Deleted = c.deleted
	if form != Digest {
		first.Erasures = maps.Clone(c.erasures)
	}
	unlock()
	if first.LastID == 0 || form != Whole && first.LastID == usedWithoutKeys {
		return nil
	}
	if form != Whole {
		uploads = nil
	}
	return func(w io.Writer) error {
		lines := newRecordWriter(w)
		header := first
		if converted {
			header.Format = convertedFormat
		} else if slices.ContainsFunc(configs, (*Config).hasErased) {
			header.Format = erasedFormat
		}
		lines.write(record{Catalog: &header})
		for _, c := range configs {
			head := &configRecord{Key: c.Key, ID: c.ID, Created: c.Created, Source: c.Source, Followed: c.Followed, Own: c.Own, Last: c.last, Versions: len(c.Versions)}
			head.Bases = c.Bases
			if form == Whole {
				head.Unused = c.unused
				head.WasNamed = c.wasNamed
			}
			lines.write(record{Config: head})
			for _, v := range c.Versions {
				r := v.record()
				if !converted {
					r.MessageCode = "" // the message has its facts, as at members of v1.4
				}
				if form == Digest {
					r.Content = v.MD5.String()
					r.WarningCode = "" // missing at members that stored the version before v0.4.0
				}
				lines.write(record{Version: &r})
			}
		}
		for _, upload := range slices.Sorted(maps.Keys(uploads)) {
			for _, data := range uploads[upload] {
				lines.write(record{Part: &partRecord{Upload: upload, Data: data}})
			}
		}
		return lines.err
	}
}

// Restore reads a snapshot. The returned function replaces the state with it.
func (c *Catalog) Restore(r io.Reader) (install func(), err error) {
	s, err := readState(newRecordReader(r))
	if err != nil {
		return nil, fmt.Errorf("read configurations: %w", err)
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.state = s
	}, nil
}

func readState(d *recordReader) (state, error) {
	s := newState()
	var first record
	switch err := d.read(&first); {
	case err != nil:
		return s, err
	case first.Catalog == nil:
		return s, errors.New("the first line is missing")
	case first.Catalog.Format < plainFormat || first.Catalog.Format > convertedFormat:
		return s, fmt.Errorf("they have format %d, and this version of Rollcall reads formats up to %d", first.Catalog.Format, convertedFormat)
	}
	s.lastID = first.Catalog.LastID
	s.lost = first.Catalog.Lost
	s.deleted = first.Catalog.Deleted
	s.converted = first.Catalog.Format == convertedFormat
	maps.Copy(s.erasures, first.Catalog.Erasures)
	for {
		var r record
		switch err := d.read(&r); {
		case errors.Is(err, io.EOF) && len(s.slots) != first.Catalog.Keys:
			return s, fmt.Errorf("found %d configurations, but the header lists %d", len(s.slots), first.Catalog.Keys)
		case errors.Is(err, io.EOF):
			s.sortSlots()
			s.noteUnrecordedErasures()
			return s, nil
		case err != nil:
			return s, err
		case r.Part != nil:
			s.uploads[r.Part.Upload] = append(s.uploads[r.Part.Upload], r.Part.Data)
		case r.Config != nil:
			config, err := readConfig(d, r.Config, s.converted)
			if err != nil {
				return s, fmt.Errorf("%s: %w", r.Config.Key, err)
			}
			s.put(config)
		default:
			return s, errors.New("a line contains an unknown type of record")
		}
	}
}

// readConfig reads the versions that follow r. The newest version of each release is its current
// one, because pruning takes the oldest first.
func readConfig(d *recordReader, r *configRecord, isConverted bool) (*Config, error) {
	c := &Config{Key: r.Canonical(), ID: r.ID, Created: r.Created, Source: r.Source, Followed: r.Followed, Own: r.Own, last: r.Last, unused: r.Unused, wasNamed: r.WasNamed}
	c.Bases = r.Bases
	for range r.Versions {
		var line record
		if err := d.read(&line); err != nil {
			return nil, err
		}
		r := line.Version
		if r == nil || !slices.Contains([]Op{Created, Updated, Deleted}, r.Op) {
			return nil, errors.New("a version is missing or damaged")
		}
		v := r.version()
		if !isConverted {
			v.readOldMessage(c.Key, false)
		}
		c.add(v)
	}
	return c, nil
}
