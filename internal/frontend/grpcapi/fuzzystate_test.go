package grpcapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

// watcher is a fuzzy state with the messages that are in flight.
type watcher struct {
	fuzzyState
	sent []fuzzyMessage
}

// drain returns all messages that can be sent now: those of a batch with its number, changes
// in the order of their names.
func (w *watcher) drain() string {
	var said, changes []string
	for {
		m, ok := w.next()
		if !ok {
			slices.Sort(changes)
			return strings.Join(append(said, changes...), " ")
		}
		w.sent = append(w.sent, m)
		if !m.isSync {
			changes = append(changes, sign(m.change))
			continue
		}
		var batch strings.Builder
		for _, c := range m.sync.Changes {
			batch.WriteString(sign(c))
		}
		said = append(said, fmt.Sprintf("%s %d/%d:%s", word(m.sync.Kind), m.sync.Batch, m.sync.Batches, batch.String()))
	}
}

// sign returns a service with + if it exists, otherwise with -.
func sign(c grpcv2.FuzzyChange) string {
	if c.Change == grpcv2.AddService {
		return "+" + c.Service
	}
	return "-" + c.Service
}

func word(kind string) string {
	switch kind {
	case grpcv2.SyncInit:
		return "init"
	case grpcv2.SyncDiff:
		return "diff"
	case grpcv2.SyncFinish:
		return "end"
	default:
		return kind
	}
}

// endWith ends all messages in flight with an outcome.
func (w *watcher) endWith(how outcome) {
	for _, m := range w.sent {
		w.finished(m, how)
	}
	w.sent = nil
}

// The steps of a scenario.
type step struct {
	name string
	do   func(*watcher)
	want string // the messages that are sent then
}

func begin(matching, known string, initializing bool) func(*watcher) {
	return func(w *watcher) {
		w.begin(strings.Fields(matching), strings.Fields(known), initializing)
		w.active = true
	}
}

func note(changes ...string) func(*watcher) {
	return func(w *watcher) {
		for _, c := range changes {
			w.note(c[1:], c[0] == '+')
		}
	}
}

func endWith(how outcome) func(*watcher) { return func(w *watcher) { w.endWith(how) } }

func unsent(w *watcher) {
	w.unsent()
	w.sent = nil
}

func retry(w *watcher) { w.resume() }

func TestFuzzyState(t *testing.T) {
	for name, steps := range map[string][]step{
		"nothing before the answer is written": {
			{"begins", func(w *watcher) { w.begin([]string{"a"}, nil, true) }, ""},
			{"a change", note("+b"), ""},
			{"is written", func(w *watcher) { w.active = true }, "init 1/1:+a"},
			{"known", endWith(accepted), "end 1/1:"},
			{"over", endWith(accepted), "+b"},
		},
		"a batch at a time": {
			{"begins", begin("a b c d e f g h i j k", "", true), "init 1/2:+a+b+c+d+e+f+g+h+i+j"},
			{"nothing beside it", note("+z"), ""},
			{"known", endWith(accepted), "init 2/2:+k"},
			{"known", endWith(accepted), "end 1/1:"},
			{"over", endWith(accepted), "+z"},
			{"known", endWith(accepted), ""},
		},
		"one who comes back is told the difference": {
			{"begins", begin("a b", "b gone", false), "diff 1/1:+a-gone"},
			{"known", endWith(accepted), ""},
			{"there again", note("+gone"), "+gone"},
		},
		"nothing is new": {
			{"begins", begin("a", "a", false), ""},
		},
		"no service at all": {
			{"begins", begin("", "", true), "end 1/1:"},
			{"known", endWith(accepted), ""},
		},
		"a batch without an answer is told again": {
			{"begins", begin("a", "", true), "init 1/1:+a"},
			{"late", endWith(timedOut), "init 1/1:+a"},
			{"known", endWith(accepted), "end 1/1:"},
			{"late", endWith(timedOut), "end 1/1:"},
			{"known", endWith(accepted), ""},
		},
		"a batch that is refused waits": {
			{"begins", begin("a", "", true), "init 1/1:+a"},
			{"refused", endWith(refused), ""},
			{"a change does not wake it", note("+b"), ""},
			{"tick", retry, "init 1/1:+a"},
			{"known", endWith(accepted), "end 1/1:"},
			{"known", endWith(accepted), "+b"},
		},
		"what could not be sent waits": {
			{"begins", begin("a", "", true), "init 1/1:+a"},
			{"no stream", unsent, ""},
			{"tick", retry, "init 1/1:+a"},
			{"known", endWith(accepted), "end 1/1:"},
			{"known", endWith(accepted), ""},
			{"a change", note("+b"), "+b"},
			{"no stream", unsent, ""},
			{"tick", retry, "+b"},
			{"nothing stalled", retry, ""},
		},
		"changes": {
			{"begins", begin("a", "a", false), ""},
			{"one", note("+b"), "+b"},
			{"another meanwhile", note("-a"), ""},
			{"known", endWith(accepted), "-a"},
			{"known", endWith(accepted), ""},
			{"as known", note("+b", "-a"), ""},
			{"one", note("-b"), "-b"},
			{"there again meanwhile", note("+b"), ""},
			{"gone is known, so it comes", endWith(accepted), "+b"},
			{"gone meanwhile", note("-b"), ""},
			{"not known to be there, so nothing is owed", endWith(timedOut), ""},
		},
		"a change without an answer is told again": {
			{"begins", begin("", "", false), ""},
			{"one", note("+a"), "+a"},
			{"late", endWith(timedOut), "+a"},
			{"refused", endWith(refused), ""},
			{"tick", retry, "+a"},
			{"known", endWith(accepted), ""},
		},
		"taken back": {
			{"begins", begin("a b", "", true), "init 1/1:+a+b"},
			{"cancelled", func(w *watcher) { w.active = false }, ""},
			{"known", endWith(accepted), ""},
			{"a change", note("+c"), ""},
		},
	} {
		w := &watcher{}
		for n, s := range steps {
			s.do(w)
			if got := w.drain(); got != s.want {
				t.Errorf("%s: step %d, %s: told %q, want %q", name, n+1, s.name, got, s.want)
			}
		}
	}
}

// A watch reports at most maxMatches services. A removed one makes room for another.
func TestFuzzyStateLimit(t *testing.T) {
	var matching []string
	for n := range maxMatches + 1 {
		matching = append(matching, fmt.Sprintf("s%03d", n))
	}
	w := &watcher{}
	w.active = true
	if !w.begin(matching, nil, false) {
		t.Error("begin did not report that there are too many services")
	}
	for w.drain() != "" {
		w.endWith(accepted)
	}
	if len(w.known) != maxMatches {
		t.Errorf("the client knows %d services, want %d", len(w.known), maxMatches)
	}
	w.note("more", true)
	if got := w.drain(); got != "" || len(w.changed) > 0 {
		t.Errorf("sent %q beyond the limit, %d changes are kept", got, len(w.changed))
	}
	w.note(matching[0], false)
	w.drain()
	w.endWith(accepted)
	w.note("more", true)
	if got := w.drain(); got != "+more" {
		t.Errorf("sent %q, want the service that there is room for", got)
	}
}

// TestFuzzyStateOfManyServices checks a watch that may match more services than Nacos allows.
// They are sent in large batches, also those that are created later.
func TestFuzzyStateOfManyServices(t *testing.T) {
	var matching []string
	for n := range 3 * maxMatches {
		matching = append(matching, fmt.Sprintf("s%04d", n))
	}
	w := &watcher{}
	w.active = true
	w.enlarge = func() bool { return true }
	if w.begin(matching[:2*maxMatches], nil, false) {
		t.Error("begin refuses a part of the services")
	}
	for _, s := range matching[2*maxMatches:] {
		w.note(s, true)
	}
	messages := 0
	for w.drain() != "" {
		messages++
		w.endWith(accepted)
	}
	if len(w.known) != len(matching) || messages > len(matching)/largeBatch+1 {
		t.Errorf("%d services in %d messages, want %d in %d", len(w.known), messages, len(matching), len(matching)/largeBatch+1)
	}
	w.note(matching[0], false)
	if got := w.drain(); got != "-"+matching[0] {
		t.Errorf("sent %q, want the removed service", got)
	}
}

// Many changes are sent one after the other, each once.
func TestFuzzyStateManyChanges(t *testing.T) {
	w := &watcher{}
	begin("a b", "a b", false)(w)
	note("-a", "-b", "+c", "+d", "+e")(w)
	var told []string
	for change := w.drain(); change != ""; change = w.drain() {
		told = append(told, change)
		w.endWith(accepted)
	}
	slices.Sort(told)
	if got := strings.Join(told, " "); got != "+c +d +e -a -b" {
		t.Errorf("sent %q", got)
	}
}
