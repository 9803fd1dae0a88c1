package logfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

func fileEntries(first uint64, count, size int) []raft.Log {
	entries := make([]raft.Log, count)
	for i := range entries {
		entries[i] = raft.Log{
			Index: first + uint64(i), Term: 3, Data: bytes.Repeat([]byte{byte(i)}, size), Extensions: []byte("sum"), AppendedAt: time.Unix(1e9, int64(i)).UTC(),
		}
	}
	return entries
}

// filledLogFile returns a file with count entries of 1 KiB, written a hundred at a time.
func filledLogFile(t *testing.T, count int) *database {
	t.Helper()
	f, err := openDatabase(filepath.Join(t.TempDir(), Name), false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.close() })
	for first := 1; first <= count; first += 100 {
		if err := f.write(fileEntries(uint64(first), 100, 1<<10)); err != nil {
			t.Fatal(err)
		}
	}
	return f
}

// Released versions wrote the file with raft-boltdb. Its version 2.3.1 has written testdata/raft-boltdb.db,
// with the entries and the term of this test.
func TestLogFileHasTheFormatOfRaftBoltDB(t *testing.T) {
	entries, term := fileEntries(1, 2, 5000), binary.BigEndian.AppendUint64(nil, 7)
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	stored, err := openDatabase(filepath.Join(dir, "raft-boltdb.db"), false)
	if err != nil {
		t.Fatal(err)
	}
	got := make([]raft.Log, len(entries))
	gotTerm, err := stored.value([]byte(TermKey))
	if err := errors.Join(err, stored.read(1, &got[0]), stored.read(2, &got[1])); err != nil {
		t.Error(err)
	}
	if _, err := stored.value([]byte("b")); err == nil || err.Error() != "not found" { // the library compares the text
		t.Errorf("a missing value: %v", err)
	}
	if err := stored.read(3, new(raft.Log)); err != raft.ErrLogNotFound { //nolint:errorlint // as the library compares it
		t.Errorf("a missing entry: %v", err)
	}
	want := contentOf(t, stored)
	if err := stored.close(); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(gotTerm, term) || !reflect.DeepEqual(got, entries) { // the file is no longer mapped, so these are copies
		t.Errorf("got the term %v and the entries %.300v", gotTerm, got)
	}

	written := filledLogFile(t, 0)
	if err := errors.Join(written.write(entries), written.setValue([]byte(TermKey), term)); err != nil {
		t.Fatal(err)
	}
	if got := contentOf(t, written); !maps.Equal(got, want) {
		t.Errorf("wrote %.100q, want %.100q", got, want)
	}
}

// contentOf returns the stored bytes of all values, by bucket and key.
func contentOf(t *testing.T, f *database) map[string]string {
	t.Helper()
	content := map[string]string{}
	err := f.db.View(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(name []byte, bucket *bbolt.Bucket) error {
			return bucket.ForEach(func(key, value []byte) error {
				content[string(name)+"/"+string(key)] = string(value)
				return nil
			})
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func TestLogFileDeletes(t *testing.T) {
	const count = 3 * maxMapped >> 10 / 100 * 100
	f := filledLogFile(t, count)
	if err := errors.Join(f.trim(count-500), f.remove(count-9, count)); err != nil {
		t.Fatal(err)
	}
	first, errFirst := f.firstIndex()
	last, errLast := f.lastIndex()
	if first != count-499 || last != count-10 || errFirst != nil || errLast != nil {
		t.Errorf("the file has the entries %d to %d (%v, %v), want %d to %d", first, last, errFirst, errLast, count-499, count-10)
	}
}

func TestLogFileIsNotKeptResident(t *testing.T) {
	const count = 10 * maxMapped >> 10 / 100 * 100
	f := filledLogFile(t, count)
	for index := range uint64(count) {
		if err := f.read(index+1, new(raft.Log)); err != nil {
			t.Fatal(err)
		}
	}
	mappings, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Skip("needs Linux:", err)
	}
	_, rest, _ := strings.Cut(string(mappings), f.db.Path())
	_, rest, _ = strings.Cut(rest, "Rss:")
	if kib, err := strconv.Atoi(strings.Fields(rest)[0]); err != nil || kib<<10 > 5*maxMapped {
		t.Errorf("%d KiB of a file with %d KiB of entries are resident (%v)", kib, count, err)
	}
}
