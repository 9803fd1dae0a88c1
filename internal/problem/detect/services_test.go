package detect

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

func TestServiceDown(t *testing.T) {
	simulate(t, 3, func(r *rig) {
		exit(r.providers(2))
		lost := time.Now()
		r.pass(2 * time.Second)
		p := r.want(opsv1.KindServiceDown)[0]
		r.wantText(p.Summary, "orders is down")
		r.wantText(p.Cause, "10.0.0.1:8080", "closed its connection")
		if !p.Since.Equal(lost) || p.Command != "rollcall why --namespace public orders" {
			t.Errorf("got since %v and the command %q, want since %v", p.Since, p.Command, lost)
		}

		r.pass(15 * time.Minute)
		if r.members[0].core.Service(orders) != nil {
			t.Fatal("the registry has not removed the empty service")
		}
		r.wantText(r.want(opsv1.KindServiceDown)[0].Cause, "10.0.0.1:8080")

		r.process(5).provide(orders)
		r.pass(time.Second)
		r.want()
	})
}

func TestOutageEnds(t *testing.T) {
	for name, end := range map[string]func(*rig, *process){
		"nobody asks for ten minutes": func(r *rig, caller *process) {
			caller.exit()
			r.pass(9 * time.Minute)
			r.want(opsv1.KindServiceDown)
			r.pass(time.Minute)
		},
		"the service is deleted": func(r *rig, _ *process) {
			r.apply(&registry.DeleteService{Meta: r.meta(request), Service: orders})
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(r *rig) {
				caller := r.process(1).subscribe(orders)
				r.process(0).provide(orders).exit()
				r.pass(2 * time.Second)
				r.want(opsv1.KindServiceDown)
				end(r, caller)
				r.pass(time.Second)
				r.want()
				r.pass(time.Minute)
				r.want()
			})
		})
	}
}

func TestLookupsShowCallers(t *testing.T) {
	simulate(t, 2, func(r *rig) {
		provider := r.process(0).provide(orders)
		r.members[1].core.NoteLookup(orders, "shop")
		r.pass(10 * time.Second)
		provider.exit()
		r.pass(2 * time.Second)
		r.want(opsv1.KindServiceDown)
	})
	simulate(t, 1, func(r *rig) {
		r.process(0).provide(orders).exit()
		r.pass(20 * time.Minute)
		r.want()
		r.members[0].core.NoteLookup(orders, "")
		r.pass(time.Second)
		r.want(opsv1.KindServiceDown)
	})
}

func TestOutageSurvivesMembers(t *testing.T) {
	simulate(t, 3, func(r *rig) {
		exit(r.providers(1)) // the caller uses member 1
		r.pass(2 * time.Minute)
		r.members[1].stop()
		r.members[0].stop()
		r.members[0].saved = nil
		r.members[0].start()
		r.pass(time.Second)
		r.wantText(r.want(opsv1.KindServiceDown)[0].Cause, "closed its connection")
	})
	simulate(t, 1, func(r *rig) {
		exit(r.providers(1))
		r.pass(2 * time.Minute)
		r.members[0].stop()
		r.members[0].start()
		r.wantText(r.want(opsv1.KindServiceDown)[0].Cause, "closed its connection")
	})
}

func TestServiceDegraded(t *testing.T) {
	simulate(t, 3, func(r *rig) {
		providers := r.providers(4)
		providers[0].hang()
		r.pass(2 * time.Second)
		r.want()
		providers[1].hang()
		r.pass(time.Second)
		r.wantText(r.want(opsv1.KindServiceDegraded)[0].Summary, "2 of 4 instances")
		r.process(7).provide(orders)
		r.pass(2 * time.Second)
		r.want()
	})
	simulate(t, 1, func(r *rig) {
		for _, p := range r.providers(4)[:2] {
			p.hang()
		}
		r.pass(9 * time.Minute)
		r.want(opsv1.KindServiceDegraded)
		r.pass(62 * time.Second)
		r.want()
	})
}

func TestTimeoutsWaitAfterTheLossOfAMember(t *testing.T) {
	simulate(t, 3, func(r *rig) {
		provider := r.providers(1)[0]
		r.members[0].stop()
		r.pass(15 * time.Second)
		provider.hang()
		r.pass(reconnectTime - 15*time.Second)
		r.want()
		r.pass(10 * time.Second)
		r.want(opsv1.KindServiceDown)
	})
	// A client that closes its connection to a running member has not lost its member.
	simulate(t, 3, func(r *rig) {
		providers := r.providers(1)
		r.members[2].stop()
		r.pass(2 * time.Second)
		exit(providers)
		r.pass(2 * time.Second)
		r.want(opsv1.KindServiceDown)
	})
}

func TestNoFalseAlarmForServices(t *testing.T) {
	for name, test := range map[string]func(*rig){
		"rolling deployment": func(r *rig) {
			for i, old := range r.providers(4) {
				old.exit()
				r.pass(20 * time.Second)
				r.process(10 + i).provide(orders)
			}
		},
		"new instances first, and the old ones time out": func(r *rig) {
			old := r.providers(4)
			for i := range old {
				r.process(10 + i).provide(orders)
			}
			r.pass(30 * time.Second)
			for _, p := range old {
				p.hang()
			}
		},
		"scaling down": func(r *rig) { exit(r.providers(8)[1:]) },
		"nobody asks": func(r *rig) {
			p := r.process(0).provide(orders)
			r.members[0].core.NoteLookup(orders, "shop")
			r.pass(time.Minute)
			p.exit()
			r.members[0].core.NoteLookup(orders, problem.ToolApp)
		},
		"it subscribes to itself": func(r *rig) {
			p := r.process(0).provide(orders).subscribe(orders)
			p.deregister(orders)
			r.pass(10 * time.Second)
			p.exit()
		},
		"provider and caller stop together": func(r *rig) {
			caller := r.process(1).subscribe(orders)
			r.process(0).provide(orders).exit()
			r.pass(300 * time.Millisecond)
			caller.exit()
		},
		"it never existed": func(r *rig) { r.process(0).subscribe(orders) },
		"clients of a lost member return late": func(r *rig) {
			p := r.providers(1)[0]
			r.members[0].stop()
			r.pass(15 * time.Second)
			p.hang()
			r.pass(25 * time.Second)
			r.process(1).provide(orders)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(r *rig) {
				test(r)
				r.wantNoAlarm()
			})
		})
	}
}

func TestNotes(t *testing.T) {
	simulate(t, 2, func(r *rig) {
		exit(r.providers(4)[1:])
		r.process(1).subscribe(registry.ServiceKey{Namespace: "public", Group: "dubbo", Name: "providers:a.B::"})
		r.pass(fullReportEvery * time.Second)
		var summaries []string
		for _, p := range r.members[0].running().List().Problems {
			summaries = append(summaries, string(p.Severity)+": "+p.Summary.EN)
		}
		slices.Sort(summaries)
		want := []string{"note: Service orders has lost 3 of 4 instances.", "note: Service providers:a.B:: (group dubbo) has subscribers, but has had no instance."}
		if !slices.Equal(summaries, want) {
			t.Errorf("got %q, want %q", summaries, want)
		}
	})
}

func TestShrunkAgain(t *testing.T) {
	simulate(t, 3, func(r *rig) {
		providers := r.providers(4)[1:]
		exit(providers)
		r.pass(time.Minute)
		for i := range providers {
			providers[i] = r.process(10 + i).provide(orders)
		}
		r.pass(8 * time.Minute)
		exit(providers)
		lost := time.Now()
		r.members[2].stop()
		r.members[2].start()
		for _, pause := range []time.Duration{3 * time.Second, 90 * time.Second} { // the first loss is then 10 minutes old
			r.pass(pause)
			for _, m := range r.members {
				list := m.running().List().Problems
				if len(list) != 1 || list[0].Kind != opsv1.KindServiceShrunk || !list[0].Since.Equal(lost) {
					t.Fatalf("%s has %+v, want a note since %v", m.name, list, lost)
				}
			}
		}
	})
}

func TestShrunkSoonAfterANewStart(t *testing.T) {
	simulate(t, 1, func(r *rig) {
		exit(r.providers(4))
		r.pass(15 * time.Minute)
		exit(r.providers(4)[1:])
		r.pass(time.Second)
		if list := r.members[0].running().List().Problems; len(list) != 1 || list[0].Kind != opsv1.KindServiceShrunk {
			t.Errorf("got %+v, want the note", list)
		}
	})
}

func TestProblemsOfOtherMembers(t *testing.T) {
	simulate(t, 3, func(r *rig) {
		m := r.members[2]
		m.stop()
		m.own = []problem.Problem{
			{Kind: "disk", Subject: "data", Local: true, Severity: problem.Critical, Summary: problem.Textf("Full.", "已满。")},
			{Kind: "task", Subject: "backups"},
		}
		m.start()
		r.pass(2 * time.Second)
		r.wantText(r.want("disk", "task")[0].Summary, "Member member-2: Full.")
		m.stop()
		r.pass(reconnectTime / 2)
		r.want("disk", "task")
		r.pass(reconnectTime)
		r.want("disk")
		if unanswered := r.members[0].running().List().Unanswered; len(unanswered) != 1 || unanswered[0].Server != m.name {
			t.Errorf("got the unanswered members %+v, want %s", unanswered, m.name)
		}
	})
}

func TestManyServicesFailAtOnce(t *testing.T) {
	simulate(t, 2, func(r *rig) {
		provider := r.process(0)
		caller := r.process(1)
		for i := range 500 {
			key := registry.ServiceKey{Namespace: "prod", Group: "g", Name: strconv.Itoa(i)}
			provider.provide(key)
			caller.subscribe(key)
		}
		provider.exit()
		r.pass(2 * time.Second)
		r.want(slices.Repeat([]string{opsv1.KindServiceDown}, 500)...)
	})
}
