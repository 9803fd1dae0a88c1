package cli

import (
	"net/http"
	"testing"

	"github.com/tidwall/gjson"
)

func TestServerSaysWhetherAVersionHasArrived(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("1", "config publish a", exitOK)
	w.pipe("2", "config publish a", exitOK)
	ask := func(query string) (status int, state string) {
		status, body := fetchText(t, w.server.URL()+"/rollcall/v1/config/status?namespace=prod&dataId=a&"+query, nil)
		return status, gjson.Get(body, "[arrival.state,arrival.open]").Raw
	}
	for query, want := range map[string]string{
		"": `["delivered"]`, "version=2&skip=sites,networks": `["delivered"]`, "version=1": `["unknown",["replaced"]]`, "version=3": `["waiting",["listeners"]]`,
	} {
		if _, got := ask(query); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
	if status, _ := ask("skip=listeners"); status != http.StatusBadRequest {
		t.Errorf("an unknown value of skip gives status %d", status)
	}
}
