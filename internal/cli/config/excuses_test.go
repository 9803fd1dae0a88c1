package config

import (
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestDescribeExcuse(t *testing.T) {
	seconds := func(least, most int64) opsv1.DurationRange {
		return opsv1.DurationRange{MinMillis: least * 1000, MaxMillis: most*1000 + 400}
	}
	for want, e := range map[string]opsv1.Excuse{
		"14 clients of orders ended after 41 to 58 s; before the publish, such clients ran for 40 to 60 s": {
			Reason: opsv1.ExcuseUsualAge, Application: "orders", Clients: 14, Ran: seconds(41, 58), RanBefore: seconds(40, 60),
		},
		"2 clients ended after 5 s to 26 h, but came back or got a replacement": {Reason: opsv1.ExcuseReplaced, Clients: 2, Ran: seconds(5, 26*3600)},
		"1 client ended after 3 min (new-reason)":                               {Reason: "new-reason", Clients: 1, Ran: seconds(180, 190)},
	} {
		if got := describeExcuse(&e); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
