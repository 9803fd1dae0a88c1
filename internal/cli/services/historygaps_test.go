package services

import (
	"context"
	"encoding/json"
	"net/url"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

func TestHistoryKeepsTheGapsOfAllPages(t *testing.T) {
	gaps := historyGaps{Damaged: 2, Unanswered: []opsv1.Unanswered{{ID: "lost"}}}
	pages := map[string]page{"0": {next: "1", gaps: gaps}, "1": {next: "2", gaps: gaps}, "2": {}}
	f := &feed{query: url.Values{}, read: func(_ context.Context, _ *remote.Client, q url.Values) (page, error) {
		return pages[q.Get("cursor")], nil
	}}
	for range 2 { // a command may read its feed again
		if _, err := f.latest(t.Context(), 50); err != nil {
			t.Fatal(err)
		}
	}
	got, err := json.Marshal(historyAnswer{historyGaps: f.gaps})
	if err != nil || !strings.Contains(string(got), `"damaged":4,"unanswered":[`) || strings.Count(string(got), "lost") != 1 {
		t.Errorf("got %s, %v; want 4 damaged entries and one member", got, err)
	}
}
