package logfile

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"os"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// frame is the content of a frame.
type frame struct {
	round     uint32
	committed uint64
	entries   []*raft.Log
}

// firstIndex returns the index of the first entry, or 0.
func (f frame) firstIndex() uint64 {
	if len(f.entries) == 0 {
		return 0
	}
	return f.entries[0].Index
}

// readFrame decodes the content of a frame. The entries share memory with it.
func readFrame(content []byte) (f frame, err error) {
	r := Fields{Rest: content}
	f.committed = r.Number()
	for len(r.Rest) > 0 {
		e := &raft.Log{Index: r.Number(), Term: r.Number(), Type: raft.LogType(r.octet())}
		e.AppendedAt = time.Unix(0, r.signed())
		e.Extensions = r.Bytes()
		e.Data = r.Bytes()
		if len(e.Extensions) == 0 {
			e.Extensions = nil
		}
		f.entries = append(f.entries, e)
	}
	if r.Failed {
		return f, errors.New("a journal frame contains a truncated entry")
	}
	return f, nil
}

// journalState is what a server must know of a journal before it writes to it.
type journalState struct {
	round uint32 // the last one
	// hasStrayMagic is true if frameMagic occurs outside the heads of frames. Versions before v1.0.2 and v1.1.1
	// wrote such entries to the journal.
	hasStrayMagic bool
}

// readJournal returns the frames of the journal at path, in order. A missing journal has none.
//
// A frame that was not written completely is left out, and so is a damaged one. The entries
// of a damaged frame are then missing between others, which the caller notices, unless it is
// the last one.
func readJournal(path string) (frames []frame, state journalState, err error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, state, nil
	}
	if err != nil {
		return nil, state, datadir.Explain("read", path, err)
	}
	found := findFrames(data)
	state.hasStrayMagic = bytes.Count(data, []byte(frameMagic)) > len(found)
	for _, raw := range found {
		state.round = max(state.round, raw.round())
	}
	for _, raw := range found {
		if state.round-raw.round() > 1 {
			continue
		}
		f, err := readFrame(raw[frameHead:])
		if err != nil {
			return nil, journalState{}, damaged(path, err)
		}
		f.round = raw.round()
		frames = append(frames, f)
	}
	slices.SortStableFunc(frames, func(a, b frame) int { return cmp.Compare(a.round, b.round) })
	return withoutFailed(frames), state, nil
}

// findFrames returns the intact frames of a journal. It searches on after a gap, so that damage is noticed.
//
// In a journal with stray magic, that search passes through the entries of overwritten frames, which can look like
// frames themselves. So a frame counts only if its round is no higher than that of the first frame in its half,
// and the search in each half has a limit. The current frames begin a half, so they are found before that limit.
func findFrames(data []byte) (found []rawFrame) {
	half := len(data) / 2
	lastRounds := [2]uint32{lastPossibleRound(data, 0), lastPossibleRound(data[half:], 1)}
	var wasted [2]int // bytes with wrong checksums; true frames do not overlap, so they cannot reach the limit
	for at := 0; at+frameHead <= len(data); {
		raw := frameAt(data[at:])
		in := min(at/half, 1)
		switch {
		case raw == nil || raw.round() > lastRounds[in] || wasted[in] > 2*len(data):
			at += frameAlign
		case !raw.isIntact():
			wasted[in] += len(raw)
			at += frameAlign
		default:
			found = append(found, raw)
			at += aligned(len(raw))
		}
	}
	return found
}

// lastPossibleRound returns the highest round that a frame can have in the half with a number, 0 or 1. It is that of the
// first frame, because each round begins there. data begins with the half, unless the file is truncated.
func lastPossibleRound(data []byte, number uint32) uint32 {
	first := frameAt(data)
	if first == nil || first.round()%2 != number || !first.isIntact() {
		return math.MaxUint32
	}
	return first.round()
}

// withoutFailed leaves out each frame whose successor begins with the same index, which shows that its write has
// failed. The successor usually overwrites such a frame, but not if it goes to the other half.
func withoutFailed(frames []frame) (kept []frame) {
	for i, f := range frames {
		isRepeated := i+1 < len(frames) && f.firstIndex() != 0 && f.firstIndex() == frames[i+1].firstIndex()
		if !isRepeated {
			kept = append(kept, f)
		}
	}
	return kept
}

// rawFrame is a frame with its head.
type rawFrame []byte

// frameAt returns what looks like a frame at the start of data, or nil.
func frameAt(data []byte) rawFrame {
	if len(data) < frameHead || string(data[4:8]) != frameMagic {
		return nil
	}
	length := uint64(binary.LittleEndian.Uint32(data[8:]))
	if length > uint64(len(data)-frameHead) {
		return nil
	}
	return data[:frameHead+length]
}

func (f rawFrame) round() uint32 { return binary.LittleEndian.Uint32(f[12:]) }

func (f rawFrame) isIntact() bool { return frameSum(f) == binary.LittleEndian.Uint32(f) }
