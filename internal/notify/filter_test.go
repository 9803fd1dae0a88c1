package notify

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/problem"
)

func TestWhatTargetsWant(t *testing.T) {
	of := func(kind string, severity problem.Severity, namespace, app string) *problem.Problem {
		return &problem.Problem{Kind: kind, Severity: severity, Application: app, Service: &problem.Service{Namespace: namespace, Name: "s"}}
	}
	candidates := []struct {
		name string
		p    *problem.Problem
	}{
		{"shop", of("service-down", problem.Critical, "prod", "shop")},
		{"pay", of("service-degraded", problem.Warning, "prod", "pay/eu")},
		{"dev", of("service-down", problem.Critical, "dev", "shop")},
		{"note", of("service-shrunk", problem.Note, "prod", "shop")},
		{"server", &problem.Problem{Kind: "member-down", Severity: problem.Critical}},
	}
	list := func(values ...string) []string { return values }
	for _, tt := range []struct {
		target Target
		want   string
	}{
		{Target{}, "shop pay dev server changes"},
		{Target{Namespaces: list("*")}, "shop pay dev server changes"},
		{Target{Namespaces: list("prod")}, "shop pay changes"},
		{Target{Namespaces: list("prod", "(server)")}, "shop pay server changes"},
		{Target{ExceptNamespaces: list("dev")}, "shop pay server changes"},
		{Target{ExceptNamespaces: list("*")}, "server"},
		{Target{ExceptNamespaces: list("(server)")}, "shop pay dev changes"},
		{Target{Severities: list("critical")}, "shop dev server"},
		{Target{Severities: list("note"), Kinds: list("*", "config-changed")}, "note changes"},
		{Target{Applications: list("pay*")}, "pay"},
		{Target{Applications: list("shop"), Namespaces: list("prod", "(server)")}, "shop server"},
		{Target{ExceptApplications: list("shop")}, "pay server changes"},
		{Target{Kinds: list("service-*")}, "shop pay dev"},
		{Target{Kinds: list("service-shrunk", "services-unlisted")}, "note"},
		{Target{ExceptKinds: list("config-changed", "member-*")}, "shop pay dev"},
	} {
		var got []string
		for _, c := range candidates {
			if tt.target.wantsProblem(c.p) {
				got = append(got, c.name)
			}
		}
		if tt.target.wantsChanges() && tt.target.wantsNamespace("prod") {
			got = append(got, "changes")
		}
		if faults := tt.target.filterFaults(); strings.Join(got, " ") != tt.want || faults != nil {
			t.Errorf("%+v wants %q and has the faults %q, want %q", tt.target, got, faults, tt.want)
		}
	}
}

func TestEveryKindIsAccepted(t *testing.T) {
	for _, kind := range problem.Kinds() {
		if faults := (&Target{Kinds: []string{kind.Name}}).filterFaults(); faults != nil {
			t.Error(faults)
		}
	}
}

func TestOutagesIncludeTheUnlistedOnes(t *testing.T) {
	unlisted := &problem.Problem{Kind: "services-unlisted", Severity: problem.Critical, Service: &problem.Service{Namespace: "prod", Name: "first"}}
	if target := (&Target{Kinds: []string{"service-down"}, Applications: []string{"shop"}}); !target.wantsProblem(unlisted) {
		t.Errorf("%+v is not told that the list lacks outages", target)
	}
}
