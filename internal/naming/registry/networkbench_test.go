package registry

import (
	"fmt"
	"testing"
)

// BenchmarkRegisterBesideNetworks registers instances between networks in maintenance. It decodes its marks from the
// log's form, so that the cases with networks=0 also compile and run in v1.0.0.
func BenchmarkRegisterBesideNetworks(b *testing.B) {
	commands := make([]Register, 100_000)
	for n := range commands {
		commands[n] = registration(n/10, n%10)
	}
	for _, kind := range []string{"new", "again"} {
		for _, networks := range []int{0, MaxMarks} {
			b.Run(fmt.Sprintf("%s/networks=%d", kind, networks), func(b *testing.B) {
				marks := spreadNetworks(b, networks)
				s, _ := filled(len(commands)/10, 10)
				s.setMarks(marks, Meta{})
				b.ReportAllocs()
				for n := 0; b.Loop(); n = (n + 1) % len(commands) {
					if n == 0 && kind == "new" {
						b.StopTimer()
						s = NewStore(DefaultConfig(), discard{})
						s.setMarks(marks, Meta{})
						b.StartTimer()
					}
					_, _ = s.Apply(&commands[n])
				}
			})
		}
	}
}

// spreadNetworks returns networks of several sizes that lie between the addresses of [registration].
func spreadNetworks(b *testing.B, count int) (marks []*Mark) {
	for n := range count {
		c, err := DecodeCommand(fmt.Appendf(nil, `{"op":"mark-network","body":{"setMark":{"network":"10.%d.%d.128/%d"}}}`, n/25, n%25*10, 25+n%7))
		if err != nil {
			b.Fatal(err)
		}
		marks = append(marks, c.(*TakeOut).SetMark)
	}
	return marks
}
