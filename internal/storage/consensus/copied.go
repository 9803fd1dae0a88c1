package consensus

import (
	"context"
	"errors"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// checkCopied returns an error if this server has a copy of the data directory of a member
// that is running. The copy counts more starts than the member, so the others would accept it
// and refuse the member. It is therefore checked before this server connects to them: if its
// address has changed, another server with its ID may answer at the previous one.
func (c *cluster) checkCopied(ctx context.Context) error {
	previous := c.self.Address
	if previous == c.address {
		return nil
	}
	if previous != "" {
		limited, cancel := context.WithTimeout(ctx, reportTimeout)
		defer cancel()
		_, err := c.meetOne(limited, previous)
		if refused, ok := errors.AsType[*peer.RefusedError](err); ok && refused.Banned {
			c.ban(refused.Reason)
			return errors.New(refused.Reason)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	self := c.self
	self.Address = c.address
	if err := self.write(c.cfg.Dir); err != nil {
		return err
	}
	c.self = self
	return nil
}
