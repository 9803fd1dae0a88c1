package consensus

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// Member is a server of the cluster, as recorded in the log.
type Member struct {
	ID string `json:"id"`
	// Epoch counts the starts of the member, and Run is random for each start.
	Epoch uint64 `json:"epoch"`
	Run   string `json:"run"`
	// Address is the host:port at which other members reach it.
	Address string `json:"address"`
	// Info is data that the member publishes about itself, see [Log.SetInfo].
	Info json.RawMessage `json:"info,omitempty"`
	// Commands are the names of the commands that it can apply; empty if it has not named them.
	Commands []string `json:"commands,omitempty"`
	// Removed is set for members that were removed. They stay in the table so that
	// they cannot return with old data.
	Removed bool `json:"removed,omitempty"`
}

// asRemoved returns the record of m after its removal. The table keeps such records forever, so they omit Info and
// Commands.
func (m Member) asRemoved() Member {
	return Member{ID: m.ID, Epoch: m.Epoch, Run: m.Run, Address: m.Address, Removed: true}
}

// members is the table of all current and former members of the cluster. It changes
// only through the log, so it is the same on every member. It is safe for concurrent
// use.
type members struct {
	mu   sync.RWMutex
	byID map[string]Member
	last map[string]lastBatch // by member
}

// lastBatch identifies the last batch of a member that was applied.
type lastBatch struct {
	Epoch uint64 `json:"epoch"`
	Seq   uint64 `json:"seq"`
}

// acceptBatch records a batch that is about to be applied. It returns false if the batch must be ignored.
//
// The batches of a sender take effect at most once and in order: only the successor of the last applied batch is
// accepted, or batch 1 of a higher epoch. For example, if the log holds the batches 1, 3, 1, 2 and 3 of one epoch,
// the first 3 and the second 1 are ignored.
func (m *members) acceptBatch(h batchHead) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	last := m.last[h.member]
	if h.epoch > last.Epoch {
		last = lastBatch{Epoch: h.epoch}
	}
	if h.epoch != last.Epoch || h.seq != last.Seq+1 {
		return false
	}
	if m.last == nil {
		m.last = map[string]lastBatch{}
	}
	last.Seq++
	m.last[h.member] = last
	return true
}

// lastOf returns the number of the last batch of a member's epoch that was applied.
func (m *members) lastOf(member string, epoch uint64) uint64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if last := m.last[member]; last.Epoch == epoch {
		return last.Seq
	}
	return 0
}

// set adds or replaces a member.
func (m *members) set(member Member) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byID == nil {
		m.byID = map[string]Member{}
	}
	m.byID[member.ID] = member
}

func (m *members) get(id string) (Member, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	member, ok := m.byID[id]
	return member, ok
}

// isEmpty reports whether the log has never had a member.
func (m *members) isEmpty() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return len(m.byID) == 0
}

// list returns all members, the removed ones included, sorted by ID.
func (m *members) list() []Member {
	m.mu.RLock()
	defer m.mu.RUnlock()
	list := slices.AppendSeq(slices.Grow([]Member(nil), len(m.byID)), maps.Values(m.byID))
	slices.SortFunc(list, func(a, b Member) int { return strings.Compare(a.ID, b.ID) })
	return list
}

// replace replaces the table with that of a snapshot.
func (m *members) replace(h membersHead) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.byID = make(map[string]Member, len(h.Members))
	for _, member := range h.Members {
		m.byID[member.ID] = member
	}
	m.last = h.Last
}

// retain marks all members that are not in keep as removed.
func (m *members) retain(keep []string) {
	for _, member := range m.list() {
		if !slices.Contains(keep, member.ID) {
			member.Removed = true
			m.set(member)
		}
	}
}

// admits returns an error if this start of a member must be refused: the member was
// removed, or its data directory is old or a copy.
func (m *members) admits(id string, epoch uint64, run string) error {
	known, ok := m.get(id)
	switch {
	case !ok:
		return nil
	case known.Removed:
		return fmt.Errorf("%w: member %s was removed from the cluster; to add the server again, start it with an empty data directory", peer.ErrBanned, id)
	case epoch < known.Epoch, epoch == known.Epoch && run != known.Run:
		return fmt.Errorf("%w: member %s started with an old or copied data directory, such as a reverted snapshot. "+
			"Move that directory away and start the member with an empty directory. The member then copies the data from the cluster", peer.ErrBanned, id)
	}
	return nil
}

// snapshotMagic is the start of a snapshot that contains a table of members. Snapshots
// of standalone servers contain none.
const snapshotMagic = "\x00members"

// membersHead is the table in a snapshot.
type membersHead struct {
	Members []Member             `json:"members"`
	Last    map[string]lastBatch `json:"last"`
	Time    int64                `json:"time"` // of the last batch
	// Used lists the [usedCommands]. It is nil if they are not known.
	Used []string `json:"used"`
}

// maxMembersHead is the maximum size of an encoded membersHead, in bytes.
const maxMembersHead = 16 << 20

// head encodes the table for the start of a snapshot. It returns nil if the table is
// empty.
func (m *members) head(time int64, used []string) ([]byte, error) {
	h := membersHead{Members: m.list(), Time: time, Used: used}
	m.mu.RLock()
	h.Last = maps.Clone(m.last)
	m.mu.RUnlock()
	if len(h.Members)+len(h.Last) == 0 {
		return nil, nil
	}
	text, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	return append(binary.AppendUvarint([]byte(snapshotMagic), uint64(len(text))), text...), nil
}

// readMembersHead reads the table at the start of a snapshot and returns a reader for
// the rest.
func readMembersHead(r io.Reader) (h membersHead, state io.Reader, err error) {
	in := bufio.NewReaderSize(r, 64<<10)
	if magic, _ := in.Peek(len(snapshotMagic)); string(magic) != snapshotMagic {
		return h, in, nil
	}
	_, _ = in.Discard(len(snapshotMagic)) // cannot fail after Peek
	size, err := binary.ReadUvarint(in)
	if err != nil {
		return h, nil, err
	}
	if size > maxMembersHead {
		return h, nil, errors.New("the table of members in the snapshot is too long")
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(in, text); err != nil {
		return h, nil, err
	}
	if err := json.Unmarshal(text, &h); err != nil {
		return h, nil, fmt.Errorf("read the table of members: %w", err)
	}
	return h, in, nil
}
