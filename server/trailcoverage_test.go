package server

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestTrailWarnsOfAReplacedMember(t *testing.T) {
	t.Parallel()
	empty := t.TempDir()
	var last Config
	m := newTeam(t, 3, func(cfg *Config) { last = *cfg })
	await := func(i int, code string) (answer string) {
		t.Helper()
		waittest.Until(t, "the answer has the notice "+code, func() bool {
			answer = m.call(i, "GET", "/rollcall/v1/history?dataId=db.yaml")
			return strings.Contains(answer, `"`+code+`"`)
		})
		return answer
	}
	if got := await(0, "trail-complete"); strings.Contains(got, `"warning"`) {
		t.Errorf("a new cluster warns: %s", got)
	}
	m.stops[2]()
	await(0, "trail-coverage-unknown")
	last.DataDir = empty
	m.start(2, last)
	m.await(2)
	for i := range m.members {
		await(i, "trail-member-removed")
	}
}
