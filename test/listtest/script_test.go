package listtest

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	service      = "orders"
	listenerConn = 100
)

// script writes a small record. It has the members A, B and C, the listener L, and the provider a. A leads.
type script struct {
	*Judge
	t  testing.TB
	at time.Time

	http, failing bool
	member        string // of the provider
	conn          int
	world         *Cluster // nil unless the script sees the members from inside
	applied       uint64
	provisional   []string
}

// play runs steps that are separated by semicolons. A duration lets time pass, with a check after each whole second.
func play(t testing.TB, text string) *script {
	s := &script{Judge: New(), t: t, at: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)}
	for step := range strings.SplitSeq(text, ";") {
		words := strings.Fields(step)
		if len(words) == 0 {
			continue
		}
		if d, err := time.ParseDuration(words[0]); err == nil {
			s.pass(d)
		} else if !s.clientStep(words[0], words[1:]) && !s.memberStep(words[0], words[1:]) {
			t.Fatalf("unknown step %q", step)
		}
	}
	return s
}

// entries reads words like "a1", "a1u" (unhealthy) and "a1d" (drained).
func entries(words ...string) (all []Entry) {
	for _, w := range words {
		all = append(all, Entry{Provider: w[:1], Address: "80", Version: w[1:2], Unhealthy: w[2:] == "u", Drained: w[2:] == "d"})
	}
	return all
}

func (s *script) clientStep(verb string, args []string) (known bool) {
	a := Provider{service, "a"}
	switch verb {
	case "register", "deregister", "drain":
		r := Request{Provider{service, args[0][:1]}, Op(verb), entries(args...), s.http, s.member, s.conn}
		if s.http {
			r.Conn = 0
		}
		s.applied++
		s.tell(r, Answer{r.Provider, !s.failing, s.logOf(s.member)})
	case "http":
		s.http = true
	case "failing":
		s.failing = true
	case "connect":
		s.member = args[0]
		s.conn++
		s.tell(Connection{a, s.conn})
	case "cut":
		s.tell(Connection{a, 0})
	case "redirect":
		s.tell(Redirect{s.conn})
	case "return":
		s.tell(Return{args[0]})
	case "close":
		s.tell(Close{s.conn})
	case "stop":
		s.tell(Stop{Provider: a})
	case "die":
		s.tell(Stop{a, map[string]SDK{"go": JavaOrGo, "rust": Rust, "python": OtherSDK}[args[0]]})
	case "steady":
		s.tell(Steady{Provider: a})
	case "exit":
		s.tell(Exit{args[0]})
	case "uncertain":
		s.tell(Uncertain{a})
	case "subscribe":
		s.tell(Subscription{"L", "A", listenerConn})
	case "slow":
		s.tell(Observer{Name: "L", Delay: 50 * time.Second})
	default:
		return false
	}
	return true
}

func (s *script) memberStep(verb string, args []string) (known bool) {
	isNamed := func(m Member) bool { return m.Name == args[0] }
	switch verb {
	case "outside":
		for _, name := range []string{"A", "B", "C"} {
			s.startProcess(name, name)
		}
		s.tell(Observer{Name: "L", Services: []string{service}})
	case "inside":
		s.world = &Cluster{Leader: "A", Majority: true}
		for _, name := range []string{"A", "B", "C"} {
			s.world.Members = append(s.world.Members, Member{Name: name, Ready: true, Current: true, Leads: name == "A"})
			s.tell(List{name, service, nil})
		}
		s.clientStep("connect", []string{"A"})
		s.pass(2 * FollowTime)
	case "list":
		s.tell(List{args[0], service, entries(args[1:]...)})
	case "all":
		for _, o := range s.observers {
			if o.subscription == nil {
				s.tell(List{o.Name, service, entries(args...)})
			}
		}
	case "remove":
		s.tell(Change{Member: args[0], Service: service, Before: entries(args[1])})
	case "history":
		h := History{Provider: Provider{service, "a"}, Machine: args[0]}
		for _, word := range args[1:] {
			op, client, _ := strings.Cut(word, "@")
			h.Events = append(h.Events, Event{Op(op), client, word, client == "overruled"})
		}
		s.tell(h)
	case "fault":
		s.tell(Fault{"a partition"})
		if s.world != nil {
			s.world.Disturbed = true
			s.world.Changed = s.at
		}
	case "calm":
		s.tell(Calm{})
	case "check":
		s.check()
	case "restart":
		s.startProcess(args[0], args[1])
	case "start":
		s.world.Members[slices.IndexFunc(s.world.Members, isNamed)].Started = s.at
	case "late", "prompt":
		m := &s.world.Members[slices.IndexFunc(s.world.Members, isNamed)]
		m.HasLeader = true
		m.Late = verb == "late"
	case "elect":
		s.world.Leader = args[0]
		for n, m := range s.world.Members {
			s.world.Members[n].Leads = isNamed(m)
		}
	case "behind":
		s.world.Members[slices.IndexFunc(s.world.Members, isNamed)].Current = false
	case "kill":
		s.world.Members = slices.DeleteFunc(s.world.Members, isNamed)
	case "provisional":
		s.provisional = args
	case "isolate":
		m := &s.world.Members[slices.IndexFunc(s.world.Members, isNamed)]
		m.Isolated = true
		m.Current = false
	case "degrade":
		s.world.Degraded = true
	case "overlap":
		s.world.Overlapped = true
	case "recover":
		s.world.Disturbed = false
	case "throttle":
		s.world.Throttled = true
	case "silent":
		s.world.Silent = true
	default:
		return false
	}
	return true
}

func (s *script) startProcess(name, machine string) {
	s.tell(Observer{Name: name, Machine: machine, Ordered: true, Services: []string{service}})
}

func (s *script) tell(facts ...Fact) {
	for _, f := range facts {
		s.add(line{s.at, f})
	}
}

func (s *script) logOf(member string) Log {
	return Log{s.applied, slices.Contains(s.provisional, member)}
}

func (s *script) pass(d time.Duration) {
	for range d / time.Second {
		s.at = s.at.Add(time.Second)
		s.check()
	}
	s.at = s.at.Add(d % time.Second)
}

func (s *script) check() {
	if s.world == nil {
		s.tell(Check{})
		return
	}
	c := *s.world
	c.Members = slices.Clone(c.Members)
	check := Check{Logs: map[string]Log{}, Carrying: []int{s.conn, listenerConn}}
	for _, m := range c.Members {
		check.Logs[m.Name] = s.logOf(m.Name)
	}
	s.tell(c, check)
}

func (s *script) saved() []byte {
	var text bytes.Buffer
	if err := s.write(&text); err != nil {
		s.t.Fatal(err)
	}
	return text.Bytes()
}
