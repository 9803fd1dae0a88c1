package detect

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

func TestClientMovesToAnotherMember(t *testing.T) {
	for _, kind := range []string{opsv1.KindLogin, opsv1.KindConfigLoop} {
		t.Run(kind, func(t *testing.T) { testClientMoves(t, kind) })
	}
}

func testClientMoves(t *testing.T, kind string) {
	simulate(t, 3, func(r *rig) {
		report := func(member int, cause string) {
			p := problem.Problem{Kind: kind, Subject: "clients", Cause: problem.Untranslated(cause)}
			r.locked(func() { r.members[member].own = []problem.Problem{p} })
		}
		report(1, "A.")
		r.pass(time.Minute)
		began := r.want(kind)[0].Since
		r.members[1].stop()
		r.locked(func() { r.members[1].own = nil })
		r.members[1].start()
		r.pass(20 * time.Second)
		if got := r.members[0].problems(); len(got) != 1 {
			t.Fatalf("got %+v while the client moves, want its problem", got)
		}
		report(2, "A.")
		report(0, "B.")
		r.pass(time.Minute)
		if p := r.want(kind)[0]; p.Cause.EN != "A. B." || !p.Since.Equal(began) {
			t.Errorf("got %+v, want both clients since %v", p, began)
		}
		r.locked(func() { r.members[0].own, r.members[2].own = nil, nil })
		r.pass(5 * time.Second)
		r.want()
	})
}
