package auth

import (
	"slices"
	"strings"
	"testing"
)

func directoryWith(t *testing.T, commands ...Command) *Directory {
	t.Helper()
	d := NewDirectory()
	for _, c := range commands {
		if err := d.Apply(c); err != nil {
			t.Fatalf("%T: %v", c, err)
		}
	}
	return d
}

func TestOnlyItsOwnPermissionAllowsFollowing(t *testing.T) {
	follow := Resource{Kind: KindFollow}
	for resource, want := range map[string]bool{"follow": true, "*": false, "*:*": false, "*:*:*": false, "follow:*": false} {
		rights, err := NewRights([]Grant{{Resource: resource, Action: "rw"}})
		if err != nil {
			t.Fatal(err)
		}
		if got := rights.Allow(Read, follow); got != want {
			t.Errorf("%s allows following: %v, want %v", resource, got, want)
		}
		if want && (rights.InNamespace("public") || rights.Allow(Read, Resource{Kind: KindAdmin})) {
			t.Errorf("%s allows more than following", resource)
		}
	}
	if allData.Allow(Read, follow) {
		t.Error("a token of Nacos allows following")
	}
}

func TestFollowKeepsWhatBelongsToTheSite(t *testing.T) {
	leaked := MachineToken{Name: "leaked", Hash: []byte("1"), Grants: []Grant{{Resource: "*", Action: "r"}}}
	primary := directoryWith(t,
		&AddSigningKey{SigningKey{ID: "east"}},
		&CreateUser{Name: "root", Hash: "east", Admin: true},
		&CreateUser{Name: "nacos", Hash: "east"}, // no administrator there
		&AddAccessKey{AccessKey{ID: "key", User: "nacos"}},
		&SyncUser{Name: "eve", Source: SourceLDAP, Roles: []string{"dev"}},
		&AddPermission{Permission{Role: "dev", Resource: "dev:*", Action: "r"}},
		&AddToken{leaked},
	)
	follower := directoryWith(t,
		&AddSigningKey{SigningKey{ID: "west"}},
		&CreateUser{Name: "nacos", Hash: "west", Admin: true},
		&CreateUser{Name: "old", Hash: "west"},
		&SyncUser{Name: "will", Source: SourceLDAP, Roles: []string{"dev"}},
		&Revoke{Fingerprints: []string{leaked.fingerprint()}},
	)
	want := []Difference{
		{Kind: "permission", Name: "r dev:* of dev", After: true},
		{Kind: "role", Name: "ROLE_ADMIN of root", After: true},
		{Kind: "user", Name: "old", Before: true},
		{Kind: "user", Name: "root", After: true},
	}
	if got := follower.Differences(primary.Shared(), "nacos"); !slices.Equal(got, want) {
		t.Errorf("differences:\n got %v\nwant %v", got, want)
	}
	follower.Follow(primary.Shared(), "nacos")
	if got := follower.Users(); !slices.Equal(got, []string{"nacos", "root", "will"}) {
		t.Errorf("users: %v", got)
	}
	if admin, _ := follower.user("nacos"); admin.Hash != "west" || !follower.IsAdmin("nacos") {
		t.Errorf("the local administrator has changed: %+v", admin)
	}
	if keys := follower.SigningKeys(); len(keys) != 1 || keys[0].ID != "west" {
		t.Errorf("signing keys: %v", keys)
	}
	if !follower.rightsOf("will").Allow(Read, Resource{Namespace: "dev"}) {
		t.Error("the external user lacks the permission of its role")
	}
	if len(follower.MachineTokens())+len(follower.AccessKeys()) > 0 {
		t.Error("a revoked token is valid again, or the key of a plain user is that of an administrator")
	}
	if again := follower.Differences(primary.Shared(), "nacos"); len(again) > 0 {
		t.Errorf("differences after the copy: %v", again)
	}
}

func TestFollowedAccountsAreReadOnly(t *testing.T) {
	d := directoryWith(t, &CreateUser{Name: "nacos", Admin: true}, &CreateUser{Name: "ann"}, &SyncUser{Name: "eve", Source: SourceLDAP, Roles: []string{"dev"}})
	d.SetFollowing(Following{Primary: "east", Admin: "nacos"})
	for _, c := range []Command{
		&CreateUser{Name: "bob"}, &SetPassword{Name: "ann"}, &RevokeTokens{Name: "ann"}, &RemoveUser{Name: "ann"}, &RemoveUser{Name: "nacos"},
		&AddRole{Role: AdminRole, User: "ann"}, &AddToken{}, &DropToken{}, &AddAccessKey{}, &DefineRole{}, &MapCertificate{},
	} {
		if err := d.Apply(c); err == nil || !strings.Contains(err.Error(), "primary site east") {
			t.Errorf("%T: got %v, want a refusal that names the primary", c, err)
		}
	}
	for _, c := range []Command{
		&SetPassword{Name: "nacos"}, &AddSigningKey{}, &SyncUser{Name: "will", Source: SourceLDAP}, &RevokeTokens{Name: "eve"}, &RemoveUser{Name: "eve"},
	} {
		if err := d.Apply(c); err != nil {
			t.Errorf("%T: %v", c, err)
		}
	}
}
