package review

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const epoch = 1_000_000 * minute

type stored struct {
	kind   string
	at     int64
	object []byte
}

// member is a recorder with its list, its clock and its store.
type member struct {
	*Recorder
	t       *testing.T
	now     int64
	view    View
	records []stored
}

func (m *member) Append(kind string, at int64, object []byte) {
	m.records = append(m.records, stored{kind, at, object})
}

func (m *member) Begins(context.Context) (int64, error) { return epoch, nil }

func (m *member) Scan(_ context.Context, since int64, visit func(string, int64, []byte) bool) (missing int, _ error) {
	for _, r := range slices.Backward(m.records) {
		if r.object == nil {
			missing++
		} else if r.at >= since && !visit(r.kind, r.at, r.object) {
			break
		}
	}
	return missing, nil
}

// lose loses the stored records of a kind.
func (m *member) lose(kind string) *member {
	for i := range m.records {
		if m.records[i].kind == kind {
			m.records[i].object = nil
		}
	}
	return m
}

// resolved tells the member that mia has resolved the problem of an application at a second.
func (m *member) resolved(application string, at int64) *member {
	r := problem.Resolution{Time: epoch + at*second, By: "mia", Namespace: "prod", Group: "g", Application: application}
	m.view.Resolutions = append(m.view.Resolutions, r)
	return m.ends(problem.End{Reason: problem.Resolved, By: r.By})
}

func newMember(t *testing.T) *member {
	m := &member{t: t, now: epoch, view: View{Settled: true, IsMember: func(string) bool { return true }}}
	return m.ends(problem.End{Reason: problem.Recovered}).crash(0)
}

// crash starts the member anew after some seconds.
func (m *member) crash(seconds int64) *member {
	m.pause(seconds)
	m.view.Open = nil
	m.Recorder = New(Config{
		Store: m, View: func() View { return m.view }, Now: func() int64 { return m.now },
		Find: func(catalog.Key) *catalog.Config { return nil }, Logger: slog.New(slog.DiscardHandler),
	})
	m.start(m.t.Context())
	return m
}

func (m *member) pause(seconds int64) *member {
	m.now += seconds * second
	return m
}

// list lists problems for some seconds.
func (m *member) list(seconds int, open ...problem.Problem) *member {
	m.view.Open = open
	for range seconds {
		m.observe()
		m.now += second
	}
	return m
}

func (m *member) ends(end problem.End) *member {
	m.view.Ends = map[string]problem.End{"service-down:a": end}
	return m
}

func (m *member) cutOff(is bool) *member {
	m.view.IsCutOff = is
	return m
}

func (m *member) page(q Query) Page {
	q.Limit = 100
	page, err := m.Query(m.t.Context(), &q, func(*Record) {})
	if err != nil {
		m.t.Fatal(err)
	}
	return page
}

func ofServer(kind string, since int64) problem.Problem {
	return problem.Problem{Kind: kind, Subject: "x", Severity: problem.Critical, Since: time.UnixMilli(epoch + since*second)}
}

func down(service string, since int64) problem.Problem {
	p := ofServer(opsv1.KindServiceDown, since)
	p.Subject = service
	p.Service = &problem.Service{Namespace: "prod", Group: "g", Name: service}
	p.Incident = "prod/g/shop"
	return p
}

// spans describes the merged problems of members, with times in seconds.
func spans(members ...*member) string {
	var records []Record
	for _, m := range members {
		records = append(records, m.page(Query{}).Records...)
	}
	var out []string
	for _, r := range slices.Backward(Merge(records)) {
		end := fmt.Sprint((r.Until()-epoch)/second, " ", r.End.Reason, " ", r.End.By)
		if r.IsOpen {
			end = "open"
		} else if r.Ended == 0 {
			end += "unseen"
		}
		out = append(out, fmt.Sprint((r.Since-epoch)/second, "-", strings.Join(strings.Fields(end), " ")))
	}
	return strings.Join(out, ", ")
}

func TestSpans(t *testing.T) {
	m := func() *member { return newMember(t) }
	a := down("a", 0)
	note := a
	note.Severity = problem.Note
	witness := func() *member { return m().list(100, a).list(1) }
	lost := func(since int64) problem.Problem { return ofServer("member-down", since) }
	backup := func(since int64) problem.Problem { return ofServer(opsv1.KindBackupFailing, since) }
	disk := ofServer(opsv1.KindDiskSpace, 0)
	disk.Local = true
	for _, tt := range []struct {
		name    string
		members []*member
		want    string
	}{
		{"not recorded", []*member{m().list(5, note, ofServer(opsv1.KindServerWaiting, 0))}, ""},
		{"restart after the end", []*member{witness().crash(9000), witness(), m()}, "0-100 recovered"},
		{"resolved", []*member{m().list(9, a).ends(problem.End{Reason: problem.Resolved, By: "mia"}).list(1)}, "0-9 resolved mia"},
		{"resolved while stopped", []*member{m().list(10, a).crash(9000).list(2, a).resolved("a", 100).list(1)}, "0-100 resolved mia"},
		{"resolved while cut off", []*member{m().list(10, a).cutOff(true).list(90, a).cutOff(false).resolved("a", 50).list(1)}, "0-50 resolved mia"},
		{"resolution has expired", []*member{m().list(70, a).crash(9000).list(2, a).resolved("a", -1).resolved("b", 100).list(1)}, "0-60 unseen"},
		{"lost end", []*member{witness().list(200, lost(101)).lose(kindEnded).crash(5), witness()}, "0-100 recovered, 101-101 unseen"},
		{"earlier loss", []*member{witness().lose(kindOpened).list(200, lost(101)).crash(5)}, "0-100 recovered, 101-300 unseen"},
		{"no reason", []*member{m().list(9, a).ends(problem.End{}).list(1)}, "0-8 unseen"},
		{"relapse between two looks", []*member{m().list(9, a).list(5, down("a", 9))}, "0-8 recovered, 9-open"},
		{"restart in the middle", []*member{m().list(10, a).crash(20).list(2).list(8, a).list(1)}, "0-40 recovered"},
		{"ends while stopped", []*member{m().list(70, a).crash(9000).list(70).crash(5)}, "0-60 unseen"},
		{"ends while paused", []*member{m().list(10, a).pause(100).list(70)}, "0-9 unseen"},
		{"outdated after a long stop", []*member{m().list(70, a).crash(9000).list(3, a).list(1)}, "0-60 unseen"},
		{"outlasts a long stop", []*member{m().list(70, a).crash(9000).list(130, a).list(1)}, "0-9200 recovered"},
		{"another member saw the end", []*member{m().list(10, a).crash(200).list(70), witness()}, "0-100 recovered"},
		{"outdated member", []*member{m().list(10, a).crash(200).list(5, a).list(1), witness()}, "0-100 recovered"},
		{"listed again after a crash", []*member{witness().crash(100).list(3, a).list(1)}, "0-100 recovered"},
		{"isolated member", []*member{m().list(10, a).cutOff(true).list(300, a), witness().list(9).list(5, down("a", 110))}, "0-100 recovered, 110-open"},
		{"new disk", []*member{m().pause(50).list(50, a).list(1), m().list(10, a).crash(200)}, "0-100 recovered"},
		{"open at one member", []*member{m().list(10, lost(0)).list(50), m().list(60, lost(0))}, "0-open"},
		{"all witnesses crash", []*member{m().list(9, lost(0)).crash(5), m().list(1).list(8, lost(1)).crash(5)}, "0-1 unseen"},
		{"brief, and seen in turn", []*member{m().list(1, lost(0)).list(1), m().list(2).list(1, lost(2)).list(1)}, "0-3 recovered"},
		{"two outages", []*member{m().list(10, lost(0)).list(10).list(10, lost(20)).list(1)}, "0-10 recovered, 20-30 recovered"},
		{"undated after a restart", []*member{m().list(10, lost(0)).crash(10).list(10, lost(20))}, "0-open"},
		{"undated after a long stop", []*member{m().list(70, lost(0)).crash(930).list(10, lost(1000))}, "0-60 unseen, 1000-open"},
		{"change of leader", []*member{m().list(10, backup(0)).list(20).list(10, backup(30)).list(1).crash(1)}, "0-40 recovered"},
		{"long election", []*member{m().list(10, backup(0)).cutOff(true).list(120).cutOff(false).list(5).list(40, backup(135))}, "0-open"},
		{"ends without a leader", []*member{m().list(10, backup(0)).cutOff(true).list(120).cutOff(false).list(70)}, "0-9 unseen"},
		{"own disk without a leader", []*member{m().cutOff(true).list(10, disk).list(1)}, "0-10 recovered"},
		{"restart without a leader", []*member{m().cutOff(true).list(600, a, lost(0)).crash(10).list(5, a, lost(610))}, "0-open, 0-open"},
	} {
		for range 2 {
			if got := spans(tt.members...); got != tt.want {
				t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
			}
			slices.Reverse(tt.members)
		}
	}
}

func TestPeriodAfterTheTrueEnd(t *testing.T) {
	a := down("a", 0)
	resolved := problem.End{Reason: problem.Resolved, By: "mia"}
	witness := newMember(t).ends(resolved).list(100, a).list(1)
	late := newMember(t).list(10, a).crash(9000).list(2, a)
	relapse := newMember(t).list(100, a).list(1).pause(4899).list(5, down("a", 5000))
	for want, members := range map[string][]*member{"[]": {late, witness}, "[0]": {late}, "[5000]": {late, relapse}} {
		ask := func(q *Query) (records []Record) {
			for _, m := range members {
				records = append(records, m.page(*q).Records...)
			}
			return records
		}
		q := &Query{Since: epoch + 60*minute}
		var got []int64
		for _, r := range MergePeriod(ask(q), q, ask) {
			got = append(got, (r.Since-epoch)/second)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("got the problems since %v, want %s", got, want)
		}
	}
}

func TestEndRepeatsTheFacts(t *testing.T) {
	mild := down("a", 0)
	mild.Severity = problem.Warning
	blamed := down("a", 0)
	blamed.WithoutConfig = new(down("a", 0))
	blamed.Config = &problem.Config{DataID: "a.yaml", Version: 2}
	blamed.Cause = problem.Untranslated("a.yaml")
	blamed.Changed = []problem.Config{{DataID: "innocent.yaml"}}
	blamed.OtherConfigs = blamed.Changed
	m := newMember(t).list(5, mild).list(5, blamed, down("b", 0)).list(5, mild).list(1)
	var kinds []string
	for _, r := range m.records {
		kinds = append(kinds, r.kind)
	}
	if want := []string{kindOpened, kindStillOpen, kindChanged, kindChanged, kindEnded}; !slices.Equal(kinds, want) {
		t.Fatalf("got %q, want %q", kinds, want)
	}
	m.records = m.records[len(m.records)-1:]
	m.crash(1)
	for _, q := range []Query{{Service: "a"}, {Service: "b"}, {DataID: "a.yaml"}, {Since: epoch + second, Until: epoch + 2*second}} {
		got := m.page(q).Records
		if len(got) != 1 || len(got[0].Entries) != 2 || got[0].Entries[0].Severity != problem.Critical || got[0].Entries[0].Cause.EN != "" {
			t.Errorf("%+v: got %+v, want a critical problem of two services, whose texts name no version", q, got)
		}
	}
	for _, q := range []Query{{Service: "c"}, {DataID: "innocent.yaml"}, {Namespace: "test"}, {Since: m.now}, {Until: epoch - 1}, {Host: "::1"}} {
		if got := m.page(q); got.Total != 0 {
			t.Errorf("%+v: got %+v, want nothing", q, got)
		}
	}
}

func TestFlapsAreCounted(t *testing.T) {
	m := newMember(t)
	for n := range int64(1000) {
		m.list(2, ofServer("member-lag", 4*n)).list(2)
	}
	m.stop()
	got := m.crash(1).page(Query{}).Records
	if len(got) != maxFlaps || got[0].Repeats != 1000-maxFlaps || got[0].Ended == 0 || len(m.records) > 120 {
		t.Errorf("got %+v in %d records, want %d problems that count all repeats", got, len(m.records), maxFlaps)
	}
}

func TestFloodIsCounted(t *testing.T) {
	flood := make([]problem.Problem, 5000)
	for i := range flood {
		flood[i] = down(fmt.Sprint(i), 0)
		flood[i].Incident = flood[i].Subject
	}
	if got := newMember(t).list(1, flood...).list(1).crash(1).page(Query{}); got.Total != 5000 || len(got.Records) != 100 {
		t.Errorf("got %d of %d problems, want 100 of 5000", len(got.Records), got.Total)
	}
}

func TestLargeRecordsShortenThePage(t *testing.T) {
	large := slices.Repeat([]problem.Problem{down("a", 0)}, maxEntries/2-1)
	found := latest{limit: 100}
	for _, since := range []int64{3, 5, 2, 4} {
		found.add(Record{Since: since, Entries: large})
	}
	found.add(Record{Since: 1, Entries: large[:1]})
	var got []int64
	for _, r := range found.records {
		got = append(got, r.Since)
	}
	if want := []int64{5, 4}; !slices.Equal(got, want) {
		t.Errorf("got the problems since %v, want %v", got, want)
	}
}

func TestSuccessor(t *testing.T) {
	gray := &catalog.Rule{Addresses: "10.0.0.1"}
	versions := []*catalog.Version{
		{Number: 1, MD5: catalog.MD5{1}},
		{Number: 2, MD5: catalog.MD5{2}, Gray: gray},
		{Number: 3, Op: catalog.Deleted, Gray: gray},
		{Number: 4, MD5: catalog.MD5{4}, Gray: gray},
		{Number: 5, Op: catalog.Deleted, Gray: gray},
		{Number: 6, MD5: catalog.MD5{4}, CopyOf: 4},
		{Number: 7, MD5: catalog.MD5{4}},
		{Number: 8, MD5: catalog.MD5{1}, CopyOf: 1},
	}
	for number, want := range map[int]*catalog.Version{1: versions[5], 2: versions[2], 4: versions[7], 8: nil} {
		if got := successor(versions, versions[number-1]); got != want {
			t.Errorf("version %d: got %+v, want %+v", number, got, want)
		}
	}
}

// FuzzStoredRecord checks that no stored record breaks a start or a review.
func FuzzStoredRecord(f *testing.F) {
	f.Add([]byte(`{"key":"prod/g/shop","opened":1,"since":1,"suspects":[{}],"entries":[{"kind":"service-down","incident":"x"},{}]}`))
	f.Add([]byte(`{"entries":[]}`))
	f.Fuzz(func(t *testing.T, object []byte) {
		m := newMember(t)
		m.Append(kindOpened, epoch, object)
		if got := spans(m.crash(1).list(2, down("a", 0)), m); got == "" {
			t.Error("the open problem is missing")
		}
	})
}

func TestRecovering(t *testing.T) {
	well := down("a", 0)
	well.Recovering = true
	m := newMember(t)
	absent := newMember(t).list(2, down("a", 0)).crash(1)
	for _, step := range []struct {
		name string
		open []problem.Problem
		want bool
	}{
		{"down", []problem.Problem{down("a", 0)}, false},
		{"runs again", []problem.Problem{well}, true},
		{"another service is down", []problem.Problem{well, down("b", 0)}, false},
		{"all run again", []problem.Problem{well}, true},
		{"ended", nil, false},
	} {
		got := Merge(slices.Concat(absent.page(Query{}).Records, m.list(10, step.open...).page(Query{}).Records))
		if len(got) != 1 || got[0].Recovering != step.want {
			t.Errorf("%s: got %+v, want one record with Recovering %v", step.name, got, step.want)
		}
	}
}
