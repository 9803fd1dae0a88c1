package audit

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// ledgerName is the file in the folder of the trail. It shares the fate of the records, so a new disk has a new beginning.
const ledgerName = "coverage"

// ledger remembers when the trail began and what it has lost, because missing records cannot say so themselves.
// It is safe for concurrent use, but only one goroutine may save it.
type ledger struct {
	path string
	log  *slog.Logger

	savedAt   time.Time
	isFailing bool // the last save has failed

	mu    sync.Mutex // guards the following fields, and is not held during I/O
	state ledgerState
	// isUnsaved is set by each change, and isUrgent by those that do not wait for saveInterval.
	isUnsaved, isUrgent bool
}

// ledgerState is the content of the file.
type ledgerState struct {
	Began int64 `json:"began"`
	// Losses has the latest loss for each reason and subject.
	Losses []history.Loss `json:"losses,omitempty"`
	// Files has the files that each part had when it was last looked at.
	Files map[part][]history.File `json:"files,omitempty"`
}

// open reads the file. If there is none, the trail has begun with its oldest record. If it is damaged, nothing is known
// about the time before now.
func (l *ledger) open(oldest, now int64) {
	var state ledgerState
	text, err := os.ReadFile(l.path)
	if err == nil {
		err = json.Unmarshal(text, &state)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		state.Began = oldest
	case err != nil:
		l.log.Warn("the list of the audit trail's losses cannot be read, so the trail counts as complete only from now on", "file", l.path, "err", err)
		state = ledgerState{Began: now}
	}
	if state.Files == nil {
		state.Files = map[part][]history.File{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state = state
	l.isUnsaved = err != nil
}

// read returns the beginning and a copy of the losses.
func (l *ledger) read() (began int64, losses []history.Loss) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.Began, slices.Clone(l.state.Losses)
}

// note records a loss, or moves the end of a known one forward. A member is removed only once, so that loss keeps its time.
func (l *ledger) note(reason history.LossReason, subject string, until int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.noteLocked(reason, subject, until)
}

func (l *ledger) noteLocked(reason history.LossReason, subject string, until int64) {
	i := slices.IndexFunc(l.state.Losses, func(known history.Loss) bool { return known.Reason == reason && known.Subject == subject })
	switch {
	case i < 0:
		l.state.Losses = append(l.state.Losses, history.Loss{Reason: reason, Subject: subject, Until: until})
		l.isUnsaved = true
		l.isUrgent = true
	case until > l.state.Losses[i].Until && reason != history.MemberRemoved:
		l.state.Losses[i].Until = until
		l.isUnsaved = true
	}
}

// compareFiles notes a loss for each file that a part no longer has, whoever has deleted it, or that ends earlier than it did.
func (l *ledger) compareFiles(p part, log *history.Log, now int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	known, files := l.state.Files[p], log.Files()
	l.state.Files[p] = files
	if slices.Equal(known, files) {
		return
	}
	l.isUnsaved = true
	if slices.EqualFunc(known, files, func(a, b history.File) bool { return a.First == b.First && a.Last <= b.Last }) {
		return // the files have only grown
	}
	l.isUrgent = true
	if len(known) == 0 && files[0].First > 1 { // deleted before the ledger has seen them
		l.noteLocked(history.FilesDeleted, string(p), files[0].Written)
	}
	for i, file := range known {
		next, exists := slices.BinarySearchFunc(files, file, func(a, b history.File) int { return cmp.Compare(a.First, b.First) })
		if exists {
			if files[next].Last < file.Last {
				l.noteLocked(history.FilesDeleted, string(p), now)
			}
			continue
		}
		// The newest known file may have grown since, unless the next one begins where it ended.
		until := now
		if i < len(known)-1 || next < len(files) && files[next].First == file.Last+1 {
			until = file.Written
		}
		l.noteLocked(history.FilesDeleted, string(p), until)
	}
}

// save writes the changes. Unless isLast is set, a file that grows or a loss that merely goes on is written once in saveInterval.
func (l *ledger) save(isLast bool) {
	text := l.takeUnsaved(isLast || time.Since(l.savedAt) >= saveInterval)
	if text == nil {
		return
	}
	err := datadir.MakeDir(filepath.Dir(l.path))
	if err == nil {
		err = datadir.WriteText(l.path, string(text))
	}
	if err != nil && !l.isFailing {
		l.log.Error("the list of the audit trail's losses cannot be saved, so a restart would forget the latest ones", "err", err)
	}
	l.isFailing = err != nil
	l.savedAt = time.Now()
}

// takeUnsaved returns the content of the file, or nil if it need not be written now.
func (l *ledger) takeUnsaved(isDue bool) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isUrgent && !(isDue && (l.isUnsaved || l.isFailing)) {
		return nil
	}
	l.isUnsaved = false
	l.isUrgent = false
	text, _ := json.Marshal(l.state) // it has only strings and numbers
	return text
}
