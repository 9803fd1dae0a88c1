package consensus

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
)

// raftFSM adapts an [FSM] to the library's interface. In a cluster it also keeps the
// table of members and passes the results of this member's commands to its proposer.
type raftFSM struct {
	applied  atomic.Uint64       // index of the last entry that the FSM has applied
	snaps    *snapshotStore      // the source of the snapshots for Restore; set before the library starts
	logs     *logStore           // set before the library starts
	commits  *logfile.CommitFile // nil on a standalone server; set before the library starts
	members  members
	used     usedCommands
	clock    logClock
	lags     clockLags
	purge    purgeState
	proposer *proposer // nil on a standalone server; set before the library starts
	fatal    func(Symptom)
	digest   func(index uint64) // called for the batches of senderDigest; nil without other members
	// committed is called before a committed entry is applied; nil on a standalone
	// server. It must not block.
	committed func()
	keep      []string // for [Recover]: IDs of the members to keep; nil keeps all

	busy  atomic.Bool // the library waits for Apply or Restore
	ahead atomic.Bool // replayed is not 0: the state is ahead of the library

	restores    atomic.Uint64 // number of snapshots that have replaced the state
	loadsBackup atomic.Bool   // [Log.install] runs
	// decoded installs the state of that backup; see [raftFSM.decode].
	decoded atomic.Pointer[func()]

	// The progress of a start:
	replaying atomic.Bool  // [node.replay] runs
	loadSize  atomic.Int64 // bytes of the snapshot that Restore reads; 0 if it does not run
	loaded    atomic.Int64 // bytes that it has read

	positionMu sync.Mutex    // held while applied, term and advanced change; never while fsm is called
	term       uint64        // of the entry at applied
	advanced   chan struct{} // see nextAdvance; nil if nobody has asked for it

	mu         sync.Mutex // guards the fields below and serializes calls of fsm
	fsm        FSM
	replayed   uint64 // index up to which replay has applied entries before the library; 0 when the library has caught up
	restoreErr error  // error of the last Restore, which the library does not return
	stopped    error  // if not nil, no further entries are applied
}

// errBehind is returned while a snapshot would contain entries after the index that
// the library records for it.
var errBehind = errors.New("cannot take a snapshot until Raft has caught up with the replayed log")

// replay applies an entry before the library does. The library passes the same entry to Apply later, which then
// ignores it. If the library has applied the entry already, because a leader was elected quickly, replay does
// nothing. It returns an error if this entry or an earlier one could not be applied.
func (m *raftFSM) replay(entry *raft.Log) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if entry.Index <= m.applied.Load() {
		return m.stopped
	}
	m.apply(entry)
	m.setReplayed(entry.Index)
	return m.stopped
}

// Apply implements [raft.FSM].
func (m *raftFSM) Apply(entry *raft.Log) any {
	if m.committed != nil {
		m.committed()
	}
	m.busy.Store(true)
	defer m.busy.Store(false)
	m.mu.Lock()
	defer m.mu.Unlock()
	if entry.Index > m.replayed {
		return m.apply(entry)
	}
	if entry.Index == m.replayed {
		m.setReplayed(0)
	}
	return nil // no caller waits for the result: the entry was proposed before the start
}

// apply applies one entry. The caller holds mu.
func (m *raftFSM) apply(entry *raft.Log) any {
	if m.stopped != nil {
		return nil
	}
	if m.commits != nil {
		m.commits.Store(entry.Index)
	}
	entry = m.withExtensions(entry)
	var answer any
	var err error
	if len(entry.Extensions) == 0 {
		m.used.note(entry.Data)
		answer = m.fsm.Apply(entry.Data, entry.Index, 0)
		m.purge.noteResult(answer, entry.Index)
		err = mustStop(answer)
	} else {
		answer, err = m.applyKind(entry)
	}
	if err != nil {
		m.fail(fmt.Errorf("entry %d of the log cannot be applied: %w; if a newer version wrote it, start that version", entry.Index, err))
		return answer
	}
	m.advance(entry.Index, entry.Term)
	return answer
}

// advance records the last entry that the FSM has applied.
func (m *raftFSM) advance(index, term uint64) {
	m.positionMu.Lock()
	defer m.positionMu.Unlock()
	m.term = term
	m.applied.Store(index)
	if m.advanced != nil {
		close(m.advanced)
		m.advanced = nil
	}
}

// nextAdvance returns a channel that is closed when the FSM has applied another entry or a snapshot.
func (m *raftFSM) nextAdvance() <-chan struct{} {
	m.positionMu.Lock()
	defer m.positionMu.Unlock()
	if m.advanced == nil {
		m.advanced = make(chan struct{})
	}
	return m.advanced
}

// position returns what advance has recorded. It does not wait for the FSM.
func (m *raftFSM) position() BackupInfo {
	m.positionMu.Lock()
	defer m.positionMu.Unlock()
	return BackupInfo{Index: m.applied.Load(), Term: m.term}
}

// setReplayed sets replayed. The caller holds mu.
func (m *raftFSM) setReplayed(index uint64) {
	m.replayed = index
	m.ahead.Store(index != 0)
}

// mustStop returns the error in a result of [FSM.Apply] that requires the member to stop, or nil.
func mustStop(result any) error {
	if r, ok := result.(interface{ MustStop() error }); ok {
		return r.MustStop()
	}
	return nil
}

// applyKind applies an entry of a cluster according to its kind. For a batch that takes effect and is not from this
// member's proposer, answer is the list of results. The proposer gets its results through [proposer.resolve].
func (m *raftFSM) applyKind(entry *raft.Log) (answer any, err error) {
	kind, millis := readExtensions(entry.Extensions)
	switch kind {
	case kindMember:
		var member Member
		if err := json.Unmarshal(entry.Data, &member); err != nil {
			return nil, err
		}
		m.members.set(member)
		m.used.limitTo(member)
		m.clock.advance(millis)
		if m.proposer != nil && member.ID == m.proposer.member && member.Epoch == m.proposer.epoch {
			m.lags.resume()
		}
		return nil, nil
	case kindBatch:
		return m.applyBatch(entry, millis)
	}
	return nil, fmt.Errorf("it is of kind %q, which this version does not know", kind)
}

func (m *raftFSM) applyBatch(entry *raft.Log, millis int64) (answer any, err error) {
	h, commands, err := readBatch(entry.Data)
	if err != nil {
		return nil, err
	}
	if !m.members.acceptBatch(h) {
		return nil, nil // a duplicate or out of order, see [proposer]
	}
	m.clock.advance(millis)
	m.lags.noteBatch(millis)
	if h.member == senderDigest && m.digest != nil {
		m.digest(entry.Index)
	}
	results := make([]any, len(commands))
	for i, command := range commands {
		m.used.note(command)
		results[i] = m.fsm.Apply(command, entry.Index, millis)
		m.purge.noteResult(results[i], entry.Index)
		if err := mustStop(results[i]); err != nil {
			return nil, err
		}
	}
	if m.proposer != nil && h.member == m.proposer.member && h.epoch == m.proposer.epoch {
		m.proposer.resolve(h.seq, results)
		return nil, nil
	}
	return results, nil
}

// fail stops the member. If it skipped the entry instead, its state would differ from
// that of the others.
func (m *raftFSM) fail(err error) {
	m.stopped = err
	if m.fatal != nil {
		m.fatal(Symptom{SymptomApply, err.Error()})
	}
}

// Snapshot implements [raft.FSM].
func (m *raftFSM) Snapshot() (raft.FSMSnapshot, error) {
	if err := m.checkComplete(); err != nil {
		return nil, err
	}
	write, _, err := m.capture()
	if err != nil {
		return nil, err
	}
	if m.keep != nil {
		m.members.retain(m.keep)
	}
	head, err := m.members.head(m.clock.known(), m.used.list())
	if err != nil {
		return nil, err
	}
	return captured(func(w io.Writer) error {
		if _, err := w.Write(head); err != nil {
			return err
		}
		return write(w)
	}), nil
}

// checkComplete returns an error unless the state reflects exactly the entries that the library has passed to
// Apply. The library labels a snapshot with its own index, so a snapshot of any other state would lose or repeat
// entries. For example, if replay has reached entry 100 and the library entry 80, a restore would apply the entries
// 81 to 100 twice.
func (m *raftFSM) checkComplete() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.replayed != 0 {
		return errBehind
	}
	return m.stopped
}

// capture captures the state of the FSM and returns the index and term of the last
// entry in it.
func (m *raftFSM) capture() (write func(io.Writer) error, at BackupInfo, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	write, err = m.fsm.Snapshot()
	return write, m.position(), err
}

// BackupFSM is an [FSM] whose backups contain less than its snapshots.
type BackupFSM interface {
	FSM
	// Backup is like [FSM.Snapshot], for a backup.
	Backup() (write func(io.Writer) error, err error)
	// Complete turns the backup in r into a full snapshot. It captures the parts of the current state that a
	// restore keeps, and returns a function that writes them together with the backup. The output becomes the
	// newest snapshot.
	Complete(r io.Reader) (write func(io.Writer) error)
}

// captureBackup is like capture, for a backup. It calls observe with no command applied in between.
func (m *raftFSM) captureBackup(observe func()) (write func(io.Writer) error, at BackupInfo, err error) {
	capture := m.fsm.Snapshot
	if fsm, ok := m.fsm.(BackupFSM); ok {
		capture = fsm.Backup
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	observe()
	write, err = capture()
	return write, m.position(), err
}

// Restore implements [raft.FSM].
func (m *raftFSM) Restore(r io.ReadCloser) error {
	m.busy.Store(true)
	defer m.busy.Store(false)
	m.mu.Lock()
	defer m.mu.Unlock()
	// The library restores only the newest snapshot and does not pass its index.
	info := m.snaps.last.Load()
	if info != nil {
		m.loaded.Store(0)
		m.loadSize.Store(info.size)
		defer m.loadSize.Store(0)
	}
	err := m.restore(countingReader{r, &m.loaded})
	m.restoreErr = err
	if err != nil {
		return err
	}
	m.setReplayed(0)
	if info == nil {
		return nil
	}
	if at := m.position(); info.follows(at.Index, at.Term) {
		m.advance(info.index, info.term)
	}
	m.restoreErr = m.logs.replaceBy(*info)
	if m.loadsBackup.Load() {
		return nil // the library would panic, so [Log.install] reports the error
	}
	return m.restoreErr
}

// lastRestoreError returns the error of the last Restore.
func (m *raftFSM) lastRestoreError() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.restoreErr
}

func (m *raftFSM) restore(r io.Reader) error {
	head, state, err := readMembersHead(r)
	if err != nil {
		return err
	}
	var install func()
	if decoded := m.decoded.Swap(nil); decoded != nil {
		install = *decoded
	} else if install, err = m.fsm.Restore(state); err != nil {
		return err
	}
	m.members.replace(head)
	m.used.replace(head)
	m.clock.advance(head.Time)
	m.lags.noteBatch(head.Time)
	install()
	m.restores.Add(1)
	if m.proposer != nil {
		m.proposer.skipped(m.members.lastOf(m.proposer.member, m.proposer.epoch))
	}
	return nil
}

// decode decodes the state of the snapshot that the library will restore next, without changing the present one. The
// library would panic at a state that cannot be decoded. Restore then installs the result, instead of decoding again.
func (m *raftFSM) decode(r io.Reader) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	install, err := m.fsm.Restore(r)
	if err == nil {
		m.decoded.Store(&install)
	}
	return err
}

// captured writes a captured state to a snapshot.
type captured func(io.Writer) error

// Persist implements [raft.FSMSnapshot]. The library closes or cancels sink.
func (c captured) Persist(sink raft.SnapshotSink) error { return c(sink) }

// Release implements [raft.FSMSnapshot].
func (captured) Release() {}
