package judge

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestHostsFollowAModel(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	h := newHosts()
	model := map[string][]*instance{}
	for range 50_000 {
		ip := fmt.Sprint("host-", random.IntN(10_000))
		if known := model[ip]; len(known) > 0 && random.IntN(3) == 0 {
			i := random.IntN(len(known))
			h.remove(known[i])
			model[ip] = slices.Delete(known, i, i+1)
			continue
		}
		inst := &instance{IP: ip}
		h.add(inst)
		model[ip] = append(model[ip], inst)
	}
	for ip, want := range model {
		if got := h.at(ip); !slices.Equal(got, want) {
			t.Fatalf("%s: got %v, want %v", ip, got, want)
		}
	}
}

func TestAddressesWithEqualMarks(t *testing.T) {
	b := hostBucket{marks: []uint16{1, 5, 5, 5, 5, 9}}
	for _, ip := range []string{"a", "z", "z", "b", "b", "c"} {
		b.instances = append(b.instances, &instance{IP: ip})
	}
	for ip, want := range map[string][2]int{"z": {1, 3}, "b": {3, 5}, "new": {5, 5}} {
		if start, end := b.search(ip, 5); [2]int{start, end} != want {
			t.Errorf("%s: got %d to %d, want %v", ip, start, end, want)
		}
	}
}
