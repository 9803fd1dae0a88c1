package auth

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/steady"
	"github.com/rollcall-registry/rollcall/internal/command"
)

const (
	// expiredTokenLife is how long a machine token stays after it has expired. Until then, the program
	// that uses it is told why it is refused.
	expiredTokenLife = 30 * 24 * time.Hour
	// expiredTokenPause is the time between two searches for such tokens.
	expiredTokenPause = time.Minute
)

// DropExpiredTokens removes the machine tokens that expired before a time. They are not recorded as
// revoked, because they are just as invalid in a backup.
type DropExpiredTokens struct {
	// Before is in Unix milliseconds.
	Before int64 `json:"before"`
}

func (c *DropExpiredTokens) concerns(t MachineToken) bool {
	return t.Expires != 0 && t.Expires < c.Before
}

func (c *DropExpiredTokens) apply(d *Directory) error {
	for name, t := range d.tokens {
		if c.concerns(t.MachineToken) {
			delete(d.tokens, name)
			delete(d.tokenHashes, string(t.Hash))
		}
	}
	return nil
}

// RemoveExpiredTokens removes machine tokens 30 days after they have expired, and the logouts of expired sessions,
// while isLeader reports true. It also proposes [Convert] once all members know it. It returns when ctx ends.
func (a *Accounts) RemoveExpiredTokens(ctx context.Context, isLeader func() bool) {
	ticker := time.NewTicker(expiredTokenPause)
	defer ticker.Stop()
	clock := steady.New(a.now)
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		now := clock.Now()
		if !isLeader() {
			continue
		}
		a.convert(ctx)
		a.removeExpiredLogouts(ctx, now)
		c := &DropExpiredTokens{Before: now.Add(-expiredTokenLife).UnixMilli()}
		// A follower loses the tokens with its next copy.
		if a.isReadOnly(c) || !slices.ContainsFunc(a.MachineTokens(), c.concerns) {
			continue
		}
		// The log reports its failures, and the next round tries again.
		_ = a.commit(ctx, command.Cause{Kind: command.CauseExpiry, Op: "expired tokens"}, c)
	}
}

// isReadOnly reports whether c would change accounts of the primary site.
func (d *Directory) isReadOnly(c Command) bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.checkWritable(c) != nil
}
