package auth

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// open is a rig with [Config.Anonymous], after its first start.
type open struct {
	*rig
	t        testing.TB
	accounts *Accounts
	by       *Authorizer
}

func newOpen(t testing.TB) *open {
	o := newUnstarted(t)
	o.start()
	return o
}

func newUnstarted(t testing.TB) *open {
	r := newRig(t)
	r.cfg.Anonymous = true
	return &open{rig: r, t: t, accounts: NewAccounts(r.dir, directLog{r.dir}, r.now), by: r.authorizer()}
}

// start returns the log of a start, a minute after the last one.
func (o *open) start() string {
	o.t.Helper()
	o.time = o.time.Add(time.Minute)
	var logged bytes.Buffer
	if err := o.accounts.EnsureAnonymous(o.t.Context(), slog.New(slog.NewTextHandler(&logged, nil)), true); err != nil {
		o.t.Fatal(err)
	}
	return logged.String()
}

func (o *open) call(c Credentials, namespace string) (Caller, *Error) {
	return o.by.Authorize(c, Access{Action: Read, Resource: Resource{Namespace: namespace, Group: "G", Name: "orders"}})
}

func (o *open) admits(namespace string) bool {
	_, refusal := o.call(Credentials{IsSDKCall: true}, namespace)
	return refusal == nil
}

func (o *open) close(order Closing) (ClosingResult, error) {
	return o.accounts.CloseAnonymous(o.t.Context(), command.Cause{}, order)
}

// using returns a complete list with one client in each namespace.
func using(namespaces ...string) opsv1.Anonymous {
	list := opsv1.Anonymous{Complete: true}
	for _, id := range namespaces {
		use := opsv1.KeyUse{Total: 1, Clients: []opsv1.KeyClient{{Address: "10.0.0.7", Application: "shop"}}}
		list.Namespaces = append(list.Namespaces, opsv1.AnonymousNamespace{Namespace: id, Use: use})
	}
	return list
}

func TestFirstAnonymousPermissions(t *testing.T) {
	caller, _ := newOpen(t).call(Credentials{IsSDKCall: true}, "prod")
	config := func(group, dataID string) Resource {
		return Resource{Kind: KindConfig, Namespace: "prod", Group: group, Name: dataID}
	}
	for r, want := range map[Resource]bool{
		{Namespace: "prod", Group: "G", Name: "orders"}:       true,
		config("mapping", "com.shop.Orders"):                  true,
		config("mapping-com.shop.Orders", "shop"):             true, // Dubbo 2.7
		config("dubbo", "com.shop.Orders:::provider:shop"):    true,
		config("dubbo", "com.shop.Orders:::consumer:shop"):    true,
		config("dubbo", "com.shop.Orders::.condition-router"): false,
		config("DEFAULT_GROUP", "orders.yaml"):                false,
		{Kind: KindAdmin}:                                     false,
		{Kind: KindFollow}:                                    false,
	} {
		if got := caller.May(Write, r); got != want {
			t.Errorf("write to %s: got %t", r, got)
		}
	}
}

func TestWhoIsAnonymous(t *testing.T) {
	o := newOpen(t)
	expired := o.login(t, "eve", "eve-password").Token
	o.time = o.time.Add(6 * time.Hour)
	revoked := o.login(t, "root", "root-password").Token
	if err := o.accounts.RevokeTokens(t.Context(), command.Cause{}, "root"); err != nil {
		t.Fatal(err)
	}
	key, _ := o.accounts.CreateAccessKey(t.Context(), command.Cause{}, "eve", "")
	machine, _, _ := o.accounts.CreateToken(t.Context(), command.Cause{}, "ci", []Grant{{"dev:*:*", "r"}}, 0)
	if err := errors.Join(
		o.accounts.DeleteAccessKey(t.Context(), command.Cause{}, key.ID), o.accounts.DeleteToken(t.Context(), command.Cause{}, "ci"),
	); err != nil {
		t.Fatal(err)
	}
	foreign := newRig(t).login(t, "eve", "eve-password").Token
	for _, tt := range []struct {
		name string
		c    Credentials
		want string // empty if the call is refused
	}{
		{"nothing", Credentials{}, AnonymousUser},
		{"a wrong password", Credentials{User: "eve", Password: "left-over"}, AnonymousUser},
		{"an unknown user", Credentials{User: "nacos", Password: "nacos"}, AnonymousUser},
		{"the built-in user", Credentials{User: AnonymousUser, Password: "x"}, AnonymousUser},
		{"a token of another server", Credentials{Token: foreign}, AnonymousUser},
		{"that token again", Credentials{Token: foreign}, AnonymousUser},
		{"a malformed token", Credentials{Token: "x"}, AnonymousUser},
		{"an unknown machine token", Credentials{Token: MachinePrefix + "x"}, AnonymousUser},
		{"an unknown key", Credentials{Signature: &Signature{AccessKey: "old"}}, AnonymousUser},
		{"a valid password", Credentials{User: "eve", Password: "eve-password"}, "eve"},
		{"an expired session", Credentials{Token: expired}, ""},
		{"a revoked session", Credentials{Token: revoked}, ""},
		{"a deleted key", Credentials{Signature: &Signature{AccessKey: key.ID}}, ""},
		{"a deleted machine token", Credentials{Token: machine}, ""},
		{"a browser", Credentials{IsBrowser: true}, ""},
	} {
		tt.c.IsSDKCall = true
		if caller, refusal := o.call(tt.c, "dev"); (refusal == nil) != (tt.want != "") || caller.Name() != tt.want {
			t.Errorf("%s: got %q and %v, want %q", tt.name, caller.Name(), refusal, tt.want)
		}
	}
	// A matching left-over password ends the anonymous access.
	if _, refusal := o.call(Credentials{IsSDKCall: true, User: "eve", Password: "eve-password"}, "prod"); refusal == nil {
		t.Error("a valid login has the permissions of anonymous clients")
	}
	for advice, c := range map[string]Credentials{"only the calls of SDKs": {}, "browser": {IsSDKCall: true, IsBrowser: true}} {
		if _, refusal := o.call(c, "dev"); refusal == nil || !strings.Contains(refusal.Advice, advice) {
			t.Errorf("%+v: got %+v, want advice with %q", c, refusal, advice)
		}
	}
}

func TestLeftOverPasswordsOfManyUsersAreNotThrottled(t *testing.T) {
	o := newOpen(t)
	for n := range 50 {
		c := Credentials{IsSDKCall: true, User: "eve", Password: strconv.Itoa(n), Address: netip.MustParseAddr("10.0.0.7")}
		if caller, refusal := o.call(c, "prod"); refusal != nil || !caller.IsAnonymous() {
			t.Fatalf("password %d: got %q and %v", n, caller.Name(), refusal)
		}
	}
}

func TestOnlyTheSettingOpens(t *testing.T) {
	o := newOpen(t)
	o.cfg.Anonymous = false
	if _, refusal := o.call(Credentials{IsSDKCall: true}, "prod"); refusal == nil || refusal.Reason != NoCredentials || refusal.Advice != "" {
		t.Errorf("with the role, but without the setting: got %+v", refusal)
	}

	o = newUnstarted(t)
	apply(t, o.dir, &AddRole{Role: AnonymousRole, User: "eve"}, &AddPermission{Permission{Role: AnonymousRole, Resource: "*", Action: "rw"}})
	if err := o.accounts.EnsureAnonymous(t.Context(), slog.New(slog.DiscardHandler), true); err == nil || o.admits("prod") {
		t.Errorf("a start beside a stored role of that name: got %v", err)
	}
	if _, err := o.close(Closing{}); err != nil {
		t.Fatalf("the advice of that error: %v", err)
	}
	if o.start(); !o.admits("prod") {
		t.Error("the start after the advice opens nothing")
	}
}

// failingLog stores a number of commands, and then fails like a server that has crashed.
type failingLog struct {
	directLog
	left int
}

func (l *failingLog) Propose(ctx context.Context, data []byte) (any, error) {
	if l.left--; l.left < 0 {
		return nil, errors.New("crashed")
	}
	return l.directLog.Propose(ctx, data)
}

func TestNoLaterStartAddsPermissions(t *testing.T) {
	for stored := 1; stored <= len(firstAnonymousGrants())+2; stored++ {
		o := newUnstarted(t)
		o.accounts.log = &failingLog{directLog{o.dir}, stored}
		err := o.accounts.EnsureAnonymous(t.Context(), slog.New(slog.DiscardHandler), true)
		o.accounts.log = directLog{o.dir}
		if err == nil {
			_, _ = o.close(Closing{Accepted: confirm.Everything()})
		}
		if logged := o.start(); o.admits("prod") || !strings.Contains(logged, "rollcall permissions add ROLE_ANONYMOUS") {
			t.Errorf("after %d commands, the next start opens prod, or names no command: %s", stored, logged)
		}
		p := Permission{Role: AnonymousRole, Resource: "dev:*:naming/*", Action: "rw"}
		if err := o.accounts.AddPermission(t.Context(), command.Cause{}, p); err != nil || !o.admits("dev") || o.admits("prod") {
			t.Errorf("after %d commands, that command gives %v, %v", stored, o.dir.AnonymousGrants(), err)
		}
	}
}

func TestAnonymousUserCannotBeChanged(t *testing.T) {
	o := newOpen(t)
	ctx, cause := t.Context(), command.Cause{}
	_, password := o.accounts.SetPassword(ctx, cause, AnonymousUser, "a long new password")
	_, key := o.accounts.CreateAccessKey(ctx, cause, AnonymousUser, "")
	_, login := o.Login(Credentials{User: AnonymousUser, Password: "x"})
	for name, err := range map[string]error{
		"password": password, "key": key, "login": login,
		"role": o.accounts.AddRole(ctx, cause, AdminRole, AnonymousUser), "deletion": o.accounts.DeleteUser(ctx, cause, AnonymousUser),
	} {
		if err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	if slices.Contains(o.dir.Users(), AnonymousUser) {
		t.Error("it is listed as an account")
	}
}

func TestCloseOneNamespace(t *testing.T) {
	o := newOpen(t)
	order := Closing{Namespace: "prod", Created: []string{"dev", "prod", "p*", "a:b"}, Clients: using("dev")}
	order.Clients.Namespaces = append(order.Clients.Namespaces, opsv1.AnonymousNamespace{Namespace: "invented"}, opsv1.AnonymousNamespace{Namespace: "pr*"})
	result, err := o.close(order)
	if err != nil || !result.Done || len(result.Breaks) > 0 {
		t.Fatalf("got %+v, %v", result, err)
	}
	want := map[string]bool{"public": true, "dev": true, "prod": false, "later": false, "invented": false, "pr*": false, "": false}
	for namespace, isOpen := range want {
		if o.admits(namespace) != isOpen {
			t.Errorf("%q: want open: %t, with %v", namespace, isOpen, o.dir.AnonymousGrants())
		}
	}
	if !slices.ContainsFunc(result.Notices, func(n opsv1.Notice) bool { return strings.Contains(n.Text, "created later") }) {
		t.Errorf("no word on later namespaces: %+v", result.Notices)
	}
	if again, err := o.close(order); err != nil || len(again.Removed) > 0 {
		t.Errorf("a second time: got %+v, %v", again, err)
	}
	for _, g := range result.Reopen {
		if err := o.accounts.AddPermission(t.Context(), command.Cause{}, anonymousPermission(Grant(g))); err != nil {
			t.Fatal(err)
		}
	}
	if !o.admits("prod") || o.admits("later") || len(result.Reopen) != len(firstAnonymousGrants()) {
		t.Errorf("after reopening: %v", o.dir.AnonymousGrants())
	}
}

func TestInterruptedClosingCutsOffNobody(t *testing.T) {
	order := Closing{Namespace: "prod", Created: []string{"dev", "prod"}, Clients: using()}
	for stored := 0; ; stored++ {
		o := newOpen(t)
		o.accounts.log = &failingLog{directLog{o.dir}, stored}
		if _, err := o.close(order); err == nil {
			return
		}
		if !o.admits("dev") {
			t.Errorf("after %d commands, dev is closed", stored)
		}
		o.accounts.log = directLog{o.dir}
		if _, err := o.close(order); err != nil || o.dir.IsOpen("prod") || len(o.dir.AnonymousGrants()) != 2*len(firstAnonymousGrants()) {
			t.Errorf("after %d commands, a second call gives %v, %v", stored, o.dir.AnonymousGrants(), err)
		}
	}
}

func TestClosingRefuses(t *testing.T) {
	created := []string{"dev", "prod"}
	for name, tt := range map[string]struct {
		order Closing
		want  string
	}{
		"a client":                   {Closing{Namespace: "prod", Clients: using("prod")}, "prod: shop 10.0.0.7"},
		"a client of any namespace":  {Closing{Clients: using("dev")}, "namespace dev:"},
		"a caller of /prometheus":    {Closing{Namespace: "prod", Clients: using("*")}, "namespace *:"},
		"a namespace nobody created": {Closing{Namespace: "prod", Clients: using("staging")}, "namespace staging:"},
		"unknown clients": {
			Closing{Namespace: "prod", Clients: opsv1.Anonymous{Notices: []opsv1.Notice{{Text: "b is silent", Warning: true}}}}, "b is silent",
		},
	} {
		o := newOpen(t)
		tt.order.Created = created
		if _, err := o.close(tt.order); err == nil || !strings.Contains(err.Error(), tt.want) || !o.admits("later") {
			t.Errorf("%s: got %v, want a refusal with %q, and no change", name, err, tt.want)
		}
		tt.order.DryRun, tt.order.Accepted = true, confirm.Everything()
		if result, err := o.close(tt.order); err != nil || result.Done || !o.admits("prod") {
			t.Errorf("%s, as a dry run: got %+v, %v", name, result, err)
		}
		tt.order.DryRun = false
		if _, err := o.close(tt.order); err != nil || o.admits("prod") {
			t.Errorf("%s, with force: got %v", name, err)
		}
	}
	for _, namespace := range []string{"prdo", "p*", "*", "prod:*"} {
		o := newOpen(t)
		if _, err := o.close(Closing{Namespace: namespace, Created: created, Clients: using(), Accepted: confirm.Everything()}); err == nil || !o.admits("later") {
			t.Errorf("the namespace %q: got %v", namespace, err)
		}
	}
}

func closingOf(namespace string) Closing {
	return Closing{Namespace: namespace, Created: []string{"dev", "prod", "test"}, Clients: using()}
}

// cutLog is the log of a member that is behind, and whose commands would still arrive.
type cutLog struct {
	directLog
	afterCommand func()
}

func (l cutLog) Propose(ctx context.Context, data []byte) (any, error) {
	defer l.afterCommand()
	return l.directLog.Propose(ctx, data)
}

func (cutLog) Sync(context.Context) error { return errors.New("no leader") }

func TestClosingAtAMemberThatLags(t *testing.T) {
	leader, behind := newOpen(t), newOpen(t)
	behind.accounts.log = cutLog{directLog{leader.dir}, func() {
		if leader.dir.IsOpen("prod") {
			t.Fatal("a command of the lagging member has opened prod again")
		}
	}}
	if _, err := leader.close(closingOf("prod")); err != nil {
		t.Fatal(err)
	}
	if _, err := behind.close(closingOf("test")); err == nil || leader.dir.IsOpen("prod") {
		t.Errorf("got %v, %v", leader.dir.AnonymousGrants(), err)
	}
}

func TestNarrowingRefusesOnlyLosses(t *testing.T) {
	o := newOpen(t)
	wide, narrow := anonymousPermission(Grant{"*:*:naming/*", "rw"}), anonymousPermission(Grant{"prod:G:naming/orders", "r"})
	apply(t, o.dir, &AddPermission{narrow})
	for _, tt := range []struct {
		p         Permission
		clients   opsv1.Anonymous
		isRefused bool
	}{
		{wide, using("prod"), true},
		{wide, opsv1.Anonymous{}, true},
		{Permission{Role: AnonymousRole}, using("prod"), true},
		{wide, using(), false},
		{narrow, using("prod", "dev"), false},
	} {
		tt.clients.Enabled = true
		if found := objectToClosing(o.accounts.planNarrowing(tt.p, &tt.clients)); (found != nil) != tt.isRefused {
			t.Errorf("%v with %+v: got %v", tt.p, tt.clients, found)
		}
	}
}

func TestRecordOfAnonymousClients(t *testing.T) {
	o := newOpen(t)
	o.by.BeginKeyUses()
	caller, _ := o.call(Credentials{IsSDKCall: true}, "prod")
	client := KeyClient{Address: netip.MustParseAddr("10.0.0.7"), App: "shop"}
	caller.NoteAnonymous("prod", client)
	caller.NoteAnonymous("", client)
	if uses := o.by.AnonymousUses(); !uses.IsYoung || uses.IsFull || len(uses.ByNamespace["prod"].Clients) != 1 || len(uses.ByNamespace["*"].Clients) != 1 {
		t.Errorf("after the start: %+v", uses)
	}
	o.time = o.time.Add(requestInUse)
	if uses := o.by.AnonymousUses(); uses.IsYoung || len(uses.ByNamespace["prod"].Clients) != 0 || uses.ByNamespace["prod"].Last.IsZero() {
		t.Errorf("after the client has stopped: %+v", uses)
	}
	for name, note := range map[string]func(n int){
		"namespaces":   func(n int) { caller.NoteAnonymous(strconv.Itoa(n), client) },
		"applications": func(n int) { caller.NoteAnonymous("prod", KeyClient{client.Address, strconv.Itoa(n)}) },
	} {
		for n := range maxAnonymousClients + 1 {
			note(n)
		}
		if uses := o.by.AnonymousUses(); !uses.IsFull || len(uses.ByNamespace) > maxAnonymousNamespaces {
			t.Errorf("invented %s: full: %t, with %d namespaces", name, uses.IsFull, len(uses.ByNamespace))
		}
		o.time = o.time.Add(requestInUse)
		caller.NoteAnonymous("after "+name, client)
		if uses := o.by.AnonymousUses(); uses.IsFull || len(uses.ByNamespace["after "+name].Clients) != 1 {
			t.Errorf("two minutes after invented %s, the record is still full", name)
		}
	}
}

func TestRestoreSaysWhatItOpens(t *testing.T) {
	backupOf := func(d *Directory) []byte {
		var b bytes.Buffer
		if err := d.Snapshot()(&b); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	o := newUnstarted(t)
	restore := func(backup []byte) string {
		install, err := o.dir.Restore(bytes.NewReader(backup))
		if err != nil {
			t.Fatal(err)
		}
		install()
		notes, err := o.accounts.KeepRevoked(t.Context(), command.Cause{})
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(notes, "\n")
	}
	older := backupOf(o.dir)
	o.start()
	opened := backupOf(o.dir)
	if notes := restore(older); notes != "" || !o.admits("prod") {
		t.Errorf("a backup from before the mode has cut off the clients: %s", notes)
	}
	_, _ = o.close(Closing{Accepted: confirm.Everything()})
	closed := backupOf(o.dir)
	notes := restore(older)
	if o.start(); notes != "" || o.admits("prod") {
		t.Errorf("a backup from before the mode has let the next start reopen the server: %s", notes)
	}
	if notes := restore(opened); !strings.Contains(notes, "now have these further permissions") || !o.admits("prod") {
		t.Errorf("an open backup: %q", notes)
	}
	if notes := restore(closed); !strings.Contains(notes, "have lost") || o.admits("prod") {
		t.Errorf("a closed backup: %q", notes)
	}
}

func TestAnonymousAtAFollower(t *testing.T) {
	o := newUnstarted(t)
	o.dir.SetFollowing(Following{Primary: "east", Admin: "root"})
	if logged := o.start(); o.admits("prod") || !strings.Contains(logged, "primary site") {
		t.Errorf("a follower has opened itself: %s", logged)
	}
	if got := o.DescribePromotion(); len(got) != 1 || !strings.Contains(got[0], "next start") {
		t.Errorf("a promotion without the role: %q", got)
	}
	o.dir.Follow(newOpen(t).dir.Shared(), "root")
	if _, err := o.close(Closing{Accepted: confirm.Everything(), DryRun: true}); !o.admits("prod") || err == nil {
		t.Errorf("with the primary's role: the closing gives %v", err)
	}
	o.cfg.Anonymous = false
	if got := o.DescribePromotion(); len(got) != 1 || !strings.Contains(got[0], "lacks auth: anonymous") {
		t.Errorf("a promotion without the setting: %q", got)
	}
}

func TestAnonymousCallsDoNotAllocate(t *testing.T) {
	o := newOpen(t)
	client := KeyClient{Address: netip.MustParseAddr("10.0.0.7"), App: "shop"}
	for _, token := range []string{"", newRig(t).login(t, "eve", "eve-password").Token} {
		if n := testing.AllocsPerRun(100, func() {
			caller, _ := o.call(Credentials{IsSDKCall: true, Token: token}, "prod")
			caller.NoteAnonymous("prod", client)
		}); n > 0 {
			t.Errorf("with the token %.10q: %v allocations", token, n)
		}
	}
}
