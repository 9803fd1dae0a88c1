package problem

import (
	"slices"
	"strconv"
	"testing"
)

func outage(namespace, app, service string, hosts ...string) *Problem {
	return &Problem{
		Kind: "service-down", Subject: namespace + "/" + service, Severity: Critical, Application: app, Incident: namespace + "/" + app, Hosts: hosts,
		Service: &Service{Namespace: namespace, Group: "DEFAULT_GROUP", Name: service},
		Summary: Untranslated("service " + service), AppSummary: Untranslated("application " + app),
	}
}

func summaries(incidents []Incident) (list []string) {
	for _, incident := range incidents {
		list = append(list, incident.Summary().EN)
	}
	return list
}

func TestEntriesOfAnApplicationAreOneIncident(t *testing.T) {
	version := &Problem{Kind: "harmful-version", Severity: Critical, Incident: "prod/shop", Config: &Config{Namespace: "prod"}}
	got := Incidents([]*Problem{version, outage("prod", "shop", "B"), outage("prod", "orders", "orders"), outage("prod", "shop", "A")})
	if want := []string{"application shop", "service orders"}; !slices.Equal(summaries(got), want) {
		t.Fatalf("got %q, want %q", summaries(got), want)
	}
	if services := got[0].Services(); len(services) != 2 || services[0].Name != "A" || got[1].Services() != nil {
		t.Errorf("got the services %v and %v, want A and B, and none", services, got[1].Services())
	}
}

func TestNothingCrowdsOutACriticalIncident(t *testing.T) {
	warning := outage("test", "warning", "warning")
	warning.Severity = Warning
	silenced := outage("prod", "silenced", "silenced")
	silenced.Silence = &Silence{}
	entries := []*Problem{silenced, warning}
	for i := range 500 {
		entries = append(entries, outage("dev", strconv.Itoa(i), strconv.Itoa(i)))
	}
	got := summaries(Incidents(append(entries, outage("prod", "payments", "payments"))))
	if got[1] != "service payments" || got[501] != "service warning" || got[502] != "service silenced" {
		t.Errorf("got %q … %q, want payments second, and the warning and the silenced problem last", got[:2], got[501:])
	}
}

// A record of the incident must stay critical, although the critical part has recovered.
func TestWorstEntryLeadsAfterItsRecovery(t *testing.T) {
	recovered := outage("prod", "shop", "A")
	recovered.Recovering = true
	degraded := outage("prod", "shop", "B")
	degraded.Severity = Warning
	lead := Incidents([]*Problem{degraded, recovered})[0].Lead()
	if lead != recovered {
		t.Errorf("%s leads, want %s", lead.Subject, recovered.Subject)
	}
}

func TestShared(t *testing.T) {
	after := func(p *Problem) *Problem {
		p.Config = &Config{Namespace: "public", Group: "DEFAULT_GROUP", DataID: "common.yaml", Version: 2}
		return p
	}
	// onHosts returns an application for each host, which has lost instances only there.
	onHosts := func(hosts ...string) (entries []*Problem) {
		for i, host := range hosts {
			entries = append(entries, outage("prod", strconv.Itoa(i), strconv.Itoa(i), host))
		}
		return entries
	}
	inCluster := func(name string, entries []*Problem) []*Problem {
		for _, p := range entries {
			p.Cluster = name
		}
		return entries
	}
	delayed := &Problem{Kind: "expiry-delayed", Severity: Warning, Service: &Service{Namespace: "dev", Name: "c"}}
	for _, tt := range []struct {
		name    string
		entries []*Problem
		want    string
	}{
		{"one application", []*Problem{outage("prod", "shop", "A", "h1"), outage("prod", "shop", "B", "h1")}, ""},
		{"nothing in common", []*Problem{outage("prod", "a", "a", "h1"), outage("prod", "b", "b", "h2")}, ""},
		{"a host", onHosts("h2", "h2"), "2 of 2 applications lost instances only on the host h2."},
		{"the same two hosts", []*Problem{outage("prod", "a", "a", "h1", "h2"), outage("prod", "b", "b", "h1", "h2")}, ""},
		{"a host, and losses elsewhere", []*Problem{outage("prod", "a", "a", "h1", "h2"), outage("dev", "b", "b", "h2")}, ""},
		{"a host that stands out", onHosts("h1", "h1", "h1", "h2", "h2", "h2", "h2"), "4 of 7 applications lost instances only on the host h2."},
		{
			"two hosts alike",
			onHosts("h1", "h1", "h1", "h2", "h2", "h2"),
			"3 of 6 applications lost instances only on the host h1. 3 of 6 applications lost instances only on the host h2.",
		},
		{"many hosts alike", onHosts("h1", "h1", "h1", "h2", "h2", "h2", "h3", "h3", "h3"), ""},
		{"a cluster", inCluster("east", onHosts("h1", "h2")), "2 of 2 applications lost instances in the cluster east."},
		{"a service that has not failed", append(onHosts("h1", "h1"), delayed), "2 of 2 applications lost instances only on the host h1."},
		{"a version", []*Problem{after(outage("prod", "a", "a")), after(outage("prod", "b", "b"))}, "2 of 2 applications failed after version 2 of common.yaml was published."},
		{"a namespace", []*Problem{outage("prod", "a", "a"), outage("prod", "b", "b"), outage("prod", "c", "c")}, ""},
		{
			"namespaces",
			[]*Problem{outage("prod", "a", "a"), outage("dev", "b", "b"), outage("dev", "c", "c")},
			"Affected applications: 2 in the namespace dev, 1 in the namespace prod.",
		},
	} {
		if got := Shared(Incidents(tt.entries)).EN; got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
