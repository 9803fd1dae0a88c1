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
	f.Add(appendParcel(passOn, 0, batch))
	f.Add(appendParcel(final, 90*time.Second, batch))
	f.Add(binary.AppendUvarint([]byte{final}, 1<<63)) // an age that overflows a duration
	f.Add([]byte{final})
	f.Fuzz(func(t *testing.T, body []byte) {
		hops, age, data, err := readParcel(body)
		if err != nil {
			return
		}
		if age < 0 || !bytes.HasSuffix(body, data) {
			t.Fatalf("got the age %v and the batch %q", age, data)
		}
		hopsAgain, ageAgain, again, err := readParcel(appendParcel(hops, age, data))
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
