package registry

import (
	"bytes"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// replicatedChanges returns registrations and deregistrations of ephemeral instances, with
// every field set, with few, and with texts that need JSON.
func replicatedChanges() []Command {
	m := Meta{
		At: command.Instant{Wall: wall0, Lease: time.Second},
		Cause: command.Cause{
			Kind: command.CauseRequest, API: "grpc", Op: "register", From: netip.MustParseAddr("fe80::7%eth0"), Actor: "alice", Detail: "<&> \u2028",
		},
	}
	key := ServiceKey{"n1", "g", "orders"}
	connection := Owner{Kind: OwnerConnection, Client: "1_10.0.0.1_9", Run: MemberRun{Member: "m", Epoch: 7}}
	full := Instance{
		IP: "::1", Cluster: "c", App: "a", Metadata: `{"k":"\u0000","中":"v"}`, Weight: 0.1, Port: 8080, Serial: -1,
		Healthy: true, Enabled: true, Ephemeral: true, Marked: true, HideID: true, Unclustered: BlankCluster, Rare: &Rare{ID: "own"},
	}
	return []Command{
		&Register{Meta: m, Service: key, Owner: connection, Instance: full, Kind: KindEphemeral, TakeHealth: true, Changed: 9, Age: 12},
		&Register{Service: key, Instance: Instance{IP: "10.0.0.1", Port: 1, Metadata: `{"a":"b"}`}},
		&Register{Service: key, Instance: Instance{IP: "10.0.0.1", Port: 1, Weight: 1}, Meta: Meta{Cause: command.Cause{From: netip.MustParseAddr("10.0.0.1")}}},
		&Register{Service: key, Owner: Owner{Kind: OwnerConnection, Fingerprint: 1<<32 - 1, Client: "c"}, Instance: Instance{IP: "10.0.0.1", Port: 1}},
		&Deregister{Meta: m, Service: key, Owner: connection, Instance: at("10.0.0.1", 1), Age: 5},
		&Deregister{Service: key, Instance: at("10.0.0.1", 1)},
		&Register{Meta: Meta{Date: Date{Proposed: wall0, Idle: 3}}, Service: key, Owner: connection, Instance: full},
		&Deregister{Meta: Meta{Date: Date{Proposed: wall0}}, Service: key, Owner: connection, Instance: at("10.0.0.1", 1), Farewell: FarewellOf(&full)},
	}
}

func withoutPrefixes(t *testing.T, data []byte) []byte {
	_, _, rest, err := cutDate(data)
	if err != nil {
		t.Fatal(err)
	}
	return bytes.TrimPrefix(rest, []byte{entriesPrefix})
}

func TestReplicatedRoundTrip(t *testing.T) {
	for _, c := range replicatedChanges() {
		data, err := EncodeReplicated(c)
		if err != nil {
			t.Fatal(err)
		}
		if first := withoutPrefixes(t, data)[0]; first != compactRegister && first != compactDeregister {
			t.Errorf("%+v was encoded as %s", c, data)
		}
		metaOf(c).At.Lease = 0
		if back, err := DecodeCommand(data); err != nil || !reflect.DeepEqual(back, c) {
			t.Errorf("%+v\nwas decoded as %+v, %v", c, back, err)
		}
		for n := range len(data) {
			if back, err := DecodeCommand(data[:n]); err == nil {
				t.Errorf("the first %d of %d bytes of %+v were decoded as %+v", n, len(data), c, back)
			}
		}
		if back, err := DecodeCommand(append(data, 0)); err == nil {
			t.Errorf("%+v with another byte was decoded as %+v", c, back)
		}
	}
}

// TestReplicatedAsJSON covers commands without a binary form, and texts that JSON changes.
func TestReplicatedAsJSON(t *testing.T) {
	for _, c := range append(durableCommands(), &Register{Instance: Instance{IP: "10.0.0.1", App: "\xff"}}) {
		data, err := EncodeReplicated(c)
		if err != nil || withoutPrefixes(t, data)[0] != '{' {
			t.Errorf("%+v was encoded as %q, %v", c, data, err)
		}
	}
}

// replicatedRegister returns a registration as most clients make it.
func replicatedRegister() *Register {
	return &Register{
		Meta:    Meta{At: command.Instant{Wall: wall0}, Cause: command.Cause{Kind: command.CauseRequest, API: "grpc", Op: "register", From: netip.MustParseAddr("10.0.0.7")}},
		Service: ServiceKey{DefaultNamespace, DefaultGroup, "orders"}, Kind: KindEphemeral, TakeHealth: true,
		Owner: Owner{Kind: OwnerConnection, Client: "1795996800000_10.0.0.7_40000", Run: MemberRun{Member: "649c6e13ea49d57d6cbac9be77734a61", Epoch: 3}},
		Instance: Instance{
			IP: "10.0.0.7", Port: 8080, Cluster: DefaultCluster, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true,
			Metadata: `{"preserved.register.source":"SPRING_CLOUD","version":"1.4.2","zone":"b"}`,
		},
	}
}

// TestReplicatedAllocations limits what the most frequent command of a cluster allocates:
// its encoding on one member; the command and its texts on each.
func TestReplicatedAllocations(t *testing.T) {
	c := replicatedRegister()
	data, err := EncodeReplicated(c)
	if err != nil {
		t.Fatal(err)
	}
	if n := testing.AllocsPerRun(20, func() { _, _ = EncodeReplicated(c) }); n > 1 {
		t.Errorf("encoding allocates %v times", n)
	}
	if n := testing.AllocsPerRun(20, func() { _, _ = DecodeCommand(data) }); n > 3 {
		t.Errorf("decoding allocates %v times", n)
	}
}

func BenchmarkReplicated(b *testing.B) {
	c := replicatedRegister()
	data, err := EncodeReplicated(c)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("encode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, _ = EncodeReplicated(c)
		}
		b.ReportMetric(float64(len(data)), "bytes")
	})
	b.Run("decode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, _ = DecodeCommand(data)
		}
	})
	text, err := EncodeCommand(c)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("encode/json", func(b *testing.B) {
		for b.Loop() {
			_, _ = EncodeCommand(c)
		}
		b.ReportMetric(float64(len(text)), "bytes")
	})
	b.Run("decode/json", func(b *testing.B) {
		for b.Loop() {
			_, _ = DecodeCommand(text)
		}
	})
}
