package transfer

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// fakeServer answers reads by their paths, and appends the bodies of changes to changes.
func fakeServer(answers map[string]string, changes *[]string) *admin.Server {
	return admin.New("fake", func(_ context.Context, r admin.Request) ([]byte, error) {
		if r.Method != http.MethodGet {
			*changes = append(*changes, string(r.Body))
			return nil, nil
		}
		if answer, ok := answers[r.Path]; ok {
			return []byte(answer), nil
		}
		if r.Path == "/rollcall/v1/revocation" {
			return []byte(`{"known":true}`), nil
		}
		return nil, &admin.RequestError{Status: http.StatusNotFound, UnknownPath: true, Err: fmt.Errorf("no path %s", r.Path)}
	})
}

func TestLDAPUsersAreLeftOut(t *testing.T) {
	var changes []string
	from := fakeServer(map[string]string{
		"/nacos/v1/ns/operator/metrics": `{"status":"UP"}`,
		"/nacos/v1/auth/users":          `{"totalCount":2,"pageItems":[{"username":"LDAP_alice","password":"a"},{"username":"bob","password":"b"}]}`,
		"/nacos/v1/auth/roles":          `{"totalCount":2,"pageItems":[{"username":"LDAP_alice","role":"ROLE_ADMIN"},{"username":"bob","role":"dev"}]}`,
		"/nacos/v1/auth/permissions":    `{"totalCount":0}`,
	}, &changes)
	to := fakeServer(map[string]string{
		"/rollcall/v1/self": `{"auth":true,"admin":true}`, "/rollcall/v1/users": `{}`, "/rollcall/v1/permissions": `{}`,
	}, &changes)
	r := &run{from: from, to: to, report: Report{Compared: make(map[string]int)}}
	if err := r.accounts(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	if want := []string{"name=bob&passwordHash=b", "role=dev&user=bob"}; !slices.Equal(changes, want) {
		t.Errorf("changes %q, want %q", changes, want)
	}
	if left := r.report.LeftOut; len(left) != 1 || left[0].Name != "LDAP_alice" {
		t.Errorf("left out %v, want LDAP_alice", left)
	}
}

func TestUnknownRevocationsAreLeftOut(t *testing.T) {
	var changes []string
	r := &run{to: fakeServer(map[string]string{"/rollcall/v1/revocation": `{"known":false}`}, &changes), report: Report{Compared: make(map[string]int)}}
	if leftOut, err := r.users(t.Context(), []admin.User{{Name: "bob", Hash: "b"}}, nil); err != nil || !leftOut["bob"] || len(changes) > 0 {
		t.Errorf("got %v, %v, and the changes %q", leftOut, err, changes)
	}
}

// Nacos keeps the roles of a user that was deleted.
func TestRolesOfDeletedUsersAreIgnored(t *testing.T) {
	var changes []string
	from := fakeServer(map[string]string{
		"/nacos/v1/ns/operator/metrics": `{"status":"UP"}`,
		"/nacos/v1/auth/users":          `{"totalCount":0}`,
		"/nacos/v1/auth/roles":          `{"totalCount":1,"pageItems":[{"username":"leaver","role":"dev"}]}`,
		"/nacos/v1/auth/permissions":    `{"totalCount":1,"pageItems":[{"role":"dev","resource":"dev:*:*","action":"r"}]}`,
	}, &changes)
	to := fakeServer(map[string]string{
		"/rollcall/v1/self": `{"auth":true,"admin":true}`, "/rollcall/v1/users": `{}`, "/rollcall/v1/permissions": `{}`,
	}, &changes)
	r := &run{from: from, to: to, report: Report{Compared: make(map[string]int)}}
	if err := r.accounts(t.Context(), nil); err != nil || len(changes)+len(r.report.LeftOut) > 0 {
		t.Errorf("changes %q, left out %v, error %v; want none", changes, r.report.LeftOut, err)
	}
}
