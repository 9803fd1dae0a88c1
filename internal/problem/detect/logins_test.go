package detect

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

func TestRefusedClientMovesToAnotherMember(t *testing.T) {
	simulate(t, 3, func(r *rig) {
		refuse := func(member int, cause string) {
			p := problem.Problem{Kind: opsv1.KindLogin, Subject: "clients", Cause: problem.Untranslated(cause)}
			r.locked(func() { r.members[member].own = []problem.Problem{p} })
		}
		refuse(1, "A.")
		r.pass(time.Minute)
		began := r.want(opsv1.KindLogin)[0].Since
		r.members[1].stop()
		r.locked(func() { r.members[1].own = nil })
		r.members[1].start()
		r.pass(20 * time.Second)
		if got := r.members[0].problems(); len(got) != 1 {
			t.Fatalf("got %+v while the client moves, want its problem", got)
		}
		refuse(2, "A.")
		refuse(0, "B.")
		r.pass(time.Minute)
		if p := r.want(opsv1.KindLogin)[0]; p.Cause.EN != "A. B." || !p.Since.Equal(began) {
			t.Errorf("got %+v, want both clients since %v", p, began)
		}
		r.locked(func() { r.members[0].own, r.members[2].own = nil, nil })
		r.pass(5 * time.Second)
		r.want()
	})
}
