package auth

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// admins has the administrators root and bob, and the user eve.
type admins struct {
	*Accounts
	*testing.T
}

func newAdmins(t *testing.T) admins {
	r := newRig(t)
	apply(t, r.dir, &CreateUser{Name: "bob", Hash: "h", Admin: true})
	return admins{NewAccounts(r.dir, directLog{r.dir}, r.now), t}
}

func by(user string) command.Cause { return command.Cause{Actor: user} }

func (o admins) must(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

func (o admins) token(creator, name, resource string) {
	o.Helper()
	_, _, err := o.CreateToken(o.Context(), by(creator), name, []Grant{{resource, "rw"}}, 0)
	o.must(err)
}

func (o admins) wantTokens(want string) {
	o.Helper()
	var got []string
	for _, t := range o.MachineTokens() {
		got = append(got, t.Name+" of "+t.Creator)
	}
	if strings.Join(got, ", ") != want {
		o.Errorf("got the tokens %q, want %q", got, want)
	}
}

// forget fills the record of revocations.
func (o admins) forget() {
	c := &Revoke{}
	for n := range maxRevoked {
		c.Fingerprints = append(c.Fingerprints, strconv.Itoa(n))
	}
	o.must(o.Apply(c))
}

// overtakenLog calls other once, before the command with the number at.
type overtakenLog struct {
	directLog
	at    int
	other func()
}

func (l *overtakenLog) Propose(ctx context.Context, data []byte) (any, error) {
	if l.at--; l.at == -1 {
		l.other()
	}
	return l.directLog.Propose(ctx, data)
}

func TestCreatorLeavesOnlyAfterADecision(t *testing.T) {
	for _, keepsAccount := range []bool{false, true} {
		for fate, want := range map[Fate]string{"": "bobs of bob, roots of root", FateKeep: "bobs of root, roots of root", FateDelete: "roots of root"} {
			o := newAdmins(t)
			o.token("bob", "bobs", "*")
			o.token("root", "roots", "*")
			_, err := o.CreateAccessKey(t.Context(), by("bob"), "root", "")
			o.must(err)
			_, err = o.Dismiss(t.Context(), by("root"), Dismissal{User: "bob", KeepsAccount: keepsAccount, Credentials: fate})
			if isUndecided := fate == ""; (err != nil) != isUndecided || o.IsAdmin("bob") != isUndecided || (len(o.AccessKeys()) == 0) != (fate == FateDelete) {
				t.Errorf("%q: got %v, with the keys %v", fate, err, o.AccessKeys())
			}
			o.wantTokens(want)
		}
	}
}

func TestLeavingNeedsNoDecision(t *testing.T) {
	o := newAdmins(t)
	o.token("root", "roots", "*")
	_, _, err := o.CreateToken(t.Context(), by("bob"), "expired", []Grant{{"*", "r"}}, time.Nanosecond)
	o.must(err)
	_, err = o.CreateAccessKey(t.Context(), by("bob"), "bob", "")
	o.must(err)
	o.must(o.DeleteUser(t.Context(), by("root"), "bob"))

	o.token("", "old", "*")
	o.must(o.DeleteUser(t.Context(), by("root"), "eve"))
}

func TestUnaskedDismissalKeepsTheCreator(t *testing.T) {
	o := newAdmins(t)
	o.token("bob", "bobs", "*")
	o.must(o.DeleteUser(t.Context(), by("root"), "bob"))
	o.wantTokens("bobs of bob")
}

func TestUnknownCreatorStopsNothing(t *testing.T) {
	o := newAdmins(t)
	o.token("", "old", "*")
	outcome, err := o.Dismiss(t.Context(), by("root"), Dismissal{User: "bob"})
	if err != nil || len(outcome.Warnings) != 1 || !strings.Contains(outcome.Warnings[0].Text, "token:old") {
		t.Errorf("got %+v, %v", outcome, err)
	}
	o.wantTokens("old of ")
}

func TestRefusedDismissalKeepsCredentials(t *testing.T) {
	o := newAdmins(t)
	o.must(o.DeleteUser(t.Context(), by("root"), "bob"))
	o.token("root", "roots", "*")
	_, err := o.Dismiss(t.Context(), by("root"), Dismissal{User: "root", Credentials: FateDelete})
	wantReason(t, "the last administrator", err, Invalid)
	o.wantTokens("roots of root")
}

func TestTokenOfALeavingCreator(t *testing.T) {
	for at := range 2 {
		o := newAdmins(t)
		other := NewAccounts(o.Directory, o.log, o.now)
		o.log = &overtakenLog{directLog{o.Directory}, at, func() { o.must(other.DeleteUser(t.Context(), by("root"), "bob")) }}
		_, _, err := o.CreateToken(t.Context(), by("bob"), "late", []Grant{{"*", "rw"}}, 0)
		wantReason(t, "a creation that the deletion overtakes", err, Forbidden)
		o.wantTokens("")
	}
	o := newAdmins(t)
	other := admins{NewAccounts(o.Directory, o.log, o.now), t}
	o.log = &overtakenLog{directLog{o.Directory}, 0, func() { other.token("bob", "late", "*") }}
	o.must(o.DeleteUser(t.Context(), by("root"), "bob"))
	o.wantTokens("")
}

func TestFollowerKnowsCreators(t *testing.T) {
	primary, follower := newAdmins(t), newAdmins(t)
	primary.token("bob", "bobs", "*")
	follower.SetFollowing(Following{Primary: "east", Admin: "root"})
	follower.Follow(primary.Shared(), "root")
	if _, err := follower.Dismiss(t.Context(), by("root"), Dismissal{User: "bob"}); err == nil {
		t.Error("the follower has no objection")
	}
	_, err := follower.Dismiss(t.Context(), by("root"), Dismissal{User: "bob", Credentials: FateDelete})
	follower.must(err)
	follower.Follow(primary.Shared(), "root")
	follower.wantTokens("")
}

// idle reports that no credential is in use.
type idle struct{ Clients }

func (idle) Uses(_ context.Context, keys []string) (Uses, error) {
	uses := Uses{ByKey: map[string]*opsv1.KeyUse{}}
	for _, key := range keys {
		uses.ByKey[key] = &opsv1.KeyUse{State: opsv1.KeyUnused}
	}
	return uses, nil
}

func TestOutdatedForecastIsRefused(t *testing.T) {
	o := newAdmins(t)
	foresee := func(fate Fate) Forecast {
		f, err := o.Foresee(t.Context(), &RemoveUser{Name: "bob"}, fate, idle{})
		o.must(err)
		return f.WithUses(t.Context(), idle{})
	}
	o.token("bob", "first", "*")
	plan := foresee("").Plan
	o.token("root", "roots", "*")
	o.must(foresee(FateDelete).Check(plan, nil))
	o.token("bob", "bobs", "*")
	if err := foresee(FateDelete).Check(plan, nil); !errors.Is(err, confirm.ErrChanged) {
		t.Errorf("after a further token: got %v", err)
	}
}

func TestLeftOverPermissions(t *testing.T) {
	o := newAdmins(t)
	want := func(when, namespace string, subjects ...string) {
		t.Helper()
		var got []string
		for _, objection := range o.ForeseeNamespace(namespace, false).Objections {
			got = append(got, objection.Subject)
		}
		if !slices.Equal(got, subjects) {
			t.Errorf("%s: got %q, want %q", when, got, subjects)
		}
	}
	p := Permission{Role: "dev", Resource: "stage:*:*", Action: "r"}
	o.must(o.AddPermission(t.Context(), by("root"), p))
	o.token("root", "wide", "sta*:*:*")
	o.token("root", "ci", "stage:*:config/*")
	want("given in advance", "stage")
	o.must(o.RetireNamespace(t.Context(), by("root"), "stage"))
	want("after the deletion", "stage", "dev r stage:*:*", "token:ci rw stage:*:config/*")
	want("another namespace", "dev")

	o.must(o.DeleteToken(t.Context(), by("root"), "ci"))
	o.must(o.DropPermission(t.Context(), by("root"), p))
	o.must(o.AddPermission(t.Context(), by("root"), p))
	want("given anew", "stage")
	o.must(o.RetireNamespace(t.Context(), by("root"), "stage"))
	o.forget()
	want("after a second deletion and many revocations", "stage", "dev r stage:*:*")
}

func TestDropLeftOvers(t *testing.T) {
	o := newAdmins(t)
	o.must(o.AddPermission(t.Context(), by("root"), Permission{Role: "dev", Resource: "stage:*:*", Action: "r"}))
	o.token("root", "narrow", "stage:*:*")
	_, _, err := o.CreateToken(t.Context(), by("root"), "both", []Grant{{"stage:a:*", "r"}, {"prod:*:*", "r"}, {"stage:b:*", "w"}}, 0)
	o.must(err)
	o.must(o.RetireNamespace(t.Context(), by("root"), "stage"))
	o.token("root", "new", "stage:*:*")
	o.must(o.DropLeftOvers(t.Context(), by("root"), "stage"))
	o.wantTokens("both of root, new of root")
	if got := o.MachineTokens()[0].Grants; !slices.Equal(got, []Grant{{"prod:*:*", "r"}}) || o.rightsOf("eve").InNamespace("stage") {
		t.Errorf("the token has %v, and eve has %v", got, o.rightsOf("eve").Grants())
	}
}

func TestWasRevoked(t *testing.T) {
	o := newAdmins(t)
	o.must(o.DeleteUser(t.Context(), by("root"), "bob"))
	o.must(o.DropRole(t.Context(), by("root"), "dev", ""))
	for c, want := range map[Command]bool{
		&CreateUser{Name: "bob"}: true, &AddRole{AdminRole, "bob"}: true, &AddRole{"dev", "eve"}: true, &AddPermission{Permission{"dev", "dev:*:*", "r"}}: true,
		&CreateUser{Name: "ann"}: false, &AddRole{"ops", "eve"}: false, &AddPermission{Permission{"dev", "test:*:*", "r"}}: false,
	} {
		if got, isKnown, err := o.WasRevoked(t.Context(), c); got != want || !isKnown || err != nil {
			t.Errorf("%+v: got %t, known: %t, %v", c, got, isKnown, err)
		}
	}
	o.forget()
	if _, isKnown, _ := o.WasRevoked(t.Context(), &CreateUser{Name: "bob"}); isKnown {
		t.Error("a dropped record counts as none")
	}
}

func TestRestoreNamesRegainedRoles(t *testing.T) {
	o := newAdmins(t)
	backup := snapshot(t, o.Directory)
	o.must(o.DropRole(t.Context(), by("root"), AdminRole, "bob"))
	install, err := o.Restore(strings.NewReader(backup))
	o.must(err)
	install()
	notes, err := o.KeepRevoked(t.Context(), by("root"))
	if want := []string{`the role "ROLE_ADMIN" of user "bob" was taken after the backup, and applies again`}; err != nil || !slices.Equal(notes, want) {
		t.Errorf("got %q, %v", notes, err)
	}
}
