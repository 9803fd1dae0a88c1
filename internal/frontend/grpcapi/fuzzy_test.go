package grpcapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/auth"
)

func TestPatterns(t *testing.T) {
	for text, want := range map[string]string{
		"public>>g>>orders": "orders", ">>g>>orders": "orders", "public>>g>>*": "orders order-items items", "public>>g>>order*": "orders order-items",
		"public>>g>>*items": "order-items items", "public>>g>>*er*": "orders order-items", "public>>*>>*s": "orders order-items items",
		"public>>g*>>items": "items", "public>>G>>*": "", "other>>*>>*": "", "public>>g": "", "": "", "public>>g>>x>>y": "", "public>>>>*": "",
		"public>>**>>**": "orders order-items items",
	} {
		p := parsePattern(text)
		var got []string
		for _, name := range []string{"orders", "order-items", "items"} {
			if p.matches(auth.Resource{Namespace: "public", Group: "g", Name: name}) {
				got = append(got, name)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q matches %v, want %s", text, got, want)
		}
	}
}

// newer connects a client of 3.x.
func (r *rig) newer() (*connection, *stream) {
	c := r.connect()
	s := c.open()
	s.say(grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v3.0.3","labels":{"module":"naming"},"abilityTable":{"fuzzyWatch":true}}`)
	s.one(grpcv2.SetupAck)
	return c, s
}

func (c *connection) watchFuzzily(pattern, kind string, initializing bool, known ...string) answer {
	list := "[]"
	if len(known) > 0 {
		list = `["` + strings.Join(known, `","`) + `"]`
	}
	return c.call(grpcv2.FuzzyWatch, fmt.Sprintf(`{"initializing":%v,"groupKeyPattern":%q,"watchType":%q,"receivedGroupKeys":%s}`, initializing, pattern, kind, list))
}

// inhabit registers an instance of a service, or removes it.
func (c *connection) inhabit(service string, yes bool) {
	c.r.t.Helper()
	op := grpcv2.Deregister
	if yes {
		op = grpcv2.Register
	}
	got := c.call(grpcv2.InstanceType, fmt.Sprintf(`{"namespace":"public","serviceName":%q,"groupName":"g","type":%q,"instance":{"ip":"10.1.1.1","port":1}}`, service, op))
	if got.code() != 0 {
		c.r.t.Fatal(got)
	}
}

// told formats a request of a fuzzy watch: its kind and its services.
func (a answer) told() string {
	if a.kind == grpcv2.FuzzyWatchChange {
		return fmt.Sprint(a.body["changedType"], " ", a.body["serviceKey"])
	}
	var services []string
	for _, c := range a.body["contexts"].([]any) {
		services = append(services, fmt.Sprint(c.(map[string]any)["serviceKey"]))
	}
	return fmt.Sprint(a.body["syncType"], " ", a.body["currentBatch"], "/", a.body["totalBatch"], " ", strings.Join(services, " "))
}

// tell acknowledges requests until none follows, and returns them.
func (s *stream) tell() (list []string) {
	for got := s.take(); len(got) > 0; got = s.take() {
		for _, a := range got {
			list = append(list, a.told())
			s.say("NamingFuzzyWatchChangeNotifyResponse", fmt.Sprintf(`{"resultCode":200,"requestId":%q}`, a.body["requestId"]))
		}
	}
	return list
}

func TestFuzzyWatch(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		provider, _ := r.join()
		for n := range 12 {
			provider.inhabit(fmt.Sprintf("s%02d", n), true)
		}
		c, s := r.newer()
		c.holdBack = true
		if got := c.watchFuzzily("public>>g>>s*", grpcv2.Watch, true); got.kind != grpcv2.FuzzyWatchResponse || got.code() != 0 {
			t.Fatalf("got %v", got)
		}
		s.none("the answer is not written")
		c.write()
		want := []string{
			"FUZZY_WATCH_INIT_NOTIFY 1/2 public@@g@@s00 public@@g@@s01 public@@g@@s02 public@@g@@s03 public@@g@@s04 public@@g@@s05 public@@g@@s06 public@@g@@s07 public@@g@@s08 public@@g@@s09",
			"FUZZY_WATCH_INIT_NOTIFY 2/2 public@@g@@s10 public@@g@@s11",
			"FINISH_FUZZY_WATCH_INIT_NOTIFY 1/1 ",
		}
		if got := s.tell(); !slices.Equal(got, want) {
			t.Errorf("got %q", got)
		}
		provider.inhabit("s99", true)
		provider.inhabit("t99", true)
		provider.inhabit("s99", true) // causes no message
		if got := s.tell(); !slices.Equal(got, []string{"ADD_SERVICE public@@g@@s99"}) {
			t.Errorf("got %q", got)
		}
		provider.session.Closed(false)
		time.Sleep(verdictTime)
		got := s.tell()
		slices.Sort(got)
		if len(got) != 13 || got[0] != "DELETE_SERVICE public@@g@@s00" || got[12] != "DELETE_SERVICE public@@g@@s99" {
			t.Errorf("got %q", got)
		}
		c.watchFuzzily("public>>g>>s*", grpcv2.CancelWatch, false)
		other, _ := r.join()
		other.inhabit("s00", true)
		if got := s.tell(); len(got) > 0 {
			t.Errorf("after the end of the watch: %q", got)
		}
		if n := r.fuzzies.active.Load(); n != 0 {
			t.Errorf("%d patterns are left", n)
		}
	})
}

// A client that reconnects sends the services that it knows, and gets only the differences.
func TestFuzzyWatchAgain(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		provider, _ := r.join()
		provider.inhabit("a", true)
		provider.inhabit("b", true)
		c, s := r.newer()
		c.watchFuzzily("public>>g>>*", grpcv2.Watch, false, "public@@g@@a", "public@@g@@gone")
		if got := s.tell(); !slices.Equal(got, []string{"FUZZY_WATCH_DIFF_SYNC_NOTIFY 1/1 public@@g@@b public@@g@@gone", "DELETE_SERVICE public@@g@@gone"}) {
			t.Errorf("got %q", got)
		}
		c.watchFuzzily("public>>g>>*", grpcv2.Watch, false, "public@@g@@a", "public@@g@@b", "public@@g@@gone")
		diff := s.one(grpcv2.FuzzyWatchSync)
		if want := `[{"serviceKey":"public@@g@@gone","changedType":"DELETE_SERVICE"}]`; !strings.Contains(diff.text, want) {
			t.Errorf("got %s, want the contexts %s", diff, want)
		}
		s.ack(diff)
		s.ack(s.one(grpcv2.FuzzyWatchChange)) // the Java SDK ignores removals in a sync
		if got := c.watchFuzzily("public>>g>>*", "PEEK", false); got.body["message"] != "Unsupported request type PEEK" {
			t.Errorf("an unknown watchType: got %s", got)
		}
		c.watchFuzzily("public>>g>>*", grpcv2.Watch, false, "public@@g@@a", "public@@g@@b")
		if got := s.tell(); len(got) > 0 {
			t.Errorf("got %q, want nothing, because the client knew all services", got)
		}
		provider.inhabit("c", true)
		if got := s.tell(); !slices.Equal(got, []string{"ADD_SERVICE public@@g@@c"}) {
			t.Errorf("got %q", got)
		}
		c.session.Closed(false)
		if n := r.fuzzies.active.Load(); n != 0 {
			t.Errorf("%d patterns are left", n)
		}
	})
}

func TestFuzzyWatchIsRepeated(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		provider, _ := r.join()
		provider.inhabit("a", true)
		c, s := r.newer()
		c.watchFuzzily("public>>g>>*", grpcv2.Watch, true)
		first := s.one(grpcv2.FuzzyWatchSync)
		provider.inhabit("b", true)
		time.Sleep(4 * time.Second)
		s.none("four seconds later")
		time.Sleep(2 * time.Second)
		again := s.one(grpcv2.FuzzyWatchSync)
		if again.told() != first.told() || again.body["requestId"] == first.body["requestId"] {
			t.Errorf("got %v after %v", again, first)
		}
		s.say("NamingFuzzyWatchChangeNotifyResponse", fmt.Sprintf(`{"resultCode":500,"requestId":%q}`, again.body["requestId"]))
		s.none("just refused")
		time.Sleep(2 * time.Second)
		if got := s.tell(); !slices.Equal(got, []string{first.told(), "FINISH_FUZZY_WATCH_INIT_NOTIFY 1/1 ", "ADD_SERVICE public@@g@@b"}) {
			t.Errorf("got %q", got)
		}
		provider.inhabit("b", false)
		s.one(grpcv2.FuzzyWatchChange)
		provider.inhabit("b", true) // while the message about its removal is not acknowledged
		time.Sleep(6 * time.Second)
		if got := s.tell(); len(got) > 0 {
			t.Errorf("got %q, want nothing, because the service exists as before", got)
		}
	})
}

func TestFuzzyWatchLimits(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		provider, _ := r.join()
		for n := range maxMatches + 5 {
			provider.inhabit(fmt.Sprint("s", n), true)
		}
		c, s := r.newer()
		r.fuzzies.large.Store(maxLarge)
		if got := c.watchFuzzily("public>>g>>*", grpcv2.Watch, true); got.code() != grpcv2.CodeMatchLimit || got.kind != grpcv2.FuzzyWatchResponse {
			t.Errorf("too many services: %v", got)
		}
		if got := s.tell(); len(got) != maxMatches/fuzzyBatch+1 {
			t.Errorf("%d batches, want those that are allowed and the end", len(got))
		}
		for n := range maxPatterns - 1 {
			if got := c.watchFuzzily(fmt.Sprint("public>>h>>", n), grpcv2.Watch, true); got.code() != 0 {
				t.Fatalf("pattern %d: %v", n, got)
			}
		}
		if got := c.watchFuzzily("public>>h>>more", grpcv2.Watch, true); got.code() != grpcv2.CodePatternLimit {
			t.Errorf("too many patterns: %v", got)
		}
		other, _ := r.newer()
		if got := other.watchFuzzily("public>>h>>1", grpcv2.Watch, true); got.code() != 0 {
			t.Errorf("a pattern that is watched already: %v", got)
		}
		if got := c.watchFuzzily("x", "NONSENSE", true); got.kind != grpcv2.ErrorResponse || got.code() != grpcv2.CodeInvalid {
			t.Errorf("no such watch type: %v", got)
		}
		if got := c.watchFuzzily(strings.Repeat("x", maxPattern+1), grpcv2.Watch, true); got.code() != grpcv2.CodeInvalid {
			t.Errorf("a long pattern: %v", got)
		}
	})
}

// A client with an invalid pattern is told that no service matches.
func TestFuzzyWatchOfNothing(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.newer()
		if got := c.watchFuzzily("nonsense", grpcv2.Watch, true); got.code() != 0 {
			t.Errorf("got %v", got)
		}
		if got := s.tell(); !slices.Equal(got, []string{"FINISH_FUZZY_WATCH_INIT_NOTIFY 1/1 "}) {
			t.Errorf("got %q", got)
		}
	})
}

func TestPatternsAreAnchored(t *testing.T) {
	for item, want := range map[string]bool{"order*": true, "*items": true, "*order": false, "items*": false, "order": false} {
		if got := matchItem(item, "order-items"); got != want {
			t.Errorf("%q matches: %v", item, got)
		}
	}
}

func TestCancelEndsOnlyOneWatch(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const pattern = "public>>g>>s*"
		provider, _ := r.join()
		provider.inhabit("s0", true)
		provider.inhabit("s0", false) // an empty service is no match
		provider.inhabit("t0", true)
		leaving, left := r.newer()
		staying, stays := r.newer()
		for _, c := range []*connection{leaving, staying} {
			c.watchFuzzily(pattern, grpcv2.Watch, true)
		}
		for _, s := range []*stream{left, stays} {
			if got := s.one(grpcv2.FuzzyWatchSync); got.told() != "FINISH_FUZZY_WATCH_INIT_NOTIFY 1/1 " || got.body["groupKeyPattern"] != pattern {
				t.Errorf("got %v", got)
			} else {
				s.ack(got)
			}
		}
		leaving.watchFuzzily(pattern, grpcv2.CancelWatch, false)
		leaving.watchFuzzily("public>>g>>unknown", grpcv2.CancelWatch, false)
		provider.inhabit("s1", true)
		expect(t, "the client that stays", fmt.Sprint(stays.tell()), "[ADD_SERVICE public@@g@@s1]")
		expect(t, "the other one", fmt.Sprint(left.tell()), "[]")

		for n := range maxPatterns + 1 { // cancelled patterns do not count
			text := fmt.Sprint("public>>g>>x", n)
			expect(t, text, fmt.Sprint(leaving.watchFuzzily(text, grpcv2.Watch, true).code()), "0")
			leaving.watchFuzzily(text, grpcv2.CancelWatch, false)
		}
	})
}

func TestCancelWatchOfConfigurations(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.java()
		c.watchConfigs("n>>g>>a*")
		c.fuzzyNews()
		r.set("n/g/a1", "x")
		expect(t, "before", c.fuzzyNews(), "CONFIG_CHANGED a1+g+n")
		got := c.call(grpcv2.ConfigFuzzyWatch, `{"groupKeyPattern":"n>>g>>a*","watchType":"`+grpcv2.CancelWatch+`"}`)
		expect(t, "answer", got.kind, grpcv2.ConfigFuzzyWatchResponse)
		r.set("n/g/a2", "x")
		expect(t, "after", c.fuzzyNews(), "")
	})
}
