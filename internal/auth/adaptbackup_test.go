package auth

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// adapted returns the section that a restore of backup stores for dir.
func adapted(t *testing.T, dir *Directory, backup string) string {
	t.Helper()
	var section strings.Builder
	wantOK(t, "adapt the backup", StateMachine{Directory: dir}.AdaptBackup(strings.NewReader(backup))(&section))
	return section.String()
}

func loadSection(t *testing.T, dir *Directory, section string) {
	t.Helper()
	install, err := dir.Restore(strings.NewReader(section))
	if err != nil {
		t.Fatal(err)
	}
	install()
}

func TestRestoreStoresRevocationsWithTheData(t *testing.T) {
	r := newRig(t)
	ctx, cause := t.Context(), command.Cause{}
	a := NewAccounts(r.dir, directLog{r.dir}, func() time.Time { return r.time })
	tokens := map[string]string{"eve": r.login(t, "eve", "eve-password").Token}
	for _, name := range []string{"leaked", "meanwhile", "kept"} {
		token, _, err := a.CreateToken(ctx, cause, name, []Grant{{"*", "r"}}, 0)
		wantOK(t, "create a token", err)
		tokens[name] = token
	}
	wantValid := func(want bool, names ...string) {
		t.Helper()
		for _, name := range names {
			if _, err := r.Identify(Credentials{Token: tokens[name]}); (err == nil) != want {
				t.Errorf("the token of %s: got %v, want valid = %t", name, err, want)
			}
		}
	}
	backup := snapshot(t, r.dir)
	if got := adapted(t, r.dir, backup); got != backup {
		t.Errorf("without a revocation, the restore stores\n%s\nwant\n%s", got, backup)
	}
	_, err := a.SetPassword(ctx, cause, "root", "a new password")
	wantOK(t, "revoke", errors.Join(err, a.DeleteToken(ctx, cause, "leaked"), a.DeleteUser(ctx, cause, "eve")))
	section := adapted(t, r.dir, backup)
	wantOK(t, "revoke during the restore", a.DeleteToken(ctx, cause, "meanwhile"))

	loadSection(t, r.dir, section) // a server that stops now has only this
	wantValid(false, "leaked", "eve")
	wantValid(true, "kept")
	r.login(t, "root", "a new password")

	notes, err := a.KeepRevoked(ctx, cause)
	wantOK(t, "KeepRevoked", err)
	wantValid(false, "meanwhile")
	for _, part := range []string{`token "leaked"`, `token "meanwhile"`, `user "eve" was deleted`} {
		if strings.Count(strings.Join(notes, "\n"), part) != 1 {
			t.Errorf("got the notes %q, want one about %s", notes, part)
		}
	}
}

func TestRestoreStoresLogoutsWithTheData(t *testing.T) {
	b := newBrowsers(t)
	ended, other := b.open("eve"), b.open("eve")
	backup := snapshot(t, b.dir)
	b.must(b.logOut(ended))
	loadSection(t, b.dir, adapted(t, b.dir, backup))
	b.wantValid(false, ended)
	b.wantValid(true, other)
}

// observedLog calls observe whenever the accounts use the log.
type observedLog struct {
	directLog
	observe func()
}

func (l observedLog) Propose(ctx context.Context, data []byte) (any, error) {
	l.observe()
	return l.directLog.Propose(ctx, data)
}

func TestRevocationDuringARestoreWaitsForIt(t *testing.T) {
	r := newRig(t)
	ctx, cause := t.Context(), command.Cause{}
	var paused atomic.Bool
	log := observedLog{directLog{r.dir}, func() {
		if paused.Load() {
			t.Error("a change was stored during the pause")
		}
		if r.dir.changing.TryLock() {
			r.dir.changing.Unlock()
			t.Error("a restore could begin during a change")
		}
	}}
	a := NewAccounts(r.dir, log, func() time.Time { return r.time })
	token, _, err := a.CreateToken(ctx, cause, "leaked", []Grant{{"*", "r"}}, 0)
	wantOK(t, "create a token", err)
	backup := snapshot(t, r.dir)

	resume := StateMachine{Directory: r.dir}.PauseChanges()
	paused.Store(true)
	section := adapted(t, r.dir, backup)
	revoked := make(chan error)
	go func() { revoked <- a.DeleteToken(ctx, cause, "leaked") }()
	loadSection(t, r.dir, section)
	paused.Store(false)
	resume()
	wantOK(t, "revoke", <-revoked)
	if _, err := r.Identify(Credentials{Token: token}); err == nil { // a server that stops now has only this
		t.Error("the token is valid after its revocation was acknowledged")
	}
}

func TestOnlyABackupNamesItsSite(t *testing.T) {
	r := newRig(t)
	m := StateMachine{Directory: r.dir, Site: func() Site { return Site{Name: "east"} }}
	var backup, compared strings.Builder
	wantOK(t, "write", errors.Join(m.Backup()(&backup), m.Comparable()(&compared)))
	if want := snapshot(t, r.dir); compared.String() != want || !strings.Contains(backup.String(), `"site":"east"`) {
		t.Errorf("members compare\n%s\nand the backup is\n%s", &compared, &backup)
	}
}

func TestTakenAccountsReviveNoAccess(t *testing.T) {
	ctx, cause := t.Context(), command.Cause{}
	ofPrimary := Restore{Server: "west", Maker: "east", Made: 1, Saved: 2}
	permission := Permission{Role: "team", Resource: "prod:*:*", Action: "r"}
	// newSite returns accounts with three administrators, who were created at a time.
	newSite := func(created uint64) *Accounts {
		dir := NewDirectory()
		for _, name := range []string{"root", "carol", "dave"} {
			apply(t, dir, &CreateUser{Name: name, Hash: quickHash(t, "a password"), Generation: created}, &AddRole{Role: AdminRole, User: name})
		}
		apply(t, dir, &AddRole{Role: "team", User: "dave"}, &AddPermission{Permission: permission}, &AddAccessKey{AccessKey{ID: "key", User: "carol"}})
		return NewAccounts(dir, directLog{dir}, time.Now)
	}
	restore := func(a *Accounts, r Restore, backup string) string {
		a.ExpectRestore(r)
		loadSection(t, a.Directory, adapted(t, a.Directory, backup))
		_, err := a.KeepRevoked(ctx, cause)
		wantOK(t, "KeepRevoked", err)
		return fmt.Sprint(a.Users(), a.document().usersOf(AdminRole), len(a.Permissions()))
	}
	const ended, whole = "[dave root] [root] 0", "[carol dave root] [carol dave root] 1"
	east := newSite(1)
	backup := snapshot(t, east.Directory)
	wantOK(t, "revoke", errors.Join(east.DeleteUser(ctx, cause, "carol"), east.DropRole(ctx, cause, AdminRole, "dave")))
	wantOK(t, "revoke", east.DropPermission(ctx, cause, permission))
	for _, tt := range []struct {
		name    string
		inDoubt bool
		backup  string
		want    string
	}{
		{"the primary's backup", false, backup, ended},
		{"on hold", true, backup, whole},
		{"other people of the same names", false, snapshot(t, newSite(2).Directory), whole},
	} {
		dir := NewDirectory()
		dir.Follow(east.Shared(), "root")
		r := ofPrimary
		r.InDoubt = tt.inDoubt
		if got := restore(NewAccounts(dir, directLog{dir}, time.Now), r, tt.backup); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}

	west := NewDirectory()
	west.Follow(east.Shared(), "root")
	apply(t, west, &SyncUser{Name: "carol", Source: SourceOIDC, Subject: "1", Generation: 3, Roles: []string{"team"}})
	if got := restore(NewAccounts(west, directLog{west}, time.Now), ofPrimary, backup); got != ended {
		t.Errorf("a company account has taken the name of the deleted user: got %s, want %s", got, ended)
	}

	apply(t, east.Directory, &CreateUser{Name: "erin", Hash: quickHash(t, "a password")}, &AddRole{Role: AdminRole, User: "erin"})
	wantOK(t, "delete the last administrator of the backup", east.DeleteUser(ctx, cause, "root"))
	if got, want := restore(east, ofPrimary, backup), "[dave erin] [erin] 0"; got != want {
		t.Errorf("without an administrator: got %s, want %s", got, want)
	}
}
