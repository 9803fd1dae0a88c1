package auth

import (
	"errors"
	"net/netip"
	"strconv"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

const office, away = "10.0.0.1", "10.0.0.2"

func (r *rig) try(user, password, from string) error {
	_, err := r.Login(Credentials{User: user, Password: password, Address: netip.MustParseAddr(from)})
	return err
}

// guess sends n wrong passwords that were not sent before, and returns how many were compared.
func (r *rig) guess(n int, user, from string) (compared int) {
	for range n {
		if errors.Is(r.try(user, NewSecret(), from), &Error{Reason: BadCredentials}) {
			compared++
		}
	}
	return compared
}

func wantOK(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Errorf("%s: %v", what, err)
	}
}

func TestGuessingIsLimited(t *testing.T) {
	r := newRig(t)
	wantOK(t, "first login", r.try("eve", "eve-password", office))
	if n := r.guess(20, "eve", away); n != userFailures {
		t.Errorf("%d guesses were compared, want %d", n, userFailures)
	}
	wantReason(t, "the right password among the guesses", r.try("eve", "eve-password", away), Throttled)
	wantOK(t, "the user's own address", r.try("eve", "eve-password", office))

	r.guess(20, "eve", office)
	wantOK(t, "beside a few guesses from the user's address", r.try("eve", "eve-password", office))
	r.guess(reserveFailures, "eve", office)
	wantReason(t, "among many guesses from the user's address", r.try("eve", "eve-password", office), Throttled)

	r.time = r.time.Add(throttleWindow)
	wantOK(t, "a minute later", errors.Join(r.try("eve", "eve-password", office), r.try("eve", "eve-password", away)))
}

func TestFailuresOfAnAddress(t *testing.T) {
	r := newRig(t)
	const host, sameHost, otherHost = "2001:db8::1", "2001:db8::2", "2001:db8:0:1::2"
	wantOK(t, "first login", r.try("root", "root-password", host))
	for i := range addrFailures { // counted without hashing so many passwords
		r.throttle.take(attempt{user: User{Name: strconv.Itoa(i)}, addr: HostPrefix(netip.MustParseAddr(host))}, r.time)
	}
	wantReason(t, "a further user", r.try("eve", "eve-password", sameHost), Throttled)
	wantOK(t, "a user who has logged in from there", r.try("root", "root-password", sameHost))
	wantOK(t, "another network", r.try("eve", "eve-password", otherHost))
	r.time = r.time.Add(throttleWindow)
	r.guess(1, "eve", away)
	if n := len(r.throttle.clearAt); n != 2 {
		t.Errorf("%d limits are kept after a minute, want those of the last failure", n)
	}
}

func TestRetryAfterIsEnough(t *testing.T) {
	r := newRig(t)
	for range 3 {
		r.guess(userFailures, "eve", office)
		refusal, _ := errors.AsType[*Error](r.try("eve", "guess", office))
		if refusal.Reason != Throttled || refusal.RetryAfter <= 0 || refusal.RetryAfter > throttleWindow {
			t.Fatalf("got %+v, want to wait for up to a minute", refusal)
		}
		r.time = r.time.Add(refusal.RetryAfter)
	}
	wantOK(t, "after the wait", r.try("eve", "eve-password", office))
}

func TestOutdatedClientsLockNobodyOut(t *testing.T) {
	r := newRig(t)
	r.guess(userFailures, "eve", office)
	apply(t, r.dir, &SetPassword{Name: "eve", Hash: quickHash(t, "new-password")})
	for range 200 {
		wantReason(t, "the old password", r.try("eve", "eve-password", office), BadCredentials)
	}
	wantOK(t, "the new password", r.try("eve", "new-password", office))
	apply(t, r.dir, &SetPassword{Name: "eve", Hash: quickHash(t, "eve-password")})
	wantOK(t, "the old password, set again", r.try("eve", "eve-password", office))
}

func TestSpaceAroundPasswords(t *testing.T) {
	r := newRig(t)
	_, err := NewAccounts(r.dir, directLog{r.dir}, time.Now).SetPassword(t.Context(), command.Cause{}, "eve", " two words \r\n")
	wantOK(t, "set", err)
	for _, sent := range []string{"two words", " two words \r\n", "two words\u3000"} {
		wantOK(t, strconv.Quote(sent), r.try("eve", sent, office))
	}
	wantReason(t, "without the inner space", r.try("eve", "twowords", office), BadCredentials)
	apply(t, r.dir, &SetPassword{Name: "eve", Hash: quickHash(t, "from Nacos ")})
	wantOK(t, "a hash that includes a space", r.try("eve", "from Nacos ", office))
	_, err = HashPassword(" \t")
	wantReason(t, "only spaces", err, Invalid)
}

func TestSessionLastsAsAnnounced(t *testing.T) {
	r := newRig(t)
	r.time = r.time.Add(300 * time.Millisecond)
	login := r.login(t, "eve", "eve-password")
	r.time = r.time.Add(login.TTL - time.Millisecond)
	_, err := r.Identify(Credentials{Token: login.Token})
	wantOK(t, "just before its end", err)
	r.time = r.time.Add(time.Second)
	_, err = r.Identify(Credentials{Token: login.Token})
	wantReason(t, "a second later", err, TokenExpired)
}
