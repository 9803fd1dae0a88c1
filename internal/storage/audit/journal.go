package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

const (
	// saveInterval is the shortest time between two lines of the journal about one series.
	saveInterval = time.Minute
	// journalName is the file in the folder of the trail.
	journalName = "counts"
	// journalLine has the fields of a [history.Repeat]. The period shows that the line is complete.
	journalLine = "%d %d %d %d."
	// maxOutdated is how many more outdated than current lines the journal may have.
	maxOutdated = 1000
)

// journal is a file with the counts of repeats that have no record yet, so that they outlast a crash. Unlike records,
// its lines are short and are soon deleted, so a program that repeats its reads does not fill the trail.
// Like the history, it is not synced after each write.
type journal struct {
	path      string
	log       *slog.Logger
	lines     int
	isFailing bool // the last write has failed, so the file may lack counts
}

// encodeCounts begins each line with its line break, because a crash may have cut the line before it.
func encodeCounts(counts []history.Repeat) (text []byte) {
	for _, c := range counts {
		text = fmt.Appendf(text, "\n"+journalLine, c.Of, c.Count, c.First, c.Last)
	}
	return text
}

// decodeCounts returns the last complete line about each record.
func decodeCounts(text []byte) map[uint64]history.Repeat {
	counts := map[uint64]history.Repeat{}
	for line := range bytes.Lines(text) {
		var c history.Repeat
		_, err := fmt.Sscanf(string(line), journalLine, &c.Of, &c.Count, &c.First, &c.Last)
		if err == nil && c.Of != 0 {
			counts[c.Of] = c
		}
	}
	return counts
}

// add appends counts to the file.
func (j *journal) add(counts []history.Repeat) {
	if len(counts) == 0 || j.isFailing {
		return
	}
	j.lines += len(counts)
	j.noteResult(j.appendText(encodeCounts(counts)))
}

func (j *journal) appendText(text []byte) error {
	if err := datadir.MakeDir(filepath.Dir(j.path)); err != nil {
		return err
	}
	file, err := os.OpenFile(j.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, file.Close())
}

// compact replaces the file with the current counts if it is incomplete or mostly outdated.
func (j *journal) compact(current []history.Repeat) {
	isObsolete := len(current) == 0 && j.lines > 0
	if j.isFailing || isObsolete || j.lines > 2*len(current)+maxOutdated {
		j.lines = len(current)
		j.noteResult(datadir.WriteText(j.path, string(encodeCounts(current))))
	}
}

func (j *journal) noteResult(err error) {
	if err != nil && !j.isFailing {
		j.log.Error("the counts of repeated requests cannot be saved, so a crash would lose them", "err", err)
	}
	j.isFailing = err != nil
}

// recoverCounts writes the records for the counts that a crash has left in the journal.
func (t *Trail) recoverCounts(ctx context.Context) error {
	text, err := os.ReadFile(t.journal.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	t.journal.lines = bytes.Count(text, []byte("\n"))
	counts := decodeCounts(text)
	for _, p := range allParts() {
		if len(counts) == 0 || p.longestWindow() <= saveInterval {
			continue
		}
		if err := t.recoverPart(ctx, p, counts); err != nil {
			return err
		}
	}
	t.noteLostCounts(slices.Collect(maps.Values(counts)))
	return nil
}

// recoverPart removes the counts of a part from counts, and writes those that have no record yet.
func (t *Trail) recoverPart(ctx context.Context, p part, counts map[uint64]history.Repeat) error {
	repeated := map[uint64]history.Note{}
	oldest := slices.Min(slices.Collect(maps.Keys(counts)))
	_, err := t.parts[p].Replay(ctx, oldest-1, func(r *history.Record) error {
		if _, ok := counts[r.Seq]; ok && r.Event.Kind != history.Lost {
			repeated[r.Seq] = r.Note()
		}
		delete(repeated, r.Repeat.Of)
		delete(counts, r.Repeat.Of)
		return nil
	})
	for _, seq := range slices.Sorted(maps.Keys(repeated)) {
		t.writeLate(p, repeated[seq], counts[seq])
		delete(counts, seq)
	}
	return err
}

// noteLostCounts records the period of repeats whose first requests are no longer in the trail.
func (t *Trail) noteLostCounts(counts []history.Repeat) {
	if len(counts) == 0 {
		return
	}
	sum := counts[0]
	for _, c := range counts[1:] {
		sum.Count += c.Count
		sum.First = min(sum.First, c.First)
		sum.Last = max(sum.Last, c.Last)
	}
	why := phrase.New("repeats-omitted", "repeated requests were lost in a crash", "重复的请求记录因崩溃而丢失")
	t.writeLate(reads, history.Note{Kind: history.Omitted, Detail: why.Text, DetailCode: why.Code}, sum)
}

// writeLate writes the record of repeats from before a crash. After a long outage it is backdated, because queries look for
// such a record only shortly after the repeats.
func (t *Trail) writeLate(p part, n history.Note, count history.Repeat) {
	n.Repeat = count
	n.At = min(t.clock.Now().Wall, count.First+p.longestWindow().Milliseconds())
	t.write(p, n)
}
