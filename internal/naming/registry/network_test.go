package registry

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"testing"
)

func networkKey(network, namespace string) MarkKey {
	return MarkKey{Network: netip.MustParsePrefix(network), Namespace: namespace}
}

func setMark(m Mark) *TakeOut { return &TakeOut{ChangeInstances: ChangeInstances{SetMark: &m}} }

func TestNetworkHasItsOwnCommand(t *testing.T) {
	for name, key := range map[string]MarkKey{MarkNetworkName: networkKey("10.8.0.0/24", "test"), TakeOutName: {IP: "10.8.0.1"}} {
		want := setMark(Mark{MarkKey: key})
		data, err := EncodeReplicated(want)
		if err != nil {
			t.Fatal(err)
		}
		got, err := DecodeCommand(data)
		if err != nil || CommandName(data) != name || !reflect.DeepEqual(got, want) {
			t.Errorf("%s decodes to %+v, %v; want %s with %+v", data, got, err, name, want)
		}
	}
}

// The model lists the addresses of each mark, so it shares no arithmetic with the store.
func TestOverlappingMarksAgainstModel(t *testing.T) {
	v4 := []string{"10.8.0.0", "10.8.0.7", "::ffff:10.8.0.9", "10.8.0.255", "10.8.1.0", "10.80.0.1", "9.255.255.255", "255.255.255.255"}
	v6 := []string{"fd00::", "[FD00::7]", "fd00:0:0:1::1", "fe80::1%eth0"}
	addresses := slices.Concat(v4, v6, []string{"localhost", "10.8.0.0/24"})
	type scope struct {
		key    MarkKey
		covers []string
	}
	scopes := []scope{ // in the order of precedence
		{networkKey("10.8.0.6/31", ""), v4[1:2]},
		{networkKey("10.8.0.0/28", ""), v4[:3]},
		{networkKey("10.8.0.0/24", ""), v4[:4]},
		{networkKey("10.8.1.0/24", ""), v4[4:5]},
		{networkKey("10.0.0.0/8", ""), v4[:6]},
		{networkKey("0.0.0.0/0", ""), v4},
		{networkKey("fd00::/64", ""), v6[:2]},
		{networkKey("fe80::/10", ""), v6[3:]},
		{networkKey("::/0", ""), v6},
		{MarkKey{IP: "10.8.0.7"}, v4[1:2]},
		{MarkKey{IP: "10.8.0.7", Port: 80}, v4[1:2]},
		{MarkKey{IP: "fd00::7"}, v6[1:2]},
		{MarkKey{IP: "10.8.0.0/24"}, []string{"10.8.0.0/24"}}, // a name, as v1.0 has stored it
	}
	services := []ServiceKey{orders(), {Namespace: "test", Group: DefaultGroup, Name: "orders"}}
	for seed := range uint64(10) {
		rng := rand.New(rand.NewPCG(seed, 0))
		w := newWorld(t)
		limits := map[MarkKey]int64{}
		expected := func(service ServiceKey, i *Instance) MarkKey {
			for _, s := range scopes {
				own := s.key
				own.Namespace = service.Namespace
				if limits[s.key]+limits[own] > 0 && slices.Contains(s.covers, i.IP) && i.Site() == "" {
					return s.key
				}
			}
			return MarkKey{}
		}
		for step := range 300 {
			key := scopes[rng.IntN(len(scopes))].key
			key.Namespace = []string{"", DefaultNamespace, "test"}[rng.IntN(3)]
			service, instance := services[rng.IntN(2)], at(addresses[rng.IntN(len(addresses))], 80)
			limit := 1 + rng.Int64N(4)
			switch rng.IntN(10) {
			case 0, 1:
				w.must(setMark(Mark{MarkKey: key, Ports: []int32{80}, Until: limit}))
				limits[key] = limit
			case 2, 3:
				w.must(&ChangeInstances{EndMarks: []MarkKey{key}})
				delete(limits, key)
			case 4:
				w.must(&EndDrains{Limits: []int64{limit}})
				maps.DeleteFunc(limits, func(_ MarkKey, until int64) bool { return until == limit })
			case 5:
				w.registerIn(service, httpOwner, instance, metadata(SiteKey, "east"))
			case 6:
				w.must(&Deregister{Meta: w.meta(), Service: service, Owner: httpOwner, Instance: instance})
			default:
				w.registerIn(service, httpOwner, instance)
			}
			w.checkMarks(fmt.Sprintf("seed %d, step %d", seed, step), services, expected)
		}
		w.checkMarksInBackup()
	}
}

// checkMarks compares the mark of each instance with the expected one, whatever its namespace.
func (w *world) checkMarks(when string, services []ServiceKey, expected func(ServiceKey, *Instance) MarkKey) {
	w.t.Helper()
	for _, service := range services {
		for _, st := range w.InstanceStatuses(service, w.now) {
			i := st.Instance
			want := expected(service, i)
			isMarked := want != MarkKey{}
			isCovered := slices.ContainsFunc(w.Marks(), func(m *Mark) bool { return m.Covers(service, i) })
			if i.Drained != isMarked || isCovered != isMarked ||
				(st.Mark != nil) != isMarked || isMarked && st.Mark.Address() != want.Address() {
				w.t.Fatalf("%s: %s in %s: drained %t, covered %t, mark %+v; want the mark %q", when, i.IP, service, i.Drained, isCovered, st.Mark, want.Address())
			}
		}
	}
}

func (w *world) checkMarksInBackup() {
	w.t.Helper()
	var backup bytes.Buffer
	if err := w.Backup()(&backup); err != nil {
		w.t.Fatal(err)
	}
	snap, err := ReadSnapshot(&backup)
	if err != nil {
		w.t.Fatal(err)
	}
	if got, want := snap.marks(), w.Marks(); !reflect.DeepEqual(got, want) {
		w.t.Errorf("the backup has the marks %v, want %v", got, want)
	}
}
