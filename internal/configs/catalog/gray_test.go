package catalog

import (
	"fmt"
	"testing"
)

// The cutoff of a primary with one client selects any share of other addresses. A follower of v1.4 has stored it.
func TestFollowerSelectsThePercentage(t *testing.T) {
	key := Key{Namespace: "public", Group: "G", DataID: "a"}
	for primary := range 20 {
		rule := Rule{Percent: 5}.ShareOf(key, []string{fmt.Sprint("10.1.0.", primary)})
		c := &Config{Key: key, Followed: true, Gray: []*Version{{Gray: &rule}}}
		selected := 0
		for i := range 1000 {
			if c.Choose(&Client{GRPC: true, Address: fmt.Sprintf("10.2.%d.%d", i/250, i%250)}) != nil {
				selected++
			}
		}
		if selected < 30 || selected > 70 {
			t.Errorf("with the cutoff %d, 5%% selects %d of 1000 clients of a follower", rule.Cutoff, selected)
		}
	}
}
