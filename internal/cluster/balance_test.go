package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestPlanMoves(t *testing.T) {
	for _, tt := range []struct {
		before, want []int
		drained      int // index of a member that takes no clients, or -1
	}{
		{[]int{10, 0, 0}, []int{4, 3, 3}, -1},
		{[]int{0, 9, 9}, []int{6, 6, 6}, -1},
		{[]int{4, 3, 3}, []int{4, 3, 3}, -1},
		{[]int{105, 100, 95}, []int{105, 100, 95}, -1},
		{[]int{1, 0, 0}, []int{1, 0, 0}, -1},
		{[]int{0, 0, 0}, []int{0, 0, 0}, -1},
		{[]int{10, 0, 0}, []int{5, 0, 5}, 1},
	} {
		var loads []Load
		for i, n := range tt.before {
			loads = append(loads, Load{Server: strconv.Itoa(i), Clients: n, id: strconv.Itoa(i), accepts: i != tt.drained})
		}
		got := slices.Clone(tt.before)
		for from, servers := range planMoves(loads) {
			for _, to := range servers {
				got[from[0]-'0']--
				got[to[0]-'0']++
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%v become %v, want %v", tt.before, got, tt.want)
		}
	}
}

// TestRedirectsSlowDown lets one client return each time that it is asked to move, and another
// one connect later.
func TestRedirectsSlowDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r redirects
		var asked, askedLate []int
		for second := range 3600 {
			open := []naming.Connection{{ID: registry.ClientID(fmt.Sprint(len(asked))), IP: "10.0.0.1"}}
			if second >= 50 {
				open = append(open, naming.Connection{ID: "late", IP: "10.0.0.2"})
			}
			due := r.due(open)
			if due[open[0].ID] {
				asked = append(asked, second)
			}
			if due["late"] {
				askedLate = append(askedLate, second)
			}
			time.Sleep(time.Second)
		}
		if want := []int{0, 4, 12, 27, 42, 57, 72, 87}; !slices.Equal(asked[:len(want)], want) || !slices.Equal(askedLate, []int{50}) {
			t.Errorf("the clients are asked at %v and %v, want %v and [50]", asked, askedLate, want)
		}
		if len(asked) > 40 {
			t.Errorf("a client is asked %d times in an hour, want at most 40", len(asked))
		}
	})
}
