package auth

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// The session of a person has a random ID. A logout stores that ID until the session expires. The text of the
// token cannot take its place: two logins within a second get the same text, and one token has several spellings.

const (
	// maxLogoutsOfUser and maxLogouts limit the stored logouts. A full list refuses a new entry,
	// because dropping an old one would make its session valid again.
	maxLogoutsOfUser = 100
	maxLogouts       = 100_000
	// logoutGrace is how long a logout stays after its session has expired, for members whose clocks are behind.
	logoutGrace = time.Minute
)

// Logout is the record of a session that was ended before its expiry.
type Logout struct {
	ID         string `json:"id"`
	Generation uint64 `json:"generation"` // of the user; see [User]
	Expires    int64  `json:"expires"`    // Unix milliseconds
}

// logouts has the logouts of each user. Its slices are immutable, because snapshots share them.
type logouts map[string][]Logout

func (l logouts) has(user, id string) bool {
	return id != "" && slices.ContainsFunc(l[user], func(e Logout) bool { return e.ID == id })
}

// without returns the entries of list that user does not have yet.
func (l logouts) without(user string, list []Logout) []Logout {
	return slices.DeleteFunc(slices.Clone(list), func(e Logout) bool { return l.has(user, e.ID) })
}

func (l logouts) count() (n int) {
	for _, list := range l {
		n += len(list)
	}
	return n
}

// isLoggedOut reports whether a logout has ended a session.
func (d *Directory) isLoggedOut(s session) bool {
	if s.id == "" {
		return false
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.logouts.has(s.user, s.id)
}

// AddLogout ends one session of a user.
type AddLogout struct {
	User string `json:"user"`
	Logout
	Now       int64 `json:"now"` // Unix milliseconds
	MaxOfUser int   `json:"maxOfUser"`
	Max       int   `json:"max"`
}

// check returns the user's logouts after the command, or why it is refused. The caller holds mu.
func (c *AddLogout) check(d *Directory) ([]Logout, error) {
	if d.logouts.has(c.User, c.ID) {
		return nil, refuse(Exists, "the session has already ended")
	}
	own := slices.Clone(d.logouts[c.User])
	ofOthers := d.logouts.count() - len(own)
	if len(own) >= c.MaxOfUser {
		own = slices.DeleteFunc(own, func(e Logout) bool { return e.Expires <= c.Now || e.Generation < c.Generation })
	}
	switch {
	case len(own) >= c.MaxOfUser:
		return nil, Refusal(Unavailable, phrase.New("logouts-of-user-full", "user %{user}q has reached the limit of %{n}d ended sessions that have not expired",
			"{user} 已结束但尚未过期的会话达到了 {n} 个的上限。", c.User, c.MaxOfUser))
	case ofOthers+len(own) >= c.Max:
		return nil, Refusal(Unavailable, phrase.New("logouts-full", "the server has reached the limit of %{n}d ended sessions that have not expired",
			"服务端已结束但尚未过期的会话达到了 {n} 个的上限。", c.Max))
	}
	return append(own, c.Logout), nil
}

func (c *AddLogout) apply(d *Directory) error {
	own, err := c.check(d)
	if err == nil {
		d.logouts[c.User] = own
	}
	return err
}

// LogOut ends the session of a token from [Guard.LoginPerson] or [Guard.StartSession], at all members that
// answer. It returns nil if the session has ended, now or earlier, and an error with the reason [BadToken] if the
// token is no session. After any other error, the session may still be valid. The guard must be from [New].
func (g *Guard) LogOut(ctx context.Context, cause command.Cause, token string) error {
	if len(token) > maxToken {
		return errBadToken()
	}
	s, err := g.verify(token)
	if refusal, ok := errors.AsType[*Error](err); ok && refusal.unknownKey {
		// The session may be valid at another site, or at members that are ahead of this one.
		return Refusal(NotFound, phrase.New("session-foreign", "this server does not know the key that signed the session", "本服务端没有签发该会话的密钥。"))
	}
	if err != nil {
		return err
	}
	// An unknown user or a later generation does not prove that the session has ended, because this member may be behind.
	now := g.now()
	if user, _ := g.dir.user(s.user); s.generation < user.Generation || !now.Before(s.expires) {
		return nil
	}
	if s.id == "" {
		return Refusal(Invalid, phrase.New("session-without-id", "the session was started by an SDK, not by the console",
			"该会话是由 SDK 而不是控制台创建的。"))
	}
	c := &AddLogout{
		User: s.user, Logout: Logout{ID: s.id, Generation: s.generation, Expires: s.expires.UnixMilli()},
		Now: now.UnixMilli(), MaxOfUser: maxLogoutsOfUser, Max: maxLogouts,
	}
	g.dir.mu.RLock()
	_, err = c.check(g.dir) // so that repeated requests cannot fill the log
	g.dir.mu.RUnlock()
	if err == nil {
		cause.Actor = s.user
		err = g.accounts.propose(ctx, cause, c)
	}
	if errors.Is(err, &Error{Reason: Exists}) {
		return nil
	}
	return err
}

// DropExpiredLogouts removes the logouts of the sessions that expired before a time.
type DropExpiredLogouts struct {
	// Before is in Unix milliseconds.
	Before int64 `json:"before"`
}

func (c *DropExpiredLogouts) concerns(e Logout) bool { return e.Expires < c.Before }

func (c *DropExpiredLogouts) apply(d *Directory) error {
	for user, list := range d.logouts {
		if slices.ContainsFunc(list, c.concerns) {
			d.logouts[user] = slices.DeleteFunc(slices.Clone(list), c.concerns)
		}
	}
	maps.DeleteFunc(d.logouts, func(_ string, list []Logout) bool { return len(list) == 0 })
	return nil
}

// hasLogout reports whether any logout matches.
func (d *Directory) hasLogout(matches func(Logout) bool) bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, list := range d.logouts {
		if slices.ContainsFunc(list, matches) {
			return true
		}
	}
	return false
}

// removeExpiredLogouts removes the logouts that are no longer needed at now.
func (a *Accounts) removeExpiredLogouts(ctx context.Context, now time.Time) {
	c := &DropExpiredLogouts{Before: now.Add(-logoutGrace).UnixMilli()}
	if a.hasLogout(c.concerns) {
		// The log reports its failures, and the next round tries again.
		_ = a.commit(ctx, command.Cause{Kind: command.CauseExpiry, Op: "expired sessions"}, c)
	}
}

// KeepLogouts adds the logouts of a user that a restore has removed. They count toward the limits, but
// are never refused.
type KeepLogouts struct {
	User    string   `json:"user"`
	Logouts []Logout `json:"logouts"`
}

func (c *KeepLogouts) apply(d *Directory) error {
	d.logouts[c.User] = slices.Concat(d.logouts[c.User], d.logouts.without(c.User, c.Logouts))
	return nil
}

// keepLogouts stores the logouts from before a restore that the backup lacks.
func (a *Accounts) keepLogouts(ctx context.Context, cause command.Cause, before, restored logouts) error {
	for user, list := range before {
		if lost := restored.without(user, list); len(lost) > 0 {
			if err := a.commit(ctx, cause, &KeepLogouts{User: user, Logouts: lost}); err != nil {
				return err
			}
		}
	}
	return nil
}
