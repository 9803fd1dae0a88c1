package logfile

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"
)

const testHalf = 4 << 10

func openTestJournal(t *testing.T) *journal {
	t.Helper()
	j, err := openJournal(filepath.Join(t.TempDir(), JournalName), journalState{}, testHalf, true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { j.close() })
	return j
}

func writeFrame(t *testing.T, j *journal, entries []*raft.Log) {
	t.Helper()
	frame := appendFrame(nil, 7, entries)
	if !j.fits(frame) {
		t.Fatal("the half is full")
	}
	if err := j.write(frame); err != nil {
		t.Fatal(err)
	}
}

// journaled returns the entries of a journal as text.
func journaled(t *testing.T, path string) string {
	t.Helper()
	frames, _, err := readJournal(path)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, f := range frames {
		if f.committed != 7 && len(f.entries) > 0 {
			t.Errorf("committed = %d, want 7", f.committed)
		}
		for _, e := range f.entries {
			all = append(all, string(e.Data))
		}
	}
	return strings.Join(all, ", ")
}

func TestJournal(t *testing.T) {
	j := openTestJournal(t)
	check := func(want string) {
		t.Helper()
		if got := journaled(t, j.path); got != want {
			t.Errorf("the journal has %q, want %q", got, want)
		}
	}
	check("")
	writeFrame(t, j, entries(1, 2, 1))
	writeFrame(t, j, entries(3, 3, 1))
	check("1 of term 1, 2 of term 1, 3 of term 1")
	j.switchHalf()
	check("1 of term 1, 2 of term 1, 3 of term 1")
	writeFrame(t, j, entries(4, 4, 1))
	check("1 of term 1, 2 of term 1, 3 of term 1, 4 of term 1")
	j.switchHalf()
	writeFrame(t, j, entries(5, 5, 2)) // in place of 1 and 2; the frame of 3 is outdated
	check("4 of term 1, 5 of term 2")
	if err := j.reset(); err != nil {
		t.Fatal(err)
	}
	check("")
	writeFrame(t, j, entries(6, 6, 2))
	check("6 of term 2")
}

// TestJournalEndsAnywhere truncates the last write at every byte. It must be ignored, as
// no caller was told that it succeeded.
func TestJournalEndsAnywhere(t *testing.T) {
	j := openTestJournal(t)
	writeFrame(t, j, entries(1, 1, 1))
	start := int64(j.round%2)*testHalf + j.at
	writeFrame(t, j, entries(2, 2, 1))
	end := int64(j.round%2)*testHalf + j.at
	whole, err := os.ReadFile(j.path)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), JournalName)
	for at := start; at < end-frameAlign; at++ {
		cut := slices.Clone(whole)
		clear(cut[at:end])
		if err := os.WriteFile(path, cut, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := journaled(t, path); got != "1 of term 1" {
			t.Fatalf("with %d bytes of the last write the journal has %q", at-start, got)
		}
	}
}

// flip changes one byte of a file. A second call restores it.
func flip(t *testing.T, path string, at int) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	data[at] ^= 0x5A
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestDamagedJournal changes single bytes of a write that others follow.
func TestDamagedJournal(t *testing.T) {
	j := openTestJournal(t)
	writeFrame(t, j, entries(1, 1, 1))
	begin := int(int64(j.round%2)*testHalf + j.at)
	writeFrame(t, j, entries(2, 2, 1))
	writeFrame(t, j, entries(3, 3, 1))
	for _, at := range []int{0, 5, 9, 13, frameHead + 3} {
		flip(t, j.path, begin+at)
		var found Findings
		if err := found.addJournal(j.path, 0); err == nil || !strings.Contains(err.Error(), "log.journal is damaged: entry 2 is missing") {
			t.Errorf("byte %d of the second write changed: %v", at, err)
		}
		flip(t, j.path, begin+at)
	}
	if got := journaled(t, j.path); got != "1 of term 1, 2 of term 1, 3 of term 1" {
		t.Errorf("the journal has %q", got)
	}
}

// TestLogWithJournal makes random changes, and restarts after crashes, and compares the log
// with a list.
func TestLogWithJournal(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			dir := t.TempDir()
			var applied atomic.Uint64
			open := func() *Store {
				s, err := Open(dir, Options{Applied: &applied, Simulated: true})
				if err != nil {
					t.Fatal(err)
				}
				return s
			}
			s := open()
			first := uint64(1)
			last := uint64(0)
			term := uint64(1)
			want := map[uint64]uint64{} // terms by index
			setTerm := func() {
				if err := s.SetValue([]byte(TermKey), binary.BigEndian.AppendUint64(nil, term)); err != nil {
					t.Fatal(err)
				}
			}
			setTerm()
			for range 150 {
				switch random.IntN(20) {
				case 0: // a new leader replaces the end of the log
					if last > first {
						from := first + 1 + random.Uint64N(last-first)
						if err := s.Remove(from, last); err != nil {
							t.Fatal(err)
						}
						last = from - 1
					}
					term++
					setTerm()
				case 1: // a snapshot has the beginning
					if last > first+10 {
						to := first + random.Uint64N(last-first-5)
						if err := s.Trim(to); err != nil {
							t.Fatal(err)
						}
						first = to + 1
					}
				case 2:
					s = crash(t, s, &dir, first-1, open)
				default:
					batch := entries(last+1, last+1+random.Uint64N(4), term)
					for _, e := range batch {
						e.Data = append(e.Data, make([]byte, random.IntN(6000))...)
						e.Extensions = indexKey(e.Index)
						want[e.Index] = term
					}
					if err := s.Append(batch); err != nil {
						t.Fatal(err)
					}
					last = batch[len(batch)-1].Index
				}
				checkEntries(t, s, first, last, want)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			s = open()
			checkEntries(t, s, first, last, want)
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// crash continues with a copy of the files of a log that is open.
func crash(t *testing.T, s *Store, dir *string, snapshot uint64, open func() *Store) *Store {
	t.Helper()
	s.tail.writing.Lock()
	if err := s.tail.finishMove(); err != nil { // a copy of a file that changes would be useless
		t.Fatal(err)
	}
	copied := t.TempDir()
	if err := os.CopyFS(copied, os.DirFS(*dir)); err != nil {
		t.Fatal(err)
	}
	*dir = copied
	_, last := s.tail.bounds()
	s.tail.writing.Unlock()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	found, err := Inspect(copied, snapshot)
	if err != nil || last > 0 && found.Last != last {
		t.Fatalf("the files end at entry %d, %v, want %d", found.Last, err, last)
	}
	return open()
}

func checkEntries(t *testing.T, s *Store, first, last uint64, terms map[uint64]uint64) {
	t.Helper()
	from, err := s.FirstIndex()
	to, err2 := s.LastIndex()
	if err != nil || err2 != nil || to != last || last >= first && from != first {
		t.Fatalf("the log has the entries %d to %d (%v, %v), want %d to %d", from, to, err, err2, first, last)
	}
	for i := max(first, last-min(last, 20)); i <= last; i++ {
		var got raft.Log
		if err := s.Get(i, &got); err != nil {
			t.Fatalf("entry %d: %v", i, err)
		}
		if got.Index != i || got.Term != terms[i] || !slices.Equal(got.Extensions, indexKey(i)) || !strings.HasPrefix(string(got.Data), fmt.Sprintf("%d of term %d", i, terms[i])) {
			t.Fatalf("entry %d of term %d is %d of term %d with %d bytes", i, terms[i], got.Index, got.Term, len(got.Data))
		}
	}
}
