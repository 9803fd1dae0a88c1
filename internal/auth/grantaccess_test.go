package auth

import (
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

func TestGrantAccess(t *testing.T) {
	o := newAdmins(t)
	grant := func(user, password string, grants ...Grant) ([]phrase.Phrase, error) {
		_, warnings, err := o.GrantAccess(t.Context(), by("root"), user, password, grants)
		return warnings, err
	}
	before := snapshot(t, o.Directory)
	for name, fails := range map[string]func() ([]phrase.Phrase, error){
		"a bad permission": func() ([]phrase.Phrase, error) {
			return grant("ann", "a-long-password", Grant{"a:*:*", "r"}, Grant{"b", "r"})
		},
		"a taken name":    func() ([]phrase.Phrase, error) { return grant("eve", "a-long-password", Grant{"a:*:*", "r"}) },
		"an unknown user": func() ([]phrase.Phrase, error) { return grant("ann", "", Grant{"a:*:*", "r"}) },
	} {
		if _, err := fails(); err == nil || snapshot(t, o.Directory) != before {
			t.Errorf("%s: got %v, want an error and no change", name, err)
		}
	}

	apply(t, o.Directory, &DefineRole{Permission{Role: "user-ann", Resource: "old:*:*", Action: "rw"}})
	_, err := grant("ann", "a-long-password", Grant{"a:*:*", "rw"}, Grant{"b:*:*", "rw"})
	o.must(err)
	for range 2 {
		warnings, err := grant("ann", "", Grant{"a:*:*", "r"})
		if got := sortedGrants(o.rightsOf("ann").Grants()); err != nil || warnings != nil || !slices.Equal(got, []Grant{{"a:*:*", "r"}, {"b:*:*", "rw"}}) {
			t.Errorf("got %v, %v, %v", got, warnings, err)
		}
	}
	if warnings, err := grant("ann", "", Grant{"b:*:config/db", "r"}); err != nil || len(warnings) != 1 || !strings.Contains(warnings[0].Text, "rw b:*:*") {
		t.Errorf("within a wider permission: got %v, %v", warnings, err)
	}
}
