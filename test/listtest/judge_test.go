package listtest

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

var savedRecord = flag.String("record", "", "absolute path of a record that TestSavedRecord judges")

func TestSavedRecord(t *testing.T) {
	if *savedRecord == "" {
		t.Skip("no record given with -record")
	}
	j := readFile(t, *savedRecord)
	for _, f := range j.Findings() {
		t.Error(j.Explain(f))
	}
	for _, d := range j.Differences() {
		t.Log("at the end of the record: ", j.Explain(d.Finding))
	}
}

func readFile(t *testing.T, path string) *Judge {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	j, err := Read(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func (s *script) verdict() (broken []Guarantee) {
	for _, f := range s.Findings() {
		broken = append(broken, f.Guarantee)
	}
	return slices.Compact(broken)
}

// rule is a script with one choice, such as "{9s|10s}". The first alternative keeps all guarantees, and the second breaks one.
type rule struct {
	name   string
	broken Guarantee
	script string
}

func (r rule) alternatives() (right, wrong string) {
	before, rest, _ := strings.Cut(r.script, "{")
	choice, after, _ := strings.Cut(rest, "}")
	right, wrong, _ = strings.Cut(choice, "|")
	return before + right + after, before + wrong + after
}

func rules() []rule {
	const (
		listed   = "outside; register a1; all a1; "
		dropped  = listed + "deregister a1; all; "
		inside   = "inside; register a1; all a1; 1s; "
		faulty   = inside + "fault; "
		atB      = "inside; connect B; register a1; all a1; 1s; fault; "
		overHTTP = "inside; http; register a1; all a1; 1s; "
	)
	return []rule{
		{"missing after the faults", RunningAreListed, "outside; register a1; 60s; calm; {9s|10s}"},
		{"missing after its answer", RunningAreListed, "outside; calm; 60s; register a1; {9s|10s}"},
		{"no answer", RunningAreListed, "outside; calm; {failing|}; register a1; 60s"},
		{"another fault", RunningAreListed, "outside; calm; {fault|}; register a1; 60s"},
		{"a new process", RunningAreListed, listed + "restart A2 A; {list A2 a1|}; calm; 10s"},
		{"unhealthy after the faults", RunningAreListed, dropped + "register a1; all {a1|a1u}; calm; 10s"},
		{"missing while connected", RunningAreListed, faulty + "list B; {5s|6s}"},
		{"missing at a member that is behind", RunningAreListed, faulty + "list B; behind {B|C}; 60s"},
		{"connected to a member that is behind", RunningAreListed, faulty + "list B; behind {A|C}; 60s"},
		{"missing after a transfer of the leadership", RunningAreListed, faulty + "list B; 3s; elect C; {5s|6s}"},
		{"missing at its own member after a transfer", RunningAreListed, faulty + "list A; 3s; elect C; {2s|3s}"},
		{"provisional on a slow link", RunningAreListed, "inside; {throttle|}; provisional A; register a1; list A a1; 60s"},
		{"committed on a slow link", RunningAreListed, "inside; throttle; {provisional A|}; register a1; list A a1; 60s"},
		{"missing at its own member on a slow link", RunningAreListed, "inside; throttle; provisional A; register a1; list A {a1|}; 60s"},
		{"missing while cut off", RunningAreListed, faulty + "list B; {cut|}; 60s"},

		{"earlier metadata after the faults", LaterRequestWins, listed + "register a2; calm; {9s|10s}"},
		{"a registration that may be lost", LaterRequestWins, "http; " + listed + "register a2; {uncertain|}; calm; 10s"},
		{"a return", LaterRequestWins, listed + "deregister a1; list A; {|list B}; list A a1"},
		{"a return at a member that was behind", LaterRequestWins, "outside; register a1; list A a1; {list B a1|}; " +
			"deregister a1; list A; list C a1; list C; list C a1"},
		{"a return at a listener", LaterRequestWins, dropped + "list {L|A} a1"},
		{"a return on request", LaterRequestWins, dropped + "{register a1|}; list A a1"},
		{"a late registration", LaterRequestWins, dropped + "list A a1; history A {register close register deregister|register deregister register deregister}"},
		{"a redo on a further connection", LaterRequestWins, dropped + "list A a1; history A register deregister register@2 {deregister@2|close}"},
		{"a provisional deregistration", LaterRequestWins, dropped + "list A a1; history A register deregister register@{overruled|2} close"},
		{"an overruled deregistration", LaterRequestWins, dropped + "list A a1; history A register deregister register@overruled {close|}"},
		{"a former connection at a member that catches up", LaterRequestWins, dropped + "list A a1; history B register@1 close; " +
			"history A register@2 deregister@2 register@1 close; history C {|register@2 deregister@2} register@1 close"},
		{"an outdated history", LaterRequestWins, dropped + "history A register deregister; list A a1; history {A|B} register deregister"},
		{"a deregistration without effect", LaterRequestWins, dropped + "list A a1; history A register close register {deregister|close}"},
		{"the history of another member", LaterRequestWins, dropped + "list A a1; history {A|B} register deregister"},
		{"earlier metadata", LaterRequestWins, inside + "register a2; {all a2|}; 1s"},
		{"a member with provisional changes", LaterRequestWins, inside + "register a2; all a2; list B a1; provisional {B|C}; 1s"},
		{"a request that died with its member", LaterRequestWins, overHTTP + "provisional A; register a2; {kill A|provisional}; 1s"},
		{"close requests at two members", LaterRequestWins, "inside; http; provisional A; register a1; {500ms|501ms}; connect B; deregister a1; all a1; 1s"},
		{"close requests after a commit", LaterRequestWins, "inside; http; {provisional A|}; register a1; 1ms; connect B; deregister a1; all a1; 1s"},
		{"a close provisional request", LaterRequestWins, "inside; http; register a1; {500ms|501ms}; " +
			"connect B; provisional B; register a2; provisional; all a1; 2s"},
		{"an earlier deregistration", LaterRequestWins, overHTTP + "deregister a1; 1ms; register a1; {19s|18s}; all; 1s"},
		{"a return across connections", LaterRequestWins, inside + "connect B; deregister a1; {|all}; 1s; all a1; 1s"},
		{"a return after overlapping faults", LaterRequestWins, faulty + "{overlap|}; connect B; deregister a1; all; 1s; all a1; 1s"},
		{"the present connection after overlapping faults", LaterRequestWins, faulty + "overlap; register a2; {connect B|}; 1s"},
		{"a lost drain", LaterRequestWins, inside + "drain a1; all {a1d|a1}; 1s"},
		{"an ended drain", LaterRequestWins, overHTTP + "drain a1; 1ms; deregister a1; 1ms; register a1; all {a1|a1d}; 1s"},

		{"a listener after the faults", ListenersFollow, listed + "list L; calm; {9s|10s}"},
		{"a slow SDK", ListenersFollow, listed + "list L; slow; calm; {59s|60s}"},
		{"a new subscription", ListenersFollow, inside + "subscribe; {5s|6s}"},
		{"a lost push", ListenersFollow, inside + "subscribe; list L a1; 9s; register a2; all a2; {4s|5s}"},
		{"a change that is undone", ListenersFollow, inside + "subscribe; list L a1; 9s; list L a1 b1; remove A b1; {4s|5s}"},
		{"a drained entry", ListenersFollow, inside + "subscribe; drain a1; all a1d; list L {|a1}; 9s"},

		{"deregistered", StoppedLeave, listed + "calm; deregister a1; {9s|10s}"},
		{"a deregistration that died with its member", StoppedLeave, listed + "deregister a1; list A; 9s; exit A; calm; {64s|65s}"},
		{"a deregistration at another member", StoppedLeave, listed + "deregister a1; list A; exit {A|B}; calm; 10s"},
		{"a replicated deregistration", StoppedLeave, listed + "deregister a1; list A; {|list B}; exit A; calm; 10s"},
		{"a deregistration that no member shows", StoppedLeave, listed + "deregister a1; {4s|5s}; exit A; calm; 10s"},
		{"never registered", StoppedLeave, listed + "list A a1 b1; calm; {9s|10s}"},
		{"dead after the faults", StoppedLeave, listed + "stop; 100s; calm; {64s|65s}"},
		{"dead over HTTP after the faults", StoppedLeave, "http; " + listed + "stop; calm; {79s|80s}"},
		{"closed", StoppedLeave, inside + "stop; close; {299ms|300ms}; check"},
		{"dead during faults", StoppedLeave, faulty + "1ms; stop; close; 40s; fault; {39s|40s}"},
		{"dead without a quorum", StoppedLeave, faulty + "stop; behind {A|C}; 200s"},
		{"dead beside a backlog", StoppedLeave, faulty + "stop; degrade; late B; 20s; prompt B; {80s|85s}"},
		{"dead beside a backlog without a cause", StoppedLeave, faulty + "stop; late B; {degrade|}; 95s"},
		{"closed after a recovery", StoppedLeave, faulty + "1s; {|recover}; 1s; stop; close; 1s"},
		{"closed before a recovery", StoppedLeave, faulty + "stop; {close; 1s; recover|1s; recover; 1s; close}; 1s"},
		{"a former connection after overlapping faults", StoppedLeave, faulty + "overlap; 1ms; connect B; deregister a1; all; 1s; all a1; {78s|79s}"},
		{"healthy after its member's stop", StoppedLeave, atB + "kill B; die go; {24s|25s}"},
		{"unhealthy in time", StoppedLeave, atB + "kill B; die go; 15s; all {a1u|a1}; 30s"},
		{"healthy after a power loss", StoppedLeave, atB + "kill B; silent; die go; {39s|40s}"},
		{"healthy after an isolation", StoppedLeave, atB + "isolate B; die go; {39s|40s}"},
		{"healthy after a redirect", StoppedLeave, atB + "redirect; die go; 5s; close; {24s|25s}"},
		{"healthy with the Rust SDK", StoppedLeave, atB + "kill B; die rust; {44s|45s}"},
		{"healthy with the Python SDK", StoppedLeave, atB + "kill B; die python; {54s|55s}"},
		{"healthy while others return", StoppedLeave, atB + "kill B; die go; 20s; return x; {14s|15s}"},
		{"healthy in a degraded cluster", StoppedLeave, atB + "kill B; die go; {degrade|}; 45s"},
		{"healthy on a shared port", StoppedLeave, atB + "kill B; die go; {connect A; register b1; all a1 b1|}; 45s"},
		{"healthy through a silent connection", StoppedLeave, atB + "connect C; register a1; kill B; die go; {|close}; 45s"},
		{"dead while others return", StoppedLeave, faulty + "stop; 75s; return x; {14s|15s}"},
		{"dead beside a crash loop", StoppedLeave, faulty + "stop; 40s; return {y|x}; 35s; return x; 5s"},
		{"dead before the leader started", StoppedLeave, faulty + "stop; 40s; start A; {79s|80s}"},
		{"dead over HTTP", StoppedLeave, overHTTP + "stop; 40s; fault; {59s|60s}"},
		{"dead over HTTP beside a silent member", StoppedLeave, overHTTP + "stop; silent; {99s|100s}"},

		{"lost by a member", MoveMakesNoGap, listed + "list {L|A}; all a1"},
		{"unhealthy at a member", MoveMakesNoGap, listed + "{stop|}; list A a1u"},
		{"steady and missing", MoveMakesNoGap, listed + "steady; {deregister a1|}; list L"},
		{"steady and unhealthy", MoveMakesNoGap, listed + "steady; list L {a1|a1u}"},
		{"steady at a new process", MoveMakesNoGap, listed + "steady; restart A2 A; 1s; list A2 {a1|}"},
		{"steady and removed for a moment", MoveMakesNoGap, listed + "{|steady}; remove A a1"},
		{"its member has stopped", MoveMakesNoGap, faulty + "kill A; cut; {40s|39s}; remove B a1"},
		{"redirected", MoveMakesNoGap, faulty + "redirect; close; cut; {40s|39s}; remove B a1"},
		{"unreachable", MoveMakesNoGap, faulty + "cut; {15s|14s}; remove B a1"},
		{"closed unasked", MoveMakesNoGap, faulty + "{close|}; cut; remove B a1"},
		{"a neighbour takes over", MoveMakesNoGap, faulty + "cut; {register b1|}; remove B a1"},
		{"removed by a member that is behind", MoveMakesNoGap, faulty + "behind {B|C}; 1s; remove B a1"},
	}
}

func TestRules(t *testing.T) {
	for _, r := range rules() {
		t.Run(r.name, func(t *testing.T) {
			right, wrong := r.alternatives()
			if got := play(t, right).Findings(); len(got) > 0 {
				t.Errorf("%s: got %v, want no finding", right, got)
			}
			s := play(t, wrong)
			if !slices.Equal(s.verdict(), []Guarantee{r.broken}) {
				t.Errorf("%s: got %v, want only %q", wrong, s.Findings(), r.broken)
			}
			again, err := Read(bytes.NewReader(s.saved()))
			if err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(again.Findings(), s.Findings()) {
				t.Errorf("the saved record has the findings %v, want %v", again.Findings(), s.Findings())
			}
		})
	}
}

func TestDifferences(t *testing.T) {
	for text, want := range map[string]int{
		"outside; register a1; all a1":                          0,
		"outside; failing; register a1":                         4,
		"outside; register a1; all a1; stop; list A":            3,
		"inside; register a1; list A a1; kill B; 1s":            1,
		"inside; subscribe; 5s":                                 1,
		"inside; subscribe; 6s":                                 0,
		"inside; subscribe; 6s; register a1; all a1; list L a1": 1,
	} {
		if got := play(t, text).Differences(); len(got) != want {
			t.Errorf("%s: got %v, want %d differences", text, got, want)
		}
	}
}

func TestFindingHasHistory(t *testing.T) {
	s := play(t, "outside; register a1; 1s; list A a1; list A a1; list L a1; fault; 1s; list A; history A close")
	other := Entry{Provider: "c", Address: "81"}
	s.tell(Request{Provider: Provider{service, "c"}, Op: Register, Entries: []Entry{other}}, List{"A", service, []Entry{other}})
	const want = `A move makes no gap: at 00:00:02.000, service orders: A lacks 80:a1
00:00:00.000 a asks: register [80:a1]
00:00:00.000 a has its answer; success: true
00:00:01.000     A has [80:a1]
00:00:01.000 fault: a partition
00:00:02.000     A has []
00:00:02.000 a has this history at A:
    close`
	if got := s.Explain(s.Findings()[0]); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestKeep(t *testing.T) {
	dir := t.TempDir()
	t.Setenv(recordsVariable, dir)
	j := New()
	j.Add(Note{Text: "a note"}, List{"A", service, entries("a1")})
	j.Keep(false, t.Logf)
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(files) != 1 {
		t.Fatalf("got the files %v and %v, want one file", files, err)
	}
	if got := readFile(t, files[0]).Differences(); len(got) != 1 {
		t.Errorf("got %v, want the entry that nobody has registered", got)
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte(`{"Kind":"Unknown"}`))
	for _, text := range []string{"outside; register a1; all a1; deregister a1; all; all a1", "inside; register a1; subscribe; 1s; remove A a1"} {
		f.Add(play(f, text).saved())
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		j, err := Read(bytes.NewReader(text))
		if err != nil {
			return
		}
		j.add(line{j.now.Add(time.Hour), Check{}})
		for _, found := range j.Findings() {
			if got := j.Explain(found); !strings.HasPrefix(got, string(found.Guarantee)) {
				t.Errorf("got %q, want a text about %q", got, found.Guarantee)
			}
		}
	})
}
