package consensus

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

func FuzzReadBatch(f *testing.F) {
	whole := encodeBatch(batchHead{member: "a1b2", epoch: 3, seq: 300}, [][]byte{[]byte(`{"register":{}}`), {}, bytes.Repeat([]byte("x"), 200)})
	f.Add(whole)
	f.Add(whole[:len(whole)-1])
	f.Add(encodeBatch(batchHead{}, nil))
	f.Add(binary.AppendUvarint(nil, 1<<63))
	f.Fuzz(func(t *testing.T, data []byte) {
		head, commands, err := readBatch(data)
		if err != nil {
			if !errors.Is(err, errBatch) || commands != nil {
				t.Fatalf("got %d commands and %v, want none and errBatch", len(commands), err)
			}
			return
		}
		encoded := encodeBatch(head, commands)
		if len(encoded) > len(data) {
			t.Fatalf("%d bytes were decoded to a batch of %d", len(data), len(encoded))
		}
		headAgain, again, err := readBatch(encoded)
		if err != nil || headAgain != head || !slices.EqualFunc(again, commands, bytes.Equal) {
			t.Fatalf("%+v %q came back as %+v %q, %v", head, commands, headAgain, again, err)
		}
	})
}

func FuzzReadParcel(f *testing.F) {
	batch := encodeBatch(batchHead{member: "a1b2", epoch: 1, seq: 1}, [][]byte{[]byte("command")})
	f.Add(encodeProposeRequest(mayForward, 0, batch))
	f.Add(encodeProposeRequest(noForward, 90*time.Second, batch))
	f.Add(binary.AppendUvarint([]byte{noForward}, 1<<63)) // an age that overflows a duration
	f.Add([]byte{noForward})
	f.Fuzz(func(t *testing.T, body []byte) {
		hops, age, data, err := readProposeRequest(body)
		if err != nil {
			return
		}
		if age < 0 || !bytes.HasSuffix(body, data) {
			t.Fatalf("got the age %v and the batch %q", age, data)
		}
		hopsAgain, ageAgain, again, err := readProposeRequest(encodeProposeRequest(hops, age, data))
		if err != nil || hopsAgain != hops || ageAgain != age || !bytes.Equal(again, data) {
			t.Fatalf("%d %v %q came back as %d %v %q, %v", hops, age, data, hopsAgain, ageAgain, again, err)
		}
	})
}

func FuzzExtensions(f *testing.F) {
	f.Add(extensionsOf(kindBatch, 1_800_000_000_000))
	f.Add(extensionsOf(kindMember, -1))
	f.Add([]byte{kindBatch})
	f.Fuzz(func(t *testing.T, extensions []byte) {
		if len(extensions) == 0 {
			return // an entry of a standalone server
		}
		kind, millis := readExtensions(extensions)
		if kindAgain, again := readExtensions(extensionsOf(kind, millis)); kindAgain != kind || again != millis {
			t.Fatalf("%c %d came back as %c %d", kind, millis, kindAgain, again)
		}
	})
}

func FuzzReadMembersHead(f *testing.F) {
	table := &members{
		byID: map[string]Member{"a": {ID: "a", Epoch: 2, Run: "r", Address: "10.0.0.1:7848", Info: []byte(`{"host":"a"}`)}, "b": {ID: "b", Removed: true}},
		last: map[string]lastBatch{"a": {Epoch: 2, Seq: 7}},
	}
	head, err := table.head(1_800_000_000_000, []string{"register"})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(slices.Concat(head, []byte("state\n")))
	f.Add(head[:len(head)-1])
	f.Add([]byte("state of a standalone server\n"))
	f.Add(binary.AppendUvarint([]byte(snapshotMagic), 1<<62)) // must be refused before it is allocated
	f.Fuzz(func(t *testing.T, snapshot []byte) {
		_, state, err := readMembersHead(bytes.NewReader(snapshot))
		want := snapshot
		if rest, hasTable := bytes.CutPrefix(snapshot, []byte(snapshotMagic)); hasTable {
			if err != nil {
				return
			}
			size, n := binary.Uvarint(rest)
			want = rest[n:][size:]
		}
		if err != nil {
			t.Fatalf("a snapshot without a table: %v", err)
		}
		if got, err := io.ReadAll(state); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("the state is %q, %v, want %q", got, err, want)
		}
	})
}

// FuzzMemberEntry applies any record of a member. The record is refused, or a snapshot can hold it.
func FuzzMemberEntry(f *testing.F) {
	memberstest.Seed(f,
		Member{ID: "a", Epoch: 2, Run: "r", Address: "10.0.0.1:7848", Info: []byte(`{"host":"a"}`), Commands: []string{"register"}},
		Member{ID: "b", Removed: true},
	)
	f.Fuzz(func(t *testing.T, record []byte) {
		m := &raftFSM{fsm: newCounts()}
		if _, err := m.applyKind(&raft.Log{Data: record, Extensions: extensionsOf(kindMember, 1)}); err != nil {
			if list := m.members.list(); len(list) > 0 {
				t.Fatalf("the refused record has left %+v", list)
			}
			return
		}
		head, err := m.members.head(1, nil)
		if err != nil {
			t.Fatal(err)
		}
		read, _, err := readMembersHead(bytes.NewReader(head))
		if err != nil || len(read.Members) != 1 || read.Members[0].ID != m.members.list()[0].ID {
			t.Fatalf("%+v came back as %+v, %v", m.members.list(), read.Members, err)
		}
	})
}

// FuzzReport sends a report of the sender x to each member. The member answers or refuses it. The handler is
// called directly, because the server for calls would recover from a panic.
func FuzzReport(f *testing.F) {
	for _, r := range []report{
		{Member: Member{ID: "x", Epoch: 1, Run: "r", Address: at("x"), Info: []byte(`{"host":"x"}`), Commands: []string{"register"}}},
		{Member: Member{ID: "x", Epoch: 1}, Applied: 1 << 63, AppliedTerm: 9, Term: 9, Time: -1, Recovered: true},
		{Member: Member{ID: "b", Removed: true}, Relayed: true, Symptom: Symptom{SymptomLog, "text"}},
		{Member: Member{ID: "b"}},
	} {
		body, err := json.Marshal(r)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		var sent report
		isInvalid := json.Unmarshal(body, &sent) != nil || !sent.Relayed && sent.ID != "x"
		bubble(t, func(t *testing.T, c *trio) {
			c.logger = slog.New(slog.DiscardHandler)
			c.form()
			for _, id := range []string{"a", "b", "c"} {
				text, err := c.members[id].cluster.handleReport(t.Context(), peer.Identity{ID: "x"}, body)
				var answer reportAnswer
				if err == nil && (isInvalid || json.Unmarshal(text, &answer) != nil || c.members[answer.Leader] == nil) {
					t.Errorf("member %s has answered %s", id, text)
				}
			}
		})
	})
}

// FuzzReportAnswer gives any answer to a report. The member still describes the cluster, and the others go on.
func FuzzReportAnswer(f *testing.F) {
	memberstest.Seed(f,
		reportAnswer{Leader: "x", Term: 1 << 63, Time: 1 << 62, Snapshot: -1, Noticed: map[string]Symptom{"b": {SymptomLog, "text"}}},
		reportAnswer{Heard: map[string]sharedReport{"a": {Millis: -1 << 62, Applied: 1 << 63}, "": {}}},
		reportAnswer{Refused: "removed"}, reportAnswer{Refused: tooOld}, reportAnswer{Contradicts: true},
	)
	f.Fuzz(func(t *testing.T, message []byte) {
		bubble(t, func(t *testing.T, c *trio) {
			c.logger = slog.New(slog.DiscardHandler)
			c.form()
			c.startAnswering(t, "x", previousVersion, message)
			member := c.members["b"]
			_, err := member.cluster.reportTo(t.Context(), at("x"), report{})
			var sent reportAnswer
			if isRefusal := json.Unmarshal(message, &sent) != nil || sent.Refused != ""; isRefusal != (err != nil) {
				t.Errorf("the error is %v", err)
			}
			member.Members()
			if err := c.members["a"].Sync(t.Context()); err != nil {
				t.Errorf("the leader has stopped: %v", err)
			}
		})
	})
}

// FuzzMeeting lets the other founder give any answer, and nothing else. The server does not become the leader.
func FuzzMeeting(f *testing.F) {
	memberstest.Seed(f,
		discoveryInfo{ID: "x", Expect: 2, Address: at("x"), Empty: true}, discoveryInfo{Expect: 2}, discoveryInfo{ID: "a", Expect: 2},
		discoveryInfo{ID: "x", Expect: 2, Seed: true, Seeding: true}, discoveryInfo{ID: "x", Expect: 2, Loads: true, Objection: "text"},
		discoveryInfo{ID: "x", Expect: 2, Survivors: []string{"", at("y")}}, discoveryInfo{ID: "x", Cluster: "x", Stranded: true}, discoveryInfo{Cluster: "x"},
	)
	f.Fuzz(func(t *testing.T, message []byte) {
		bubble(t, func(t *testing.T, c *trio) {
			c.logger = slog.New(slog.DiscardHandler)
			c.startAnswering(t, "x", previousVersion, message)
			cfg := c.config("a", at("a"), at("x"))
			cfg.Cluster.Expect = 2
			founder := c.start(cfg)
			time.Sleep(2 * explainAfter)
			if founder.IsLeader() {
				t.Error("the server leads without the vote of the other founder")
			}
		})
	})
}

// FuzzStanding lets a voter give any [candidacy]. It counts only if it names that voter.
func FuzzStanding(f *testing.F) {
	memberstest.Seed(f, candidacy{ID: "c", LastIndex: 1 << 63, Willing: true}, candidacy{ID: "b", HasLeader: true})
	f.Fuzz(func(t *testing.T, message []byte) {
		bubble(t, func(t *testing.T, c *trio) {
			c.logger = slog.New(slog.DiscardHandler)
			c.form()
			_ = c.members["c"].stop()
			c.startAnswering(t, "c", previousVersion, message)
			time.Sleep(time.Second) // idle connections to the voter end
			election := firstElection{cluster: c.members["a"].cluster}
			servers, _ := election.cluster.configuration()
			want := 1
			var sent candidacy
			if json.Unmarshal(message, &sent) == nil && sent.ID == "c" {
				want = 2
			}
			if got := election.ask(t.Context(), servers); len(got) != want {
				t.Errorf("the standings are %+v, want %d", got, want)
			}
		})
	})
}
