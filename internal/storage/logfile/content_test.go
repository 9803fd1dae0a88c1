package logfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/test/seedtest"
)

// forge returns an intact frame, as a client could put it into a configuration.
func forge(round uint32, entries ...*raft.Log) []byte {
	frame := appendFrame(nil, 0, entries)
	copy(frame[4:], frameMagic)
	binary.LittleEndian.PutUint32(frame[8:], uint32(len(frame)-frameHead))
	binary.LittleEndian.PutUint32(frame[12:], round)
	binary.LittleEndian.PutUint32(frame, frameSum(frame))
	return frame
}

// atEveryAlignment repeats a frame, so that one copy is aligned wherever the result is stored.
func atEveryAlignment(frame []byte) []byte {
	return bytes.Repeat(append(slices.Clone(frame), make([]byte, aligned(len(frame))-len(frame)+1)...), frameAlign)
}

func (m *memberLog) journalBytes() []byte {
	m.t.Helper()
	data, err := os.ReadFile(filepath.Join(m.dir, JournalName))
	if err != nil {
		m.t.Fatal(err)
	}
	return data
}

// addUnchecked appends an entry to the journal whatever it contains, as earlier versions did.
func (m *memberLog) addUnchecked(e *raft.Log) {
	m.t.Helper()
	if err := m.tail.journal.write(appendFrame(nil, 0, []*raft.Log{e})); err != nil {
		m.t.Fatal(err)
	}
	m.tail.newer = append(m.tail.newer, e)
}

func (m *memberLog) restart() {
	m.t.Helper()
	if err := m.Close(); err != nil {
		m.t.Fatal(err)
	}
	m.open()
}

// hostileData returns ordinary data, data with frames of a journal, or data with a part of the magic.
func hostileData(random *rand.Rand, m *memberLog, index uint64) []byte {
	data := bytes.Repeat([]byte{'x'}, random.IntN(9000))
	round := m.tail.journal.round
	switch random.IntN(12) {
	case 0: // would outdate all true frames
		return append(data, atEveryAlignment(forge(round+4096))...)
	case 1: // would add an entry
		next := &raft.Log{Index: index + 1 + random.Uint64N(30), Term: 1, Data: []byte("forged")}
		return append(data, atEveryAlignment(forge(round+random.Uint32N(4), next))...)
	case 2: // the journal's own frames
		return append(data, m.journalBytes()[random.IntN(frameAlign):2000]...)
	case 3, 4:
		return bytes.Repeat([]byte(frameMagic[1:]+"x"), len(data)/4)
	case 5, 6, 7:
		return append(data, frameMagic[:1+random.IntN(3)]...)
	}
	return data
}

// TestContentIsNeverReadAsFrames stores entries that contain frames, across changes of the half, restarts and crashes.
func TestContentIsNeverReadAsFrames(t *testing.T) {
	for seed := range uint64(seedtest.Count(8)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			m := openMemberLog(t)
			var want [][]byte // entry n+1 has the data want[n]
			for step := range 200 {
				switch random.IntN(25) {
				case 0:
					m.restart()
				case 1, 2:
					m.Store = crash(t, m.Store, &m.dir, 0, func() *Store { m.open(); return m.Store })
				default:
					index := uint64(len(want) + 1)
					data := hostileData(random, m, index)
					if step%100 >= 50 && bytes.Contains(data, []byte(frameMagic)) { // let the journal change its half
						data = make([]byte, 9000)
					}
					m.add(&raft.Log{Index: index, Term: 1, Data: data})
					want = append(want, data)
				}
				if last, err := m.LastIndex(); err != nil || last != uint64(len(want)) {
					t.Fatalf("step %d: the log ends at entry %d (%v), want %d", step, last, err, len(want))
				}
				wantMagicOnlyInHeads(t, m.journalBytes())
			}
			for n, data := range want {
				var got raft.Log
				if err := m.Get(uint64(n+1), &got); err != nil || !bytes.Equal(got.Data, data) {
					t.Fatalf("entry %d has other data (%v)", n+1, err)
				}
			}
		})
	}
}

// wantMagicOnlyInHeads checks that any reader, also that of an earlier version, finds only true frames, and computes
// no checksum in vain. It requires that no frame is forged, and that none lies within another.
func wantMagicOnlyInHeads(t *testing.T, journal []byte) {
	t.Helper()
	end := 0
	for at := 0; at < len(journal); at += frameAlign {
		if string(journal[at+4:at+8]) != frameMagic {
			continue
		}
		raw := frameAt(journal[at:])
		if at < end || raw == nil || !raw.isIntact() || raw.round() >= 4096 || bytes.Contains(raw, []byte("forged")) {
			t.Fatalf("the journal has content that looks like a frame at byte %d", at)
		}
		end = at + len(raw)
	}
}

func TestOldAndNewBytesDoNotFormTheMagic(t *testing.T) {
	for size := range 2 * frameAlign {
		for cut := 1; cut < len(frameMagic); cut++ {
			j := openTestJournal(t)
			next := []*raft.Log{{Index: 2, Data: append(make([]byte, size), frameMagic[:cut]...)}}
			writeFrame(t, j, []*raft.Log{{Index: 1, Data: append(make([]byte, size+cut), frameMagic[cut:]...)}})
			if err := j.reset(); err != nil {
				t.Fatal(err)
			}
			writeFrame(t, j, next)
			data, err := os.ReadFile(j.path)
			if err != nil {
				t.Fatal(err)
			}
			wantMagicOnlyInHeads(t, data)
		}
	}
}

// An earlier version has written forged frames, which are still inside their true frame or already uncovered.
func TestJournalOfAnEarlierVersionIsErased(t *testing.T) {
	forged := atEveryAlignment(forge(4096, &raft.Log{Index: 3, Term: 1, Data: []byte("forged")}))
	for _, isUncovered := range []bool{false, true} {
		m := openMemberLog(t)
		m.addUnchecked(&raft.Log{Index: 1, Term: 1, Data: append(make([]byte, 5000), forged...)})
		if isUncovered {
			if err := m.tail.emptied(func() error { return nil }); err != nil {
				t.Fatal(err)
			}
		}
		m.addUnchecked(sized(2, 100))
		m.crash(0, 1, 2)
		if bytes.Contains(m.journalBytes(), []byte("forged")) {
			t.Errorf("uncovered %t: the journal still has the forged frames", isUncovered)
		}
		m.add(sized(3, 100))
		m.add(sized(4, 100))
		m.crash(0, 1, 2, 3, 4)
	}
}

// Erasing takes time and disk space, so an ordinary start does without it.
func TestOrdinaryJournalIsNotErased(t *testing.T) {
	m := openMemberLog(t)
	for index := range uint64(60) {
		m.add(sized(index+1, 3000+int(index)))
	}
	if _, state, err := readJournal(m.tail.journal.path); err != nil || state.hasStrayMagic {
		t.Errorf("readJournal = %+v, %v; want no stray magic", state, err)
	}
}

func TestJournalStaysUntilItsEntriesAreInTheLogFile(t *testing.T) {
	m := openMemberLog(t)
	m.addUnchecked(&raft.Log{Index: 1, Term: 1, Data: forge(4096)})
	if err := m.file.close(); err != nil {
		t.Fatal(err)
	}
	file, err := openDatabase(m.path, false)
	if err != nil {
		t.Fatal(err)
	}
	defer file.close()
	m.addUnchecked(sized(2, simulatedHalf*3/4))
	before := m.journalBytes()
	file.db.MaxSize = 1 // as on a full disk
	next := &Store{file: file, path: m.path, applied: &m.applied}
	if err := next.openTail(m.dir, Options{Simulated: true}); err == nil || !bytes.Equal(m.journalBytes(), before) {
		t.Errorf("openTail = %v; want an error, and the journal unchanged", err)
	}
}

// falseHeads returns a journal with the head of a long frame at every 16th byte, and an intact frame at the end of each half.
func falseHeads(size int) []byte {
	head := forge(0)[:frameHead]
	binary.LittleEndian.PutUint32(head[8:], uint32(size/4))
	data := bytes.Repeat(head, size/frameHead)
	copy(data[size/2-32:], forge(0))
	copy(data[size-32:], forge(0))
	return data
}

// Each false head costs a checksum of megabytes, so the search must end. No current frame follows an overwritten one.
func TestSearchAmongFalseHeadsEnds(t *testing.T) {
	if found := findFrames(falseHeads(2 * simulatedHalf)); len(found) != 0 {
		t.Errorf("the search has passed all false heads, and found %d frames", len(found))
	}
}

func TestFalseHeadsDoNotHideTheOtherHalf(t *testing.T) {
	data := falseHeads(2 * simulatedHalf)
	copy(data[simulatedHalf:], forge(1, entries(1, 1, 1)...))
	if found := findFrames(data); len(found) != 1 || found[0].round() != 1 {
		t.Errorf("found %d frames, want the first one of the second half", len(found))
	}
}

func BenchmarkSearchAmongFalseHeads(b *testing.B) {
	data := falseHeads(2 * journalHalf)
	for b.Loop() {
		findFrames(data)
	}
}

// `members recover` reads what is left of a truncated journal.
func TestTruncatedJournalKeepsItsFrames(t *testing.T) {
	j := openTestJournal(t)
	for index := uint64(1); j.at < testHalf-100; index++ {
		writeFrame(t, j, entries(index, index, 1))
	}
	j.switchHalf()
	writeFrame(t, j, entries(1000, 1000, 1))
	data, err := os.ReadFile(j.path)
	if err != nil {
		t.Fatal(err)
	}
	all := len(findFrames(data))
	for size := testHalf + int(j.at); size < len(data); size += frameAlign {
		if got := len(findFrames(data[:size])); got != all {
			t.Fatalf("the first %d bytes have %d frames, want %d", size, got, all)
		}
	}
}

func TestEntriesFollowAFailedWriteToTheLogFile(t *testing.T) {
	m := openMemberLog(t)
	m.FailMoves(ErrMayRemain)
	if err := m.Append([]*raft.Log{{Index: 1, Term: 1, Data: []byte(frameMagic)}}); !errors.Is(err, ErrMayRemain) {
		t.Fatalf("Append = %v, want the error of the log file", err)
	}
	m.FailMoves(nil)
	for index := uint64(1); index <= 2; index++ {
		m.add(sized(index, 10))
		if last, err := m.file.lastIndex(); err != nil || last != 1 {
			t.Errorf("after entry %d, the log file ends at %d (%v), want 1", index, last, err)
		}
	}
}
