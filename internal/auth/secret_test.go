package auth

import (
	"bytes"
	"errors"
	"testing"
)

func TestNoWildcardIncludesSecrets(t *testing.T) {
	for resource, want := range map[string]bool{
		"*": false, "prod:*": false, "prod:*:*": false, "*:*:config/*": false, "follow": false, "prod:*:drain/*": false,
		"prod:*:secret/other.yaml": false, "test:*:secret/*": false,
		"prod:*:secret/shop:a.yaml": true, "prod:G:secret/shop:*": true, "*:*:secret/*": true,
	} {
		rights, err := NewRights([]Grant{{Resource: resource, Action: "rw"}})
		if err != nil {
			t.Fatal(err)
		}
		if got := rights.Allow(Read, SecretOf("prod", "G", "shop:a.yaml")); got != want {
			t.Errorf("%s opens: got %t, want %t", resource, got, want)
		}
		if want && rights.AllowSome(Read, Resource{Kind: KindConfig}) {
			t.Errorf("%s also reads configurations", resource)
		}
	}
}

type withOldFollower struct{ Sealing }

func (withOldFollower) CheckSealing() error { return errors.New("a follower runs v1.4") }

func TestGrantOfSecretAwaitsFollowers(t *testing.T) {
	o := newAdmins(t)
	o.UseSealing(withOldFollower{})
	_, _, err := o.GrantAccess(t.Context(), by("root"), "ann", "a-long-password", []Grant{{"prod:G:secret/db", "r"}})
	if err == nil || o.HasUser("ann") {
		t.Errorf("got %v, want an error and no change", err)
	}
}

// v1.4 puts these commands into the log, and refuses them when it applies them.
func TestSecretFromV14StaysRefused(t *testing.T) {
	p := Permission{Role: "app", Resource: "prod:G:secret/db", Action: "r"}
	token := MachineToken{Name: "app", Hash: []byte("hash"), Grants: []Grant{{"prod:*:*", "r"}, {p.Resource, p.Action}}}
	for _, c := range []Command{&AddPermission{p}, &DefineRole{p}, &AddToken{token}} {
		m := StateMachine{Directory: NewDirectory(), Changed: func(Change) {}}
		apply(t, m.Directory, &DefineRole{Permission{Role: "app", Resource: "prod:*:*", Action: "r"}})
		data, err := EncodeChange(Change{Command: c})
		if err != nil {
			t.Fatal(err)
		}
		before := snapshot(t, m.Directory)
		old := bytes.Replace(data, []byte(secretSuffix+`"`), []byte(`"`), 1)
		if result := m.Apply(old, 0, 0); result.Err == nil || result.Unreadable || snapshot(t, m.Directory) != before {
			t.Errorf("%s: got %+v, want a refusal and no change", old, result)
		}
		if result := m.Apply(data, 0, 0); result.Err != nil || snapshot(t, m.Directory) == before {
			t.Errorf("%s: got %+v, want a change", data, result)
		}
	}
}
