package auth

import "testing"

// restoringServer follows the origin of a server's accounts through restores.
type restoringServer struct {
	id      string
	clock   *int64
	origin  origin
	inDoubt bool
}

type madeBackup struct {
	maker  string
	made   int64
	origin origin
}

func (s *restoringServer) backUp() madeBackup {
	*s.clock++
	return madeBackup{s.id, *s.clock, s.origin}
}

func (s *restoringServer) successor(id string, b madeBackup) *restoringServer {
	return &restoringServer{id: id, clock: s.clock, origin: Restore{Server: id, Maker: b.maker, Made: b.made}.originAfter(b.origin, origin{})}
}

func (s *restoringServer) restore(t *testing.T, what string, b madeBackup, wantKept bool) (saved madeBackup) {
	t.Helper()
	saved = s.backUp()
	r := Restore{Server: s.id, Maker: b.maker, Made: b.made, Saved: saved.made, InDoubt: s.inDoubt}
	isKept := r.keepsAccounts(b.origin, s.origin)
	if isKept != wantKept {
		t.Errorf("%s: the accounts are kept: %t, want %t", what, isKept, wantKept)
	}
	if !isKept {
		s.origin = r.originAfter(b.origin, s.origin)
	}
	return saved
}

func TestWhoseAccountsARestoreLeaves(t *testing.T) {
	const kept, taken = true, false
	clock := new(int64)
	a, other := &restoringServer{id: "a", clock: clock}, &restoringServer{id: "other", clock: clock}
	own, foreign := a.backUp(), other.backUp()
	undo := a.restore(t, "its own backup", own, kept)
	a.restore(t, "the undo of a restore that kept them", undo, kept)

	a.restore(t, "another server's backup", foreign, taken)
	a.restore(t, "the same one again", foreign, taken)
	a.restore(t, "its own backup since", a.backUp(), kept)
	a.restore(t, "an undo by an earlier backup", own, taken)
	a.restore(t, "that backup again", own, kept)
	undo = a.restore(t, "another server's backup", foreign, taken)
	a.restore(t, "its undo", undo, taken)
	a.restore(t, "the same undo again", undo, kept)
	undo = a.restore(t, "a first wrong backup", foreign, taken)
	a.restore(t, "a second wrong one, which is its own", own, taken)
	a.restore(t, "the undo of both", undo, taken)
	a.restore(t, "that undo again", undo, kept)

	a.inDoubt = true
	undo = a.restore(t, "on hold", own, taken)
	a.inDoubt = false
	a.restore(t, "after the hold", own, kept)
	a.restore(t, "the undo of the hold's end", undo, taken)
	a.restore(t, "after that undo", own, kept)

	b := a.successor("b", a.backUp())
	b.restore(t, "a backup of the lost server", own, kept)
	b.restore(t, "a later backup of a server that still runs", a.backUp(), taken)
	b = a.successor("b", a.backUp())
	c := b.successor("c", b.backUp())
	c.restore(t, "a backup from before two losses", own, kept)
	c.restore(t, "an old backup of another server", foreign, taken)

	if r := (Restore{Server: "b", Maker: "a", Made: 1, Saved: 9, FirstMaker: "a", FirstMade: 1}); !r.keepsAccounts(origin{}, origin{}) {
		t.Error("a server that began with a restore under v1.4 takes the accounts of that backup again")
	}
}
