package auth

import (
	"context"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// slowLog calls other, if set, before it applies the creation of a user.
type slowLog struct {
	dir   *Directory
	other func()
}

func (l *slowLog) Propose(ctx context.Context, data []byte) (any, error) {
	if command.Name(data) == "auth/create-user" && l.other != nil {
		other := l.other
		l.other = nil
		other()
	}
	return directLog{l.dir}.Propose(ctx, data)
}

// TestMembersCreateOneAdministrator checks that only one of two members that start at the same
// time creates the administrator.
func TestMembersCreateOneAdministrator(t *testing.T) {
	dir := NewDirectory()
	initialize := func(other func()) bool {
		t.Helper()
		created, err := NewAccounts(dir, &slowLog{dir, other}, time.Now).Initialize(t.Context(), "nacos", "a-long-password")
		if err != nil {
			t.Fatal(err)
		}
		return created
	}
	faster := false
	slower := initialize(func() { faster = initialize(nil) })
	if !faster || slower {
		t.Errorf("the first member created the administrator: %t, the second: %t; want the first only", faster, slower)
	}
}

// TestResetAdminWithAnotherSpelling resets the password of an administrator whose name is given
// in another Unicode form than the stored one.
func TestResetAdminWithAnotherSpelling(t *testing.T) {
	dir := NewDirectory()
	if err := dir.Apply(&CreateUser{Name: "über", Hash: "x", Admin: true}); err != nil {
		t.Fatal(err)
	}
	if err := NewAccounts(dir, &slowLog{dir: dir}, time.Now).ResetAdmin(t.Context(), "u\u0308ber", "a-long-password"); err != nil {
		t.Error(err)
	}
}

// TestNameOfAdministratorIsTaken checks that Initialize fails if a user without rights has the
// name of the first administrator.
func TestNameOfAdministratorIsTaken(t *testing.T) {
	dir := NewDirectory()
	if err := dir.Apply(&CreateUser{Name: "nacos", Hash: "x", Generation: 1}); err != nil {
		t.Fatal(err)
	}
	if _, err := NewAccounts(dir, &slowLog{dir: dir}, time.Now).Initialize(t.Context(), "nacos", "a-long-password"); err == nil {
		t.Error("got no error, but there is no administrator")
	}
}
