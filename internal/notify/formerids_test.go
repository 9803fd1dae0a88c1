package notify

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

func TestClientProblemKeepsItsIDThroughTheUpgrade(t *testing.T) {
	for kind, subject := range map[string]string{opsv1.KindLogin: "clients-keep-being-refused", opsv1.KindConfigLoop: "listeners"} {
		simulate(t, func(r *rig) {
			r.open = []problem.Problem{{Kind: kind, Subject: "10.0.0.1:8848/" + subject, Severity: problem.Warning, Since: time.Now(), Opened: time.Now()}}
			_, stop := r.start(target("webhook"))
			opened := r.want(time.Minute, typeOpened)[0]
			stop()

			r.change(func(p *problem.Problem) { p.Subject = subject })
			r.start(target("webhook"))
			r.want(time.Hour)

			r.endProblems()
			if ended := r.want(time.Minute, typeEnded)[0]; ended.Data.Problem != opened.Data.Problem {
				t.Errorf("got the end of %s, want that of %s", ended.Data.Problem, opened.Data.Problem)
			}
		})
	}
}
