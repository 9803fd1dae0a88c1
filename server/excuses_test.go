package server_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

func TestCommandsSayWhatTheyExcuse(t *testing.T) {
	const sentence = `: \d+ clients? of orders ended after 4\d s; before the publish, such clients ran for 4\d s`
	c := &cell{column: circumstance{route: direct}, kind: programKind{javaModel(), 1}}
	want := func(run *commandRun, patterns ...string) {
		run.wantSuccess(time.Minute)
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(run.output.String()) {
				c.t.Errorf("got %s, want %s", &run.output, pattern)
			}
		}
	}
	c.row.check = func(c *cell) {
		recycleWorkers(c)
		time.Sleep(warmUp)
		if got := c.command("config", "status", ordersConfig).output.String(); strings.Contains(got, "counted") {
			c.t.Errorf("before any client has changed its version, got %s", got)
		}
		inJSON := `"reason": "usual-age"`
		want(c.command("config", "rollout", "--json", "--steps", "50%", "--hold", "30s", ordersConfig, c.file(harmlessContent)),
			`(?s)50%: not counted as failed`+sentence+`.*promoted`, inJSON)
		want(c.command("config", "status", ordersConfig), sentence)
		want(c.command("config", "status"), sentence)
		want(c.command("config", "publish", "--json", "--wait", "--observe", "20s", ordersConfig, c.file("pool: 77")), sentence, inJSON)
	}
	peertest.InVirtualTime(t, c.run)
}
