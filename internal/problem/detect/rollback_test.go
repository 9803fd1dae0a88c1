package detect

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

func TestAdviceSkipsSuspectVersions(t *testing.T) {
	simulate(t, 3, func(r *rig) {
		clients := r.listeners(4)
		exit(clients[:3])
		r.pass(3 * time.Second)
		r.write(catalog.Change{Content: "pool: 0, size: 0"})
		clients[3].fetch()
		clients[3].exit()
		r.pass(40 * time.Second)
		wantFirst := func() {
			t.Helper()
			r.want(opsv1.KindHarmfulVersion)
			for _, m := range r.members {
				if got := m.problems()[0].Config.RollbackTo; got != 1 {
					t.Errorf("%s advises version %d, want 1", m.name, got)
				}
			}
		}
		wantFirst()

		r.members[1].stop()
		r.members[1].saved = nil
		r.members[1].start()
		r.pass(2 * time.Second)
		wantFirst()
	})
}

func TestAdviceSkipsWhatWasRolledBack(t *testing.T) {
	publish := func(content string) catalog.Change { return catalog.Change{Content: content} }
	back := func(to int64) catalog.Change { return catalog.Change{Action: catalog.Rollback, ToVersion: to} }
	for name, tt := range map[string]struct {
		changes []catalog.Change
		want    int64
	}{
		"no rollback":                   {[]catalog.Change{publish("a"), publish("b"), publish("c")}, 2},
		"nothing is left":               {[]catalog.Change{publish("a"), publish("b"), back(1)}, 0},
		"an older one is left":          {[]catalog.Change{publish("a"), publish("b"), publish("c"), back(2)}, 1},
		"the content has two versions":  {[]catalog.Change{publish("c"), publish("b"), publish("c"), back(2)}, 0},
		"a change follows the rollback": {[]catalog.Change{publish("a"), publish("b"), back(1), publish("c")}, 3},
		"the rollback is undone":        {[]catalog.Change{publish("a"), publish("b"), back(1), back(2)}, 3},
		"a promotion": {[]catalog.Change{
			publish("a"), {Content: "b", Gray: &catalog.Rule{Addresses: "10.9.9.9"}}, {Action: catalog.Promote, GrayName: "beta"},
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, func(r *rig) {
				last := len(tt.changes) - 1
				for _, change := range tt.changes[:last] {
					r.write(change)
				}
				client := r.process(0).listen()
				r.pass(time.Second)
				r.write(tt.changes[last])
				client.fetch()
				client.exit()
				if got := r.wantVerdict(opsv1.VerdictSuspect, 1, 1).RollbackTo; got != tt.want {
					t.Errorf("got the advice %d, want %d", got, tt.want)
				}
			})
		})
	}
}
