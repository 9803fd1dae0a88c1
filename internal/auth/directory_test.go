package auth

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// apply applies commands that must succeed.
func apply(t testing.TB, d *Directory, commands ...Command) {
	t.Helper()
	for _, c := range commands {
		if err := d.Apply(c); err != nil {
			t.Fatalf("%T: %v", c, err)
		}
	}
}

// staff returns a directory with an administrator, a reader and a writer.
func staff(t testing.TB) *Directory {
	t.Helper()
	d := NewDirectory()
	apply(t, d,
		&CreateUser{Name: "root", Hash: "h1", Admin: true},
		&CreateUser{Name: "reader", Hash: "h2"},
		&CreateUser{Name: "writer", Hash: "h3"},
		&AddRole{Role: "read-dev", User: "reader"},
		&AddRole{Role: "write-dev", User: "writer"},
		&AddPermission{Permission{Role: "read-dev", Resource: "dev:*:*", Action: "r"}},
		&AddPermission{Permission{Role: "write-dev", Resource: "dev:*:*", Action: "rw"}},
	)
	return d
}

func TestRightsFollowChanges(t *testing.T) {
	d := staff(t)
	orders := Resource{Namespace: "dev", Group: "g", Name: "orders"}
	check := func(user string, r Resource, action Action, want bool) {
		t.Helper()
		if got := d.rightsOf(user).Allow(action, r); got != want {
			t.Errorf("%s %s on %s: allowed = %v, want %v", user, action, r, got, want)
		}
	}
	check("root", orders, Read|Write, true)
	check("root", Resource{Kind: KindAdmin}, Write, true)
	check("reader", orders, Read, true)
	check("reader", orders, Write, false)
	check("writer", orders, Read|Write, true)
	check("writer", Resource{Namespace: "prod", Group: "g", Name: "orders"}, Read, false)
	check("writer", Resource{Kind: KindAdmin}, Read, false)
	check("nobody", orders, Read, false)

	// Reading and writing may come from different permissions.
	apply(t, d, &AddPermission{Permission{Role: "read-dev", Resource: "dev:g:naming/orders", Action: "w"}})
	check("reader", orders, Read|Write, true)

	apply(t, d, &DropPermission{Permission{Role: "write-dev", Resource: "dev:*:*", Action: "rw"}})
	check("writer", orders, Read, false)
	apply(t, d, &DropRole{Role: "read-dev"})
	check("reader", orders, Read, false)
	if got := d.Permissions(); len(got) != 0 {
		t.Errorf("permissions = %v, want none: the role has no users any more", got)
	}
	apply(t, d, &DeleteUser{Name: "reader"})
	if got := d.Users(); !reflect.DeepEqual(got, []string{"root", "writer"}) {
		t.Errorf("users = %v", got)
	}
}

func TestRefusedCommandsChangeNothing(t *testing.T) {
	tests := []struct {
		command Command
		reason  Reason
	}{
		{&CreateUser{Name: "root"}, Exists},
		{&SetPassword{Name: "nobody"}, NotFound},
		{&RevokeTokens{Name: "nobody"}, NotFound},
		{&DeleteUser{Name: "nobody"}, NotFound},
		{&DeleteUser{Name: "root"}, Invalid}, // the last administrator
		{&DropRole{Role: AdminRole}, Invalid},
		{&DropRole{Role: AdminRole, User: "root"}, Invalid},
		{&DropRole{Role: "none"}, NotFound},
		{&DropRole{Role: "read-dev", User: "writer"}, NotFound},
		{&AddRole{Role: "r", User: "nobody"}, NotFound},
		{&AddRole{Role: "", User: "root"}, Invalid},
		{&AddRole{Role: "read-dev", User: "reader"}, Exists},
		{&AddPermission{Permission{Role: "none", Resource: "dev:*:*", Action: "r"}}, NotFound},
		{&AddPermission{Permission{Role: "read-dev", Resource: "dev", Action: "r"}}, Invalid},
		{&AddPermission{Permission{Role: "read-dev", Resource: "dev:*:*", Action: "x"}}, Invalid},
		{&AddPermission{Permission{Role: "read-dev", Resource: "dev:*:*", Action: "r"}}, Exists},
		{&DropPermission{Permission{Role: "read-dev", Resource: "dev:*:*", Action: "w"}}, NotFound},
		{&AddAccessKey{AccessKey{ID: "k", User: "nobody"}}, NotFound},
		{&DropAccessKey{ID: "k"}, NotFound},
		{&AddToken{MachineToken{Name: "t", Grants: []Grant{{"dev", "r"}}}}, Invalid},
		{&DropToken{Name: "t"}, NotFound},
		{&MapCertificate{Subject: "CN=a", User: "nobody"}, NotFound},
		{&MapCertificate{Subject: "CN=a"}, NotFound},
	}
	d := staff(t)
	before := snapshot(t, d)
	for _, test := range tests {
		if err := d.Apply(test.command); !errors.Is(err, &Error{Reason: test.reason}) {
			t.Errorf("%T %+v: %v, want reason %d", test.command, test.command, err, test.reason)
		}
	}
	if after := snapshot(t, d); after != before {
		t.Errorf("the directory changed:\n%s\n%s", before, after)
	}
}

func snapshot(t testing.TB, d *Directory) string {
	t.Helper()
	var buf bytes.Buffer
	if err := d.Snapshot()(&buf); err != nil {
		t.Fatal(err)
	}
	return buf.String()
}

// everything returns commands of every kind.
func everything() []Command {
	return []Command{
		&CreateUser{Name: "root", Hash: "h", Admin: true},
		&CreateUser{Name: "eve", Hash: "h"},
		&CreateUser{Name: "gone", Hash: "h"},
		&SetPassword{Name: "root", Hash: "h2"},
		&RevokeTokens{Name: "eve"},
		&AddRole{Role: "a", User: "eve"},
		&AddRole{Role: "b", User: "eve"},
		&AddPermission{Permission{Role: "a", Resource: ":*:*", Action: "rw"}},
		&AddPermission{Permission{Role: "a", Resource: "x:*:*", Action: "r"}},
		&DropPermission{Permission{Role: "a", Resource: "x:*:*", Action: "r"}},
		&DropRole{Role: "b", User: "eve"},
		&AddAccessKey{AccessKey{ID: "k1", Secret: "s", User: "eve"}},
		&AddAccessKey{AccessKey{ID: "k2", Secret: "s", User: "gone", Region: "r"}},
		&DropAccessKey{ID: "k1"},
		&AddToken{MachineToken{Name: "ci", Hash: HashToken("x"), Grants: []Grant{{"dev:*:*", "r"}}, Created: 1, Expires: 2}},
		&AddToken{MachineToken{Name: "old", Hash: HashToken("y")}},
		&DropToken{Name: "old"},
		&MapCertificate{Subject: "CN=eve", User: "eve"},
		&AddSigningKey{SigningKey{ID: "1", Secret: []byte("s1"), Created: 1}},
		&AddSigningKey{SigningKey{ID: "2", Secret: []byte("s2"), Created: 2}},
		&AddSigningKey{SigningKey{ID: "3", Secret: []byte("s3"), Created: 3}},
		&DeleteUser{Name: "gone"},
		&CreateUser{Name: "bob", Hash: "h"},
		&AddRole{Role: "c", User: "bob"},
		&AddPermission{Permission{Role: "c", Resource: "c:*:*", Action: "r"}},
		&LeaveRole{Role: "c", User: "bob"},
		&RemoveUser{Name: "bob"},
		&Revoke{Fingerprints: []string{"00"}},
		&Convert{},
		&Record{Revoked: []string{"01"}, Creators: map[string]string{"02": "eve"}, records: records{FormerOwners: []FormerOwner{{"01", "bob"}}}},
		&AddLogout{User: "eve", Logout: Logout{ID: "a", Generation: 2, Expires: 9}, Now: 1, MaxOfUser: 2, Max: 3},
		&KeepLogouts{User: "root", Logouts: []Logout{{ID: "b", Generation: 2, Expires: 4}}},
		&DropExpiredLogouts{Before: 5},
	}
}

// TestReplayGivesTheSameDirectory applies commands, their encoded forms and a
// snapshot, and compares the three directories.
func TestReplayGivesTheSameDirectory(t *testing.T) {
	direct := NewDirectory()
	replayed := NewDirectory()
	restored := NewDirectory()
	for _, c := range everything() {
		change := Change{command.Instant{Wall: 7}, command.Cause{Kind: command.CauseRequest, Actor: "root"}, c}
		data, err := EncodeChange(change)
		if err != nil || !strings.HasPrefix(command.Name(data), CommandPrefix) {
			t.Fatalf("EncodeChange(%T) = %s, %v", c, data, err)
		}
		decoded, err := DecodeChange(data)
		if err != nil || !reflect.DeepEqual(decoded, change) {
			t.Fatalf("DecodeChange(%s) = %+v, %v", data, decoded, err)
		}
		apply(t, direct, c)
		apply(t, replayed, decoded.Command)
	}
	want := snapshot(t, direct)
	if got := snapshot(t, replayed); got != want {
		t.Errorf("replayed:\n%s\nwant:\n%s", got, want)
	}
	install, err := restored.Restore(strings.NewReader(want))
	if err != nil {
		t.Fatal(err)
	}
	install()
	if got := snapshot(t, restored); got != want {
		t.Errorf("restored:\n%s\nwant:\n%s", got, want)
	}
	if !restored.hasAdmin() || !restored.IsAdmin("root") || restored.rightsOf("eve") == nil {
		t.Error("the restored directory lacks rights")
	}
	if _, ok := restored.signingKey("1"); ok {
		t.Error("the oldest signing key still verifies after two rotations")
	}
}

func TestDescriptionsHaveNoSecrets(t *testing.T) {
	for _, c := range append(everything(), &CreateUser{Name: "a", Hash: "SECRET"}, &SetPassword{Name: "a", Hash: "SECRET"},
		&AddAccessKey{AccessKey{ID: "k", Secret: "SECRET"}}, &AddSigningKey{SigningKey{ID: "k", Secret: []byte("SECRET")}}) {
		described := Describe(c)
		text := described.Text + string(described.Code)
		if strings.Contains(text, "SECRET") || strings.HasPrefix(text, "*auth.") {
			t.Errorf("Describe(%T) = %q", c, text)
		}
	}
}

func TestListsHideSecrets(t *testing.T) {
	d := NewDirectory()
	apply(t, d, everything()...)
	for _, k := range d.AccessKeys() {
		if k.Secret != "" {
			t.Errorf("AccessKeys contains the secret of %s", k.ID)
		}
	}
	for _, token := range d.MachineTokens() {
		if token.Hash != nil {
			t.Errorf("MachineTokens contains the hash of %s", token.Name)
		}
	}
	for _, k := range d.SigningKeys() {
		if k.Secret != nil {
			t.Errorf("SigningKeys contains the secret of %s", k.ID)
		}
	}
	if key, ok := d.signingKey(""); !ok || key.Secret == nil {
		t.Error("SigningKeys removed the secrets from the directory")
	}
}

func FuzzDecodeChange(f *testing.F) {
	for _, c := range everything() {
		data, err := EncodeChange(Change{Command: c})
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Add([]byte(`{"op":"auth/unknown","body":{}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := DecodeChange(data)
		if err != nil {
			return
		}
		again, err := EncodeChange(c)
		if err != nil {
			t.Fatal(err)
		}
		if decoded, err := DecodeChange(again); err != nil || !reflect.DeepEqual(decoded, c) {
			t.Errorf("%s decodes to %+v, its own form to %+v, %v", data, c, decoded, err)
		}
		_ = NewDirectory().Apply(c.Command) // may return an error, but must not panic
	})
}
