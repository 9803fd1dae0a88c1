package services

import (
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

func TestDescribeChange(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*rollcall.Instance){
		"":                             func(*rollcall.Instance) {},
		"only the instance ID changed": func(i *rollcall.Instance) { i.ID = "other" },
		"weight was 1":                 func(i *rollcall.Instance) { i.ID, i.Weight = "other", 2 },
		"was healthy, zone is new":     func(i *rollcall.Instance) { i.Healthy, i.Metadata = false, map[string]string{"zone": "a"} },
	} {
		was := rollcall.NewInstance("127.0.0.1", 80)
		is := was
		change(&is)
		if got := describeChange(&was, &is); got != want {
			t.Errorf("describeChange = %q, want %q", got, want)
		}
	}
}
