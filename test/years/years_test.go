package years

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
	// tick is the time between two heartbeats, and between two rounds of expiry and judging.
	tick = 5 * time.Second
)

func TestTenYears(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it simulates ten years")
	}
	synctest.Test(t, func(t *testing.T) {
		l := newLife(t)
		byYear := map[int]sizes{2: newSizes(), 10: newSizes()}
		for _, begin := range schedule() {
			time.Sleep(begin - time.Since(l.began))
			l.step()
			if s, ok := byYear[int(begin/year)+1]; ok {
				s.measure(l.testCluster)
			}
		}
		t.Logf("%d steps, %d entries of the log", l.steps, l.index)
		byYear[10].expectNoGrowth(t, byYear[2])
	})
}

// schedule returns the times at which the steps begin.
func schedule() (begins []time.Duration) {
	const pause = 60 * day
	for begin := day; begin < 10*year; begin += pause {
		begins = append(begins, begin)
	}
	// Here 32 bits of milliseconds, or of the log's ticks of 16 ms, change their sign or wrap. That happens during the
	// partition, between the two changes of an instance.
	for _, millis := range []int64{1 << 31, 1 << 32, 16 << 31, 16 << 32, 48 << 31, 32 << 32} {
		begins = append(begins, time.Duration(millis)*time.Millisecond-10*time.Second)
	}
	// The veterans are due when their registrations have just passed these ages.
	begins = append(begins, 398*day, 796*day)
	slices.Sort(begins)
	return begins
}

// life is a cluster with its clients.
type life struct {
	*testCluster
	steps, serial int

	running  []*process
	veterans []veteran
	// Each step replaces these processes.
	checkout, provider *process

	lastingToken, passwordHash string
	// revisions has the highest revision that each member has shown, of the services that last.
	revisions [3]map[registry.ServiceKey]int64
	// atEnd is called when the present step ends.
	atEnd []func()
}

// veteran is a process that runs for all ten years, and registers again after each period.
type veteran struct {
	*process
	period time.Duration
}

func newLife(t *testing.T) *life {
	c := &testCluster{t: t, began: time.Now()}
	c.members = [...]*member{c.newMember(leader, 1, nil), c.newMember(cutOff, 1, nil), c.newMember(restarting, 1, &disk{})}
	l := &life{testCluster: c}
	t.Cleanup(l.rest)
	for place, m := range c.members {
		m.open()
		l.revisions[place] = map[registry.ServiceKey]int64{}
	}
	var err error
	l.passwordHash, err = auth.HashPassword("a password for ten years")
	l.must(err)
	l.lastingToken = l.createToken(0)
	l.checkout = l.startGRPC(serviceNamed("checkout"), leader)
	for i, period := range []time.Duration{0, 398 * day, 795 * day, 9 * year} {
		place := i % len(c.members)
		l.veterans = append(l.veterans,
			veteran{l.startHTTP(serviceNamed("orders"), place), period},
			veteran{l.startGRPC(serviceNamed("stock"), place), period})
	}
	return l
}

// step lets the members work for some minutes.
func (l *life) step() {
	l.steps++
	l.sendHeartbeats() // they stand for all heartbeats since the last step
	for _, m := range l.members {
		m.wake()
	}
	l.work()
	for _, end := range l.atEnd {
		end()
	}
	l.atEnd = nil
	l.pass(tick)
	l.rest()
	l.expectListed()
	l.expectEqualSnapshots()
}

func (l *life) rest() {
	for _, m := range l.members {
		m.rest()
	}
}

// pass lets time go by while the members work.
func (l *life) pass(d time.Duration) {
	for range d / tick {
		time.Sleep(tick)
		synctest.Wait()
		l.sendHeartbeats()
		for _, m := range l.members {
			m.tick()
		}
		synctest.Wait()
		l.expectNoLowerRevisions()
	}
}

func (l *life) expectNoLowerRevisions() {
	for place, m := range l.members {
		for _, name := range []string{"orders", "stock", "search", "billing", "checkout"} {
			view := m.core.Service(serviceNamed(name))
			if view == nil {
				continue
			}
			if highest := l.revisions[place][view.Key]; view.Revision < highest {
				l.fatalf("at %s, the revision of %s has fallen from %d to %d", m.run.Member, name, highest, view.Revision)
			}
			l.revisions[place][view.Key] = view.Revision
		}
	}
}

// unreadHealth matches a field that no reader of a snapshot uses: the health of the owner takes precedence.
var unreadHealth = regexp.MustCompile(`"healthy":\w+,"enabled"`)

func (l *life) expectEqualSnapshots() {
	for i, d := range l.members[leader].table {
		snapshot := func(m *member) []byte {
			return unreadHealth.ReplaceAll(l.written(m.table[i].FSM.Snapshot()), []byte(`"enabled"`))
		}
		want := snapshot(l.members[leader])
		for _, m := range l.members[leader+1:] {
			if got := snapshot(m); !bytes.Equal(got, want) {
				l.fatalf("the snapshot of %s at %s is\n%s\nwant that of the leader:\n%s", cmp.Or(d.Section, "the registry"), m.run.Member, got, want)
			}
		}
	}
}
