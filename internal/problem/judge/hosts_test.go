package judge

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestHostsFollowAModel(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	h := &New().hosts
	model := map[string][]*instance{}
	for range 50_000 {
		ip := fmt.Sprint("host-", random.IntN(10_000))
		if known := model[ip]; len(known) > 0 && random.IntN(3) == 0 {
			i := random.IntN(len(known))
			h.bucket(ip).remove(known[i])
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
