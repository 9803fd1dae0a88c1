package inspect

import (
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

func TestUsersSeeTheProblemsOfWhatTheyMayRead(t *testing.T) {
	service := &problem.Service{Namespace: "prod", Group: "g", Name: "orders"}
	config := &problem.Config{Namespace: "prod", Group: "g", DataID: "orders.yaml"}
	all := []problem.Problem{
		{Subject: "version", Config: config},
		{Subject: "service and version", Service: service, Config: config, WithoutConfig: &problem.Problem{Subject: "service", Service: service}},
		{Subject: "server"},
		{Subject: "logins", AdminOnly: true},
	}
	for resource, want := range map[string][]string{
		"prod:*:*":        {"version", "service and version"},
		"prod:*:naming/*": {"service"},
		"prod:*:config/*": {"version"},
		"dev:*:*":         nil,
		"*:*:naming/*":    {"service", "server"},
	} {
		rights, err := auth.NewRights([]auth.Grant{{Resource: resource, Action: "r"}})
		if err != nil {
			t.Fatal(err)
		}
		visible := New(Config{}).For(func() *auth.Rights { return rights }).problemFilter()
		var got []string
		for i := range all {
			if p := visible(&all[i]); p != nil {
				got = append(got, p.Subject)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("a reader of %s sees %q, want %q", resource, got, want)
		}
	}
}
