package auth

import (
	"context"
	"errors"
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
