package detect

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// loseMember publishes a version to four clients, and at once stops member 0, which has the first three.
// Member 1 has the fourth client, and member 2 has none.
func (r *rig) loseMember() (clients []*process) {
	r.write(catalog.Change{Content: "pool: 10"})
	for _, n := range []int{0, 3, 6, 1} {
		clients = append(clients, r.process(n).listen())
	}
	r.pass(10*time.Minute + 300*time.Millisecond)
	r.write(catalog.Change{Content: "pool: 0"})
	for _, p := range clients {
		p.fetch()
	}
	r.members[0].stop()
	return clients
}

func TestClientsFailAfterMovingToAnotherMember(t *testing.T) {
	for _, delay := range []time.Duration{time.Second, 10 * time.Second, time.Minute} {
		simulate(t, 3, func(r *rig) {
			moved := r.loseMember()[:3]
			for _, p := range moved {
				p.move(r.members[2], "pool: 0")
			}
			r.pass(delay)
			exit(moved)
			r.pass(7 * time.Second)
			r.wantVerdict(opsv1.VerdictSuspect, 3, 4)
			r.pass(33 * time.Second)
			p := r.want(opsv1.KindHarmfulVersion)[0]
			r.wantText(p.Summary, "3 of 4 clients")
			r.wantText(p.Cause, "10.0.0.0, 10.0.0.3, 10.0.0.6")
		})
	}
}

func TestClientsVanishWithTheirMember(t *testing.T) {
	simulate(t, 3, func(r *rig) {
		clients := r.loseMember()
		clients[0].move(r.members[2], "pool: 0")
		clients[3].exit()
		r.pass(7 * time.Second)
		if v := r.wantVerdict(opsv1.VerdictSuspect, 3, 4); v.Missing != 2 {
			t.Errorf("got %+v, want 2 missing clients", v)
		}
		r.pass(35 * time.Second)
		r.want() // they may still be looking for a member
		r.pass(10 * time.Second)
		r.wantText(r.want(opsv1.KindHarmfulVersion)[0].Cause, "10.0.0.1", "2 clients of a lost member")

		r.members[0].configs = restarted(r.t, "pool: 10", "pool: 0")
		r.members[0].start()
		r.pass(5 * time.Minute)
		r.wantText(r.want(opsv1.KindHarmfulVersion)[0].Summary, "3 of 4 clients")
	})
}

func TestClientsFetchAfterMovingToAnotherMember(t *testing.T) {
	simulate(t, 3, func(r *rig) {
		r.write(catalog.Change{Content: "pool: 10"})
		clients := []*process{r.process(0).listen(), r.process(3).listen()}
		r.pass(10 * time.Minute)
		r.members[0].stop()
		r.write(catalog.Change{Content: "pool: 0"})
		r.pass(2 * time.Second)
		for _, p := range clients {
			p.move(r.members[1], "pool: 10")
			p.fetch()
		}
		exit(clients)
		r.pass(35 * time.Second)
		r.wantText(r.want(opsv1.KindHarmfulVersion)[0].Summary, "2 of 2 clients")
	})
}

func TestLossOfAMemberAccusesNoVersion(t *testing.T) {
	moveAll := func(r *rig, clients []*process) {
		for _, p := range clients[:3] {
			p.move(r.members[2], "pool: 0")
		}
	}
	for name, test := range map[string]func(*rig, []*process){
		"its clients move": func(r *rig, clients []*process) {
			moveAll(r, clients)
			r.pass(7 * time.Second)
			r.wantVerdict(opsv1.VerdictFine, 0, 4)
		},
		"its clients know no other member": func(r *rig, _ []*process) {
			r.pass(7 * time.Second)
			if v := r.wantVerdict(opsv1.VerdictUnknown, 0, 4); v.Missing != 3 {
				r.t.Errorf("got %+v, want 3 missing clients", v)
			}
		},
		"its clients move late, and another one stops": func(r *rig, clients []*process) {
			clients[3].exit()
			r.pass(40 * time.Second)
			moveAll(r, clients)
		},
		"its clients move twice": func(r *rig, clients []*process) {
			moveAll(r, clients)
			r.pass(10 * time.Second)
			for _, p := range clients[:3] {
				p.exit()
				p.move(r.members[1], "pool: 0")
			}
		},
		"its clients move, and stop much later": func(r *rig, clients []*process) {
			moveAll(r, clients)
			r.pass(130 * time.Second)
			exit(clients)
		},
		"its clients move, and are deployed": func(r *rig, clients []*process) {
			moveAll(r, clients)
			for i, old := range clients {
				old.exit()
				r.pass(20 * time.Second)
				r.process(10 + 3*i).listen()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(r *rig) {
				test(r, r.loseMember())
				r.wantNoAlarm()
			})
		})
	}
}

func TestClientsThatAreSentToAnotherMember(t *testing.T) {
	sendAway := func(r *rig) []*process {
		clients := r.listeners(4)[:3]
		for _, p := range clients {
			p.listener.CloseMoved()
		}
		r.pass(2 * time.Second)
		r.wantVerdict(opsv1.VerdictFine, 0, 4)
		return clients
	}
	simulate(t, 2, func(r *rig) {
		sendAway(r)
		r.members[0].stop()
		r.pass(7 * time.Second)
		r.wantVerdict(opsv1.VerdictUnknown, 0, 4)
		r.wantNoAlarm()
	})
	simulate(t, 2, func(r *rig) {
		clients := sendAway(r)
		for _, p := range clients {
			p.move(r.members[1], "pool: 0")
		}
		r.pass(time.Minute)
		r.wantVerdict(opsv1.VerdictFine, 0, 4)
		exit(clients)
		r.pass(35 * time.Second)
		r.wantText(r.want(opsv1.KindHarmfulVersion)[0].Summary, "3 of 4 clients")
	})
}
