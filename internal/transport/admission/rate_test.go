package admission

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

func TestRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRate(10)
		ask := func(text string, times int) (admitted int) {
			for range times {
				if r.Admit(netip.MustParseAddr(text)) {
					admitted++
				}
			}
			return admitted
		}
		for _, step := range []struct {
			wait time.Duration
			addr string
			want int // of 20
		}{
			{0, "10.0.0.1", 10},
			{0, "10.0.0.2", 10},
			{0, "::ffff:10.0.0.1", 0}, // the same address
			{500 * time.Millisecond, "10.0.0.1", 5},
			{time.Hour, "10.0.0.1", 10},
			{0, "2001:db8::1", 10},
			{0, "2001:db8::2", 0}, // the same /64
			{0, "2001:db8:0:1::1", 10},
		} {
			time.Sleep(step.wait)
			if got := ask(step.addr, 20); got != step.want {
				t.Errorf("%s after %v: %d of 20 admitted, want %d", step.addr, step.wait, got, step.want)
			}
		}
		if r.Refused() == 0 {
			t.Error("no refusal was counted")
		}
		r.Limit(0)
		if got := ask("10.0.0.1", 20); got != 20 {
			t.Errorf("without a limit: %d of 20", got)
		}
	})
}

func TestRateMemoryIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRate(1)
		addr := netip.MustParseAddr("10.0.0.0")
		for range 2 * maxAddresses {
			addr = addr.Next()
			r.Admit(addr)
		}
		if n := len(r.spent); n > maxAddresses+1 {
			t.Errorf("%d addresses are kept, want at most %d", n, maxAddresses+1)
		}
		time.Sleep(2 * time.Second)
		if !r.Admit(addr.Next()) {
			t.Error("a new address is refused although all others were idle for 2 s")
		}
	})
}
