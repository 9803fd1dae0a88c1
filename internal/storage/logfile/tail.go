package logfile

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// tail holds the newest entries of a member's log: in the journal, and in memory for the
// library, which reads each of them several times. When a half of the journal is full,
// another goroutine moves its entries to the log file.
type tail struct {
	journal *journal
	// move stores entries in the log file. It is called by one goroutine at a time.
	move func([]*raft.Log) error

	writing sync.Mutex    // held while the journal changes
	moving  chan struct{} // closed when the goroutine that moves older ends; nil if there is none
	hurry   chan struct{} // closed to make that goroutine move the rest without pauses
	buf     []byte        // of the last frame, reused
	// mayRemain is set while the entries of a failed write may be in the log file. A start would prefer them to
	// entries in the journal, so their successors go to the log file too.
	mayRemain bool

	mu           sync.RWMutex // guards the fields below
	older, newer []*raft.Log  // the entries in each half of the journal; together without gaps
}

const (
	// maxFrameKept is the largest buffer that is reused for the next frame, in bytes.
	maxFrameKept = 1 << 20
	// maxMove is how many bytes of older entries are moved to the log file at once.
	maxMove = 256 << 10
	// movePause is the pause after each move. All of them take less than a second.
	movePause = 20 * time.Millisecond
)

// get copies an entry. ok is false if it is not in the tail.
func (t *tail) get(index uint64, entry *raft.Log) (ok bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, list := range [][]*raft.Log{t.newer, t.older} {
		if len(list) > 0 && index >= list[0].Index && index-list[0].Index < uint64(len(list)) {
			*entry = *list[index-list[0].Index]
			return true
		}
	}
	return false
}

// bounds returns the index of the first and last entry; 0 if there are none.
func (t *tail) bounds() (first, last uint64) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, list := range [][]*raft.Log{t.older, t.newer} {
		if len(list) == 0 {
			continue
		}
		if first == 0 {
			first = list[0].Index
		}
		last = list[len(list)-1].Index
	}
	return first, last
}

// store appends entries, and returns when they are on the disk. committed is the index up
// to which the log is known to be committed.
func (t *tail) store(entries []*raft.Log, committed uint64) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	frame := appendFrame(t.buf[:0], committed, entries)
	if cap(frame) <= maxFrameKept {
		t.buf = frame
	}
	_, last := t.bounds()
	direct := t.mayRemain || !t.journal.accepts(frame)
	if direct || last != 0 && entries[0].Index != last+1 { // a gap follows the installation of a snapshot
		if err := t.moveAll(); err != nil {
			return err
		}
	}
	if direct {
		err := t.move(entries)
		t.mayRemain = err != nil && (t.mayRemain || errors.Is(err, ErrMayRemain))
		return err
	}
	if !t.journal.fits(frame) {
		if err := t.switchHalf(); err != nil {
			return err
		}
	}
	if err := t.journal.write(frame); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range entries {
		kept := *e
		t.newer = append(t.newer, &kept)
	}
	return nil
}

// switchHalf continues with the other half of the journal, once the entries of that half are in
// the log file. It starts a goroutine that moves the entries of the current half there. The
// caller holds writing.
func (t *tail) switchHalf() error {
	if err := t.finishMove(); err != nil {
		return err
	}
	t.mu.Lock()
	t.older = t.newer
	t.newer = nil
	older := t.older
	t.mu.Unlock()
	t.journal.switchHalf()
	moving := make(chan struct{})
	hurry := make(chan struct{})
	t.moving = moving
	t.hurry = hurry
	go func() { // finishMove waits for it
		defer close(moving)
		_ = t.moveOlder(older, hurry) // finishMove tries again
	}()
	return nil
}

// finishMove waits until the older entries are in the log file. If moving them has failed, it
// tries again. The caller holds writing.
func (t *tail) finishMove() error {
	if t.moving != nil {
		close(t.hurry)
		<-t.moving
		t.moving = nil
	}
	t.mu.RLock()
	older := t.older
	t.mu.RUnlock()
	return t.moveOlder(older, nil)
}

// moveOlder moves the older entries to the log file. New entries need the disk and the
// processor too, so it moves a few at a time, with pauses until hurry is closed. It makes no
// pauses if hurry is nil.
func (t *tail) moveOlder(older []*raft.Log, hurry <-chan struct{}) error {
	for len(older) > 0 {
		n := Leading(older, maxMove)
		if err := t.move(older[:n]); err != nil {
			return err
		}
		older = older[n:]
		t.mu.Lock()
		t.older = older
		t.mu.Unlock()
		if hurry != nil {
			select {
			case <-hurry:
			case <-time.After(movePause):
			}
		}
	}
	return nil
}

// Leading returns how many of the first entries have together at most size bytes; at least 1.
func Leading(entries []*raft.Log, size int) int {
	n := 0
	sum := 0
	for n < len(entries) && (n == 0 || sum+len(entries[n].Data) <= size) {
		sum += len(entries[n].Data)
		n++
	}
	return n
}

// moveAll moves all entries to the log file. The caller holds writing.
func (t *tail) moveAll() error {
	if err := t.finishMove(); err != nil {
		return err
	}
	t.mu.RLock()
	newer := t.newer
	t.mu.RUnlock()
	if len(newer) > 0 {
		if err := t.move(newer); err != nil {
			return err
		}
	}
	t.mu.Lock()
	t.newer = nil
	t.mu.Unlock()
	return t.journal.reset()
}

// deleteFromFile calls remove, which deletes entries up to last from the log file. Before that it
// moves the entries of the tail to the file, if some of them are to be deleted.
func (t *tail) deleteFromFile(last uint64, remove func() error) error {
	// The library deletes old entries concurrently with writes. They have left the tail
	// long ago.
	if oldest, _ := t.bounds(); oldest != 0 && last < oldest {
		return remove()
	}
	return t.emptied(remove)
}

// emptied calls change when the tail is empty and nothing is written.
func (t *tail) emptied(change func() error) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	if err := t.moveAll(); err != nil {
		return err
	}
	return change()
}

// close moves all entries to the log file, as far as the disk accepts them, and closes the
// journal.
func (t *tail) close() error {
	t.writing.Lock()
	defer t.writing.Unlock()
	_ = t.moveAll() // the next start reads the journal
	return t.journal.close()
}
