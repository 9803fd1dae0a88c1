package consensus

import (
	"bytes"

	"github.com/hashicorp/raft"
)

// memberPrefix is the start of the data of each entry of kind [kindMember], and of no command.
const memberPrefix = `{"id":"`

// withExtensions restores the extensions of a cluster's entry that has lost them. It returns other entries
// unchanged. The first release dropped the extensions of the entries in the journal when it was started on a
// member's directory without the cluster settings.
//
// The first entry of a cluster records a member, and no command of a standalone server can follow it. So once the
// table has a member, an entry without extensions is a batch unless it begins with memberPrefix. The time at which
// the leader appended the entry replaces its lost [logClock] time.
func (m *raftFSM) withExtensions(entry *raft.Log) *raft.Log {
	if len(entry.Extensions) > 0 {
		return entry
	}
	kind := byte(kindBatch)
	if bytes.HasPrefix(entry.Data, []byte(memberPrefix)) {
		kind = kindMember
	} else if m.members.isEmpty() {
		return entry
	}
	whole := *entry
	whole.Extensions = extensionsOf(kind, max(entry.AppendedAt.UnixMilli(), 0))
	return &whole
}
