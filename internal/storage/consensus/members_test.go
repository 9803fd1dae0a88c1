package consensus

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// throughSnapshot returns the table of a member that has installed a snapshot of m.
func throughSnapshot(t *testing.T, m *members) *members {
	t.Helper()
	head, err := m.head(1, nil)
	if err != nil {
		t.Fatal(err)
	}
	decoded, rest, err := readMembersHead(bytes.NewReader(append(head, "state"...)))
	if err != nil {
		t.Fatal(err)
	}
	if state, err := io.ReadAll(rest); err != nil || string(state) != "state" {
		t.Fatalf("after the table comes %q, %v, want the state", state, err)
	}
	installed := &members{}
	installed.replace(decoded)
	return installed
}

func TestBatchesAreTakenOnceAndInOrder(t *testing.T) {
	steps := []struct {
		name string
		head batchHead
		want bool
	}{
		{"the first batch", batchHead{member: "a", epoch: 2, seq: 1}, true},
		{"a copy of it", batchHead{member: "a", epoch: 2, seq: 1}, false},
		{"one that has overtaken another", batchHead{member: "a", epoch: 2, seq: 3}, false},
		{"the overtaken one", batchHead{member: "a", epoch: 2, seq: 2}, true},
		{"one of an earlier start", batchHead{member: "a", epoch: 1, seq: 3}, false},
		{"one of another member", batchHead{member: "b", epoch: 2, seq: 1}, true},
		{"the second one of a later start", batchHead{member: "a", epoch: 3, seq: 2}, false},
		{"the next one of the current start", batchHead{member: "a", epoch: 2, seq: 3}, true},
		{"the first one of the later start", batchHead{member: "a", epoch: 3, seq: 1}, true},
		{"a late one of the start before", batchHead{member: "a", epoch: 2, seq: 4}, false},
	}
	for _, snapshots := range []bool{false, true} {
		table := &members{}
		for _, step := range steps {
			if got := table.acceptBatch(step.head); got != step.want {
				t.Errorf("%s is taken: %v (with snapshots: %v)", step.name, got, snapshots)
			}
			if snapshots {
				table = throughSnapshot(t, table)
			}
		}
	}
}

func TestOutdatedStartsAreBanned(t *testing.T) {
	table := &members{}
	table.set(Member{ID: "a", Epoch: 2, Run: "current"})
	table.set(Member{ID: "removed", Epoch: 2, Run: "current", Removed: true})
	table = throughSnapshot(t, table)
	for _, tt := range []struct {
		name   string
		start  peer.Identity
		banned bool
	}{
		{"the current start", peer.Identity{ID: "a", Epoch: 2, Run: "current"}, false},
		{"a later start", peer.Identity{ID: "a", Epoch: 3, Run: "other"}, false},
		{"an old directory", peer.Identity{ID: "a", Epoch: 1, Run: "other"}, true},
		{"a copy with as many starts", peer.Identity{ID: "a", Epoch: 2, Run: "other"}, true},
		{"a new server", peer.Identity{ID: "b", Epoch: 1, Run: "other"}, false},
	} {
		if err := table.admits(tt.start.ID, tt.start.Epoch, tt.start.Run); errors.Is(err, peer.ErrBanned) != tt.banned {
			t.Errorf("%s: the log's table answers %v, want a ban: %v", tt.name, err, tt.banned)
		}
		// The address book decides the same for starts that the log has not recorded yet.
		var book addressBook
		book.set(peer.Identity{ID: "a", Epoch: 2, Run: "current"})
		if err := book.note(tt.start); errors.Is(err, peer.ErrBanned) != tt.banned || (book.get(tt.start.ID) != tt.start) != tt.banned {
			t.Errorf("%s: the address book answers %v and has %+v, want a ban: %v", tt.name, err, book.get(tt.start.ID), tt.banned)
		}
	}
	if err := table.admits("removed", 3, "other"); !errors.Is(err, peer.ErrBanned) {
		t.Errorf("a removed member: the log's table answers %v, want a ban", err)
	}
}
