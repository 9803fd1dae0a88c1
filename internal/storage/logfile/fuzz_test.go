package logfile

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func seedEntries(first uint64) []*raft.Log {
	at := time.Unix(1_800_000_000, 5)
	return []*raft.Log{
		{Index: first, Term: 2, Type: raft.LogNoop, AppendedAt: at, Data: []byte{}},
		{Index: first + 1, Term: 2, Type: raft.LogCommand, AppendedAt: at, Extensions: []byte("b\x02"), Data: []byte("command")},
	}
}

func FuzzReadFrame(f *testing.F) {
	content := appendFrame(nil, 299, seedEntries(300))[frameHead:]
	f.Add(content)
	f.Add(content[:len(content)-1])
	f.Add([]byte{0})
	f.Fuzz(func(t *testing.T, content []byte) {
		got, err := readFrame(content)
		const smallestEntry = 6 // bytes
		if len(got.entries) > len(content)/smallestEntry+1 {
			t.Fatalf("%d bytes were decoded to %d entries", len(content), len(got.entries))
		}
		if err != nil {
			return
		}
		again, err := readFrame(appendFrame(nil, got.committed, got.entries)[frameHead:])
		if err != nil || !reflect.DeepEqual(again, got) {
			t.Fatalf("%+v came back as %+v, %v", got, again, err)
		}
	})
}

// seedJournal returns a journal with frames in both halves.
func seedJournal(f *testing.F, path string) []byte {
	f.Helper()
	j, err := openJournal(path, journalState{}, 256, false)
	if err != nil {
		f.Fatal(err)
	}
	for n := range uint64(4) {
		if n == 2 {
			j.switchHalf()
		}
		if err := j.write(appendFrame(nil, 2*n, seedEntries(2*n+1))); err != nil {
			f.Fatal(err)
		}
	}
	if err := j.close(); err != nil {
		f.Fatal(err)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		f.Fatal(err)
	}
	return data
}

// Whatever a journal has, only frames of its last two rounds are returned, in order, and only what the file has.
func FuzzReadJournal(f *testing.F) {
	path := filepath.Join(f.TempDir(), JournalName)
	sound := seedJournal(f, path)
	f.Add(sound)
	f.Add(sound[:300])
	f.Add(bytes.Replace(sound, []byte("command"), []byte("damaged"), 1))
	f.Fuzz(func(t *testing.T, data []byte) {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		frames, state, err := readJournal(path)
		round := state.round
		if bytes.Equal(data, sound) && len(frames) != 5 { // the first one is that of the reset
			t.Fatalf("a sound journal has %d frames, %v", len(frames), err)
		}
		if len(frames) > len(data)/frameHead {
			t.Fatalf("%d bytes were decoded to %d frames", len(data), len(frames))
		}
		for n, got := range frames {
			if round-got.round > 1 || n > 0 && got.round < frames[n-1].round {
				t.Fatalf("frame %d has the round %d, and the last round is %d", n, got.round, round)
			}
			for _, e := range got.entries {
				if !bytes.Contains(data, e.Data) {
					t.Fatalf("the file lacks the data %q of entry %d", e.Data, e.Index)
				}
			}
		}
	})
}

// Stored extensions are accepted only with their checksum, whatever their length.
func FuzzUnseal(f *testing.F) {
	f.Add([]byte("command"), []byte(nil))
	f.Add([]byte("command"), []byte("\x07\x00\x00\x00\x00\x00\x00\x00b\x02"))
	f.Fuzz(func(t *testing.T, data, rest []byte) {
		entry := raft.Log{Index: 8, Term: 2, Data: data, Extensions: rest}
		arbitrary := entry
		_ = unseal(8, &arbitrary) // must not panic
		entry.Extensions = seal(&entry, rest)
		damaged := entry
		damaged.Extensions = bytes.Clone(entry.Extensions)
		damaged.Extensions[len(damaged.Extensions)-1] ^= 1
		if unseal(8, &damaged) == nil {
			t.Fatal("a changed bit was not noticed")
		}
		if err := unseal(8, &entry); err != nil || !bytes.Equal(entry.Extensions, rest[min(8, len(rest)):]) {
			t.Fatalf("%q came back as %q, %v", rest, entry.Extensions, err)
		}
	})
}
