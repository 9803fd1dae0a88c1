package triage

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

type scope = opsv1.SilenceScope

// rig is a desk with its log, clock and problems.
type rig struct {
	*Desk
	t         *testing.T
	now       time.Time
	open      []problem.Problem
	decisions []Decision
}

func newRig(t *testing.T, open ...problem.Problem) *rig {
	r := &rig{t: t, now: time.Date(2030, 3, 30, 12, 0, 0, 0, time.UTC), open: open}
	r.Desk = &Desk{
		State: NewState(func(d Decision) { r.decisions = append(r.decisions, d) }), Log: r, Stored: func() {},
		Open: func() []problem.Problem { return r.open }, Now: func() time.Time { return r.now },
	}
	return r
}

func (r *rig) Sync(context.Context) error { return nil }

func (r *rig) Propose(_ context.Context, data []byte) (any, error) {
	result := r.State.Apply(data, 0, 0)
	return result.Value, result.Err
}

func (r *rig) silence(user User, request Request) opsv1.Silence {
	r.t.Helper()
	request.Reason = "planned"
	s, err := r.Silence(r.t.Context(), user, request)
	if err != nil {
		r.t.Fatal(err)
	}
	return s
}

func (r *rig) isQuiet(p problem.Problem) bool { return r.State.Covering(&p, r.now) != nil }

func admin() User { return User{auth.Unrestricted("").Rights(), command.Cause{Actor: "root"}} }

// user has permissions of the form "RESOURCE ACTION".
func user(name string, permissions ...string) User {
	var grants []auth.Grant
	for _, permission := range permissions {
		resource, action, _ := strings.Cut(permission, " ")
		grants = append(grants, auth.Grant{Resource: resource, Action: action})
	}
	rights, _ := auth.NewRights(grants)
	return User{rights, command.Cause{Actor: name}}
}

func down(namespace, app, service string, hosts ...string) problem.Problem {
	return problem.Problem{
		Kind: opsv1.KindServiceDown, Subject: namespace + "/" + service, Application: app, Incident: namespace + "/" + app, Hosts: hosts,
		Service: &problem.Service{Namespace: namespace, Group: "g", Name: service},
	}
}

func harmful(app string) problem.Problem {
	return problem.Problem{
		Kind: opsv1.KindHarmfulVersion, Subject: "prod/a.yaml", Application: app, Incident: "prod/" + app,
		Config: &problem.Config{Namespace: "prod", Group: "g", DataID: "a.yaml", Version: 2},
	}
}

func memberDown() problem.Problem {
	return problem.Problem{Kind: "member-down", Subject: "10.0.0.1:7848", Hosts: []string{"10.0.0.1"}}
}

func isForbidden(err error) bool {
	refusal, ok := errors.AsType[*auth.Error](err)
	return ok && refusal.Reason == auth.Forbidden
}

func TestWhatASilenceCovers(t *testing.T) {
	names := []string{"shop", "pay", "dev", "version", "member"}
	problems := []problem.Problem{
		down("prod", "shop", "A", "10.0.0.1"), down("prod", "pay", "pay", "10.0.0.1", "10.0.0.2"), down("dev", "shop", "A"), harmful("shop"), memberDown(),
	}
	for want, s := range map[string]scope{
		"shop version":                {Namespace: "prod", Application: "shop"},
		"shop pay version":            {Namespace: "prod"},
		"shop pay dev version":        {Namespace: "*"},
		"shop member":                 {Host: "::ffff:10.0.0.1"},
		"shop pay member":             {Host: "10.0.0.*"},
		"member":                      {Kind: "member-*"},
		"shop dev":                    {Application: "sh*", Kind: "service-down"},
		"":                            {Namespace: "prod", Group: "other"},
		"shop pay dev version member": {Kind: "*"},
	} {
		r := newRig(t)
		r.silence(admin(), Request{SilenceScope: s, For: time.Hour})
		var got []string
		for i, p := range problems {
			if r.isQuiet(p) {
				got = append(got, names[i])
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%+v covers %q, want %q", s, got, want)
		}
	}
}

func TestSilenceOfAnApplicationDoesNotCoverTheUnlistedServices(t *testing.T) {
	unlisted := down("prod", "", "shop")
	unlisted.Kind = opsv1.KindServicesUnlisted
	r := newRig(t)
	r.silence(admin(), Request{SilenceScope: scope{Application: "shop"}, For: time.Hour})
	if r.isQuiet(unlisted) {
		t.Error("the problem stands for other applications too")
	}
}

func TestSilenceOfOneProblem(t *testing.T) {
	file := func(path string) problem.Problem {
		p := down("prod", "shop", "A", "10.0.0.1")
		p.Kind, p.Subject, p.Incident, p.Severity = opsv1.KindUpdateRefused, path, "", problem.Warning
		return p
	}
	degraded, sibling, outage := down("prod", "shop", "A"), down("prod", "shop", "B"), down("prod", "shop", "A")
	degraded.Kind, degraded.Severity, sibling.Severity, outage.Severity = opsv1.KindServiceDegraded, problem.Warning, problem.Warning, problem.Critical
	problems := map[string]problem.Problem{"inner": file("inner"), "outer": file("outer"), "degraded": degraded, "sibling": sibling, "outage": outage}
	for begin, want := range map[string]string{"inner": "inner", "degraded": "degraded sibling"} {
		r := newRig(t, file("inner"), file("outer"), degraded, sibling)
		p := problems[begin]
		request := Request{SilenceScope: scope{Problem: p.ID()}, For: time.Hour, Reason: "known"}
		if _, err := r.Silence(t.Context(), user("ann", "prod:*:* r"), request); !isForbidden(err) {
			t.Errorf("a reader got %v, want a refusal", err)
		}
		r.silence(user("bob", "prod:g:naming/A rw", "prod:g:naming/B rw"), request)
		for name, p := range problems {
			if got := r.isQuiet(p); got != strings.Contains(want, name) {
				t.Errorf("the silence of %s covers %s: %t", begin, name, got)
			}
		}
	}
}

func TestSilenceEnds(t *testing.T) {
	p := down("prod", "shop", "A")
	recovering := p
	recovering.Recovering = true
	r := newRig(t)
	r.silence(admin(), Request{SilenceScope: scope{Namespace: "prod"}, For: time.Hour})
	r.now = r.now.Add(time.Hour)
	if r.isQuiet(p) || !r.isQuiet(recovering) || len(r.Silences(admin()).Silences) != 0 {
		t.Error("after its time, a silence must cover only a problem that has recovered within it")
	}
	if s := r.State.Covering(&recovering, r.now); s == nil || !s.Ended {
		t.Errorf("got %+v, want a silence that has ended", s)
	}
	r.now = r.now.Add(2 * time.Minute)
	if !r.isQuiet(recovering) {
		t.Error("a problem that is about to end is sent, although it is over")
	}
	s := r.silence(admin(), Request{SilenceScope: scope{Namespace: "prod"}, For: time.Hour})
	if err := r.EndSilence(t.Context(), admin(), s.ID); err != nil || r.isQuiet(p) {
		t.Errorf("the silence was not ended: %v", err)
	}
	if err := r.EndSilence(t.Context(), admin(), s.ID); !errors.Is(err, ErrNoSilence) {
		t.Errorf("the second end gives %v", err)
	}
	last := r.decisions[len(r.decisions)-1]
	if len(r.decisions) != 3 || last.Kind != SilenceEnded || last.Cause.Actor != "root" || !strings.Contains(last.Detail.Text, "silence 2 (namespace prod") {
		t.Errorf("the history gets %+v", r.decisions)
	}
}

// Summer time begins in Berlin on 31 March 2030.
func TestDailySilence(t *testing.T) {
	r := newRig(t)
	r.silence(admin(), Request{SilenceScope: scope{Namespace: "prod"}, Daily: "22:00-06:00", Zone: "Europe/Berlin", For: 58 * time.Hour})
	for at, want := range map[string]bool{
		"03-30 12:00": false, "03-30 20:59": false, "03-30 21:00": true, "03-31 03:59": true, "03-31 04:00": false,
		"03-31 20:00": true, "04-01 21:59": true, "04-01 22:00": false, "04-02 21:00": false,
	} {
		r.now, _ = time.Parse("2006-01-02 15:04", "2030-"+at)
		if got := r.isQuiet(down("prod", "shop", "A")); got != want {
			t.Errorf("at %s UTC the silence is in force: %v, want %v", at, got, want)
		}
	}
}

func TestBadRequests(t *testing.T) {
	prod := scope{Namespace: "prod"}
	for want, request := range map[string]Request{
		"specify an application": {For: time.Hour, Reason: "r"},
		"is not a problem kind":  {SilenceScope: scope{Kind: "service-dwon"}, For: time.Hour, Reason: "r"},
		"without a port":         {SilenceScope: scope{Host: "10.0.0.1:80"}, For: time.Hour, Reason: "r"},
		"give a reason":          {SilenceScope: prod, For: time.Hour},
		"one line":               {SilenceScope: prod, For: time.Hour, Reason: "a\nb"},
		"give a duration":        {SilenceScope: prod, Reason: "r"},
		"not a time range":       {SilenceScope: prod, Daily: "22-6", Zone: "UTC", Reason: "r"},
		"is not a time zone":     {SilenceScope: prod, Daily: "22:00-24:00", Zone: "../etc", Reason: "r"},
	} {
		if _, err := newRig(t).Silence(t.Context(), admin(), request); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestSilenceNeedsTheRightToWriteAllItCovers(t *testing.T) {
	shop := scope{Namespace: "prod", Application: "shop"}
	for _, tt := range []struct {
		permission string
		scope      scope
		allowed    bool
	}{
		{"prod:* rw", scope{Namespace: "prod"}, true},
		{"prod:* r", shop, false},
		{"prod:* rw", scope{Namespace: "*"}, false},
		{"* rw", scope{Namespace: "*"}, true},
		{"* rw", scope{Kind: "member-down"}, false},
		{"prod:*:naming/* rw", scope{Namespace: "prod"}, false},
		{"prod:*:naming/* rw", scope{Namespace: "prod", Kind: "service-*"}, true},
		{"prod:g:naming/orders rw", scope{Namespace: "prod", Application: "orders"}, true},
		{"prod:g:naming/orders rw", scope{Namespace: "prod", Application: "pay"}, false},
		{"prod:g:naming/orders rw", scope{Namespace: "prod", Application: "*"}, false},
		{"prod:g:naming/providers:* rw", shop, true},
		{"prod:g:naming/providers:A rw", shop, false},
		{"prod:g:naming/shop rw", shop, false},
	} {
		r := newRig(t, down("prod", "shop", "providers:A"), down("prod", "shop", "providers:B"))
		_, err := r.Silence(t.Context(), user("alice", tt.permission), Request{SilenceScope: tt.scope, For: time.Hour, Reason: "r"})
		if tt.allowed && err != nil || !tt.allowed && !isForbidden(err) {
			t.Errorf("%s silences %+v: got %v, want allowed = %v", tt.permission, tt.scope, err, tt.allowed)
		}
	}
}

func TestSilenceNeverCoversMoreThanItsAuthorMayWrite(t *testing.T) {
	r := newRig(t)
	r.silence(user("alice", "prod:g:naming/shop rw", "prod:* r"), Request{SilenceScope: scope{Namespace: "prod", Application: "shop"}, For: time.Hour})
	var snapshot bytes.Buffer
	if err := r.State.Snapshot()(&snapshot); err != nil {
		t.Fatal(err)
	}
	r.State = NewState(nil)
	install, err := r.State.Restore(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	install()
	if !r.isQuiet(down("prod", "shop", "shop")) || r.isQuiet(down("prod", "shop", "payments")) || r.isQuiet(harmful("shop")) {
		t.Error("the silence must cover the service shop, and nothing else of the application")
	}
}

func TestUsersSeeAndEndOnlyTheirPart(t *testing.T) {
	r := newRig(t, down("prod", "shop", "shop"))
	all := r.silence(admin(), Request{SilenceScope: scope{Kind: "*"}, For: time.Hour})
	hidden := r.silence(admin(), Request{SilenceScope: scope{Namespace: "secret"}, For: time.Hour})
	own := r.silence(admin(), Request{SilenceScope: scope{Namespace: "prod", Application: "shop"}, For: time.Hour})
	alice := user("alice", "prod:g:naming/shop rw")
	if got := r.Silences(alice).Silences; len(got) != 2 || got[0].MayEnd || got[0].Covers != 1 || !got[1].MayEnd {
		t.Errorf("alice sees %+v, want the two silences of her problem", got)
	}
	if !isForbidden(r.EndSilence(t.Context(), alice, all.ID)) || !errors.Is(r.EndSilence(t.Context(), alice, hidden.ID), ErrNoSilence) {
		t.Error("alice can end the silences of others")
	}
	if err := r.EndSilence(t.Context(), alice, own.ID); err != nil {
		t.Error(err)
	}
}

func TestOneUserCannotTakeAllSilences(t *testing.T) {
	r := newRig(t)
	request := Request{SilenceScope: scope{Namespace: "prod"}, For: time.Hour, Reason: "r"}
	alice := user("alice", "prod:* rw")
	for range maxSilencesPerUser {
		r.silence(alice, request)
	}
	if _, err := r.Silence(t.Context(), alice, request); err == nil {
		t.Error("there is no limit")
	}
	r.silence(admin(), request)
	r.now = r.now.Add(time.Hour)
	r.silence(alice, request)
}

func TestResolve(t *testing.T) {
	open := []problem.Problem{down("prod", "shop", "A"), down("prod", "shop", "B"), harmful("shop"), down("dev", "shop", "A"), memberDown()}
	for _, name := range []string{"shop", "B", "a.yaml", "prod/shop", "service-down:prod/A"} {
		r := newRig(t, open...)
		resolved, err := r.Resolve(t.Context(), user("alice", "prod:* rw"), Target{Name: name, Namespace: "prod"}, "retired")
		at := r.now.UnixMilli()
		want := []problem.Resolution{
			{Time: at, By: "alice", Reason: "retired", Namespace: "prod", Group: "g", Application: "shop"}, {Time: at, By: "alice", Reason: "retired"},
		}
		got := slices.Clone(r.State.Resolutions())
		if err != nil || len(resolved.Problems) != 3 || len(got) != 2 || got[1].Config.Version != 2 {
			t.Fatalf("%s: got %+v, %+v and %v", name, resolved, got, err)
		}
		got[1].Config = nil
		if !slices.Equal(got, want) || r.decisions[0].Detail.Text != "application shop: retired" {
			t.Errorf("%s: got %+v and %+v, want %+v", name, got, r.decisions, want)
		}
	}
	for _, tt := range []struct {
		user       User
		name, want string
	}{
		{user("bob", "prod:*:naming/* rw"), "shop", "write permission"},
		{user("bob", "dev:* rw"), "shop", "has no open problem"},
		{admin(), "member-down:10.0.0.1:7848", "silence it instead"},
		{admin(), "", "specify an application"},
	} {
		r := newRig(t, open...)
		_, err := r.Resolve(t.Context(), tt.user, Target{Name: tt.name, Namespace: "prod"}, "")
		if err == nil || !strings.Contains(err.Error(), tt.want) || r.State.Snapshot() != nil {
			t.Errorf("%q: got %v, want %q and no change", tt.name, err, tt.want)
		}
	}
}

func FuzzState(f *testing.F) {
	f.Add([]byte(`{"op":"triage/silence","time":5,"silence":{"kind":"*","daily":"22:00-06:00","zone":"+08:00","grants":[{"resource":"*","action":"w"}]}}`))
	f.Add([]byte(`{"op":"triage/resolve","resolutions":[{"config":{}}]}`))
	f.Add([]byte(`{"silences":[null]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		s := NewState(func(Decision) {})
		if install, err := s.Restore(bytes.NewReader(data)); err == nil {
			install()
		}
		s.Apply(data, 0, 0)
		s.Covering(new(memberDown()), time.Unix(1, 0))
		var snapshot bytes.Buffer
		if write := s.Snapshot(); write == nil || write(&snapshot) != nil {
			return
		}
		if _, err := NewState(nil).Restore(&snapshot); err != nil {
			t.Errorf("the state cannot read its own snapshot: %v", err)
		}
	})
}

func TestOnlyAdministratorsResolveALossOfACertificate(t *testing.T) {
	at := func(member, occurrence string) problem.Problem {
		return problem.Problem{Kind: opsv1.KindCertificate, Subject: member + "/tls.cert", Local: true, Occurrence: occurrence}
	}
	r := newRig(t, at("a:1", "x"), at("b:1", "y"), at("expiring:1", ""))
	if _, err := r.Resolve(t.Context(), user("ann", "*:*:* rw"), Target{Name: "tls.cert"}, ""); !isForbidden(err) {
		t.Errorf("a user got %v, want a refusal", err)
	}
	for name, want := range map[string]int{"tls.cert": 2, "certificate:b:1/tls.cert": 1, "certificate:expiring:1/tls.cert": 0} {
		if got, err := r.Resolve(t.Context(), admin(), Target{Name: name, Namespace: "public"}, ""); len(got.Problems) != want || (err == nil) != (want > 0) {
			t.Errorf("%s: got %+v, %v; want %d problems", name, got, err, want)
		}
	}
}
