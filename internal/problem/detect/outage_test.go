package detect

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

// newOutage returns a fleet whose applications have each lost all their ten processes, and all have a problem.
func newOutage(tb testing.TB, apps int) *fleet {
	f := newEmptyFleet(tb)
	f.events.Open(f.monitor)
	f.monitor.start()
	clientOf := func(n int) registry.ClientID { return registry.ClientID(fmt.Sprint("1798302063102_", n)) }
	for n := range 10 * apps {
		f.store.OpenClient(clientOf(n))
		f.apply(&registry.Register{
			Meta: registry.Meta{At: f.Now()}, Service: serviceNamed(fmt.Sprint("app-", n/10)),
			Owner: registry.Owner{Kind: registry.OwnerConnection, Client: clientOf(n)},
			Instance: registry.Instance{
				IP: fmt.Sprintf("10.0.%d.%d", n>>8, n&255), Port: 80, Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true,
			},
		})
		if n%1000 == 0 {
			f.monitor.applyChanges()
		}
	}
	f.judgeSecond()
	f.now.Add(15 * 60 * second)
	f.judgeSecond()
	for n := range 10 * apps {
		f.apply(&registry.CloseClient{Meta: registry.Meta{At: f.Now(), Cause: command.Cause{Kind: command.CauseDisconnect, API: "grpc"}}, Client: clientOf(n)})
		if n%1000 == 0 {
			f.monitor.applyChanges()
		}
	}
	f.judgeSecond()
	f.now.Add(60 * second)
	if n := f.judgeSecond(); n != apps {
		tb.Fatalf("%d problems are open, want %d", n, apps)
	}
	return f
}

func TestUnchangedProblemsAreNotWordedAgain(t *testing.T) {
	const apps, most = 200, 30 // a round takes about 10, more with the race detector, and wording a problem about 50 more
	f := newOutage(t, apps)
	before := f.monitor.List().Problems[0]
	if got := testing.AllocsPerRun(5, func() { f.judgeSecond() }) / apps; got > most {
		t.Errorf("a round made %.1f allocations for each problem, want at most %d", got, most)
	}
	after := f.monitor.List().Problems[0]
	if after.Summary != before.Summary || after.Cause != before.Cause || after.DownTime <= before.DownTime {
		t.Errorf("got %+v, want the texts of %+v and a longer down time", after, before)
	}
}

func TestLongListStaysWhileNothingChanges(t *testing.T) {
	f := newOutage(t, longList)
	var reported []problem.Problem
	f.monitor.cfg.Source = func() []problem.Problem { return reported }
	next := func() *List {
		f.now.Add(second)
		return f.monitor.recentList(0)
	}
	lists := map[*List]bool{}
	for range 20 {
		list := next()
		lists[list] = true
		if behind := f.now.Load() - f.monitor.basis.at; behind >= longListLife || len(list.Problems) != longList {
			t.Fatalf("the list has %d problems, and is %d ms old", len(list.Problems), behind)
		}
	}
	if len(lists) > 5 {
		t.Errorf("20 rounds have made %d lists, want at most 5", len(lists))
	}
	for _, tt := range []struct {
		name   string
		change func()
	}{
		{"a problem of the server", func() { reported = []problem.Problem{{Kind: "disk", Subject: "data"}} }},
		{"a decision", f.monitor.Invalidate},
		{"the answer of a silent member", func() { f.monitor.list.Unanswered = make([]opsv1.Unanswered, 1) }},
		{"a start", func() {
			f.store.OpenClient("back")
			f.apply(&registry.Register{
				Meta: registry.Meta{At: f.Now()}, Service: serviceNamed("app-7"), Owner: registry.Owner{Kind: registry.OwnerConnection, Client: "back"},
				Instance: registry.Instance{IP: "10.9.0.1", Port: 80, Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true},
			})
		}},
	} {
		f.now.Add(10 * second)
		before := next()
		tt.change()
		if next() == before {
			t.Errorf("the list has stayed after %s", tt.name)
		}
	}
}

func TestSortByUrgency(t *testing.T) {
	var want []problem.Problem
	for _, severity := range []problem.Severity{problem.Critical, problem.Warning, problem.Note} {
		for age := range int64(3) {
			for _, id := range []problemID{{"a", "x"}, {"b", "x"}, {"a", "y"}} {
				want = append(want, problem.Problem{Severity: severity, Since: time.UnixMilli(-age), Kind: id.kind, Subject: id.subject})
			}
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	for n := range len(want) + 1 {
		got := slices.Clone(want[:n])
		random.Shuffle(n, reflect.Swapper(got))
		sortByUrgency(got, random.Perm(n/2*2)) // the last order may have another length
		if !reflect.DeepEqual(got, want[:n]) {
			t.Fatalf("got %+v, want %+v", got, want[:n])
		}
	}
}

func TestUnusedWordingsAreForgotten(t *testing.T) {
	var ws wordings
	entries := []*judge.Entry{{}, {}, {}}
	for n := len(entries); n >= 0; n-- {
		ws.beginRound()
		for _, e := range slices.Repeat(entries[:n], 2) {
			ws.get(e, &entryFacts{})
		}
		ws.endRound()
		if len(ws.byEntry) != n {
			t.Errorf("%d wordings are kept, want %d", len(ws.byEntry), n)
		}
	}
}

// BenchmarkOutage measures one second of judging with 4,000 open problems, so 10 ms are 1 % of a core.
func BenchmarkOutage(b *testing.B) {
	f := newOutage(b, 4000)
	b.ReportAllocs()
	for b.Loop() {
		f.judgeSecond()
	}
}
