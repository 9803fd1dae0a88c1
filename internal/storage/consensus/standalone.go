package consensus

import (
	"errors"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// IsStandalone reports whether a standalone server has used the log in dir, and no member since. A server may be running.
func IsStandalone(dir string) (bool, error) {
	isMember, err := IsMember(dir)
	if isMember || err != nil {
		return false, err
	}
	isNew, err := IsNew(dir)
	return !isNew && err == nil, err
}

// ReadStandalone loads the log of a stopped standalone server into fsm, and changes no file.
func ReadStandalone(dir string, fsm FSM) error {
	found, err := inspect(dir)
	if err != nil {
		return err
	}
	m := &raftFSM{fsm: fsm}
	if found.newest.index > 0 {
		if err := m.readSnapshot(dir, found.newest); err != nil {
			return err
		}
	}
	for index := found.newest.index + 1; index <= found.log.Last; index++ {
		var entry raft.Log
		if !found.log.Recent.Get(index, &entry) {
			return errors.New("the log has too many changes since its last snapshot")
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		if err := m.replay(&entry); err != nil {
			return err
		}
	}
	return nil
}

func (m *raftFSM) readSnapshot(dir string, name snapshotName) error {
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, keptSnapshots, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	_, state, err := files.Open(name.id)
	if err != nil {
		return err
	}
	defer state.Close()
	return m.restore(state)
}
