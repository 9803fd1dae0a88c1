package fallback

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/sites"
)

func TestSilentMemberOfReachableSite(t *testing.T) {
	longAgo := time.Now().Add(-2 * lease)
	silent := &remote{url: "https://east-1", site: "east", contact: longAgo, err: &sites.SilentError{}}
	for answering, want := range map[string]int{"east": 0, "north": 1} {
		other := &remote{url: "https://other", site: answering, contact: time.Now()}
		c := &Copier{started: longAgo, remotes: []*remote{silent, other}}
		if got := c.Problems(); len(got) != want {
			t.Errorf("while %s answers: got the problems %+v, want %d", answering, got, want)
		}
	}
}
